namespace Dynamo.DynamoDb;

// The reads that fill and renew the caches of definitions.
internal sealed partial class Catalog
{
    private Key StampKey => field ??= CatalogStamp.KeyIn(_node.Ring);

    private long InvalidationsOf(string name) => _node.TableMailbox()?.StampOf(name) ?? 0;

    private async Task<TableDefinition?> ReadForCache(string name)
    {
        var before = _renewal.Stamp;
        var entry = await ReadEntry(TableType.CatalogKey(name)).ConfigureAwait(false);
        if (entry is null) _renewal.Remove(name);
        else Remember(entry, before);
        return entry?.Table;
    }

    private async Task Preload()
    {
        var before = _renewal.Stamp;
        var rows = await ReadRange(TableType.CatalogKey(""), SortRange.All, int.MaxValue).ConfigureAwait(false);
        foreach (var row in rows) Remember(Decode(row.Found), before);
    }

    private async Task<CatalogStamp?> ReadStamp()
    {
        if (!HasType || _node.View() is not { FormatLevel: >= CatalogStamp.Level }) return null;
        var request = new GetRequest(StampKey, GetOptions.None) { MayWriteTables = true };
        return await _node.Execute(request).ConfigureAwait(false) switch
        {
            Found found => CatalogStamp.Of(found.Siblings[0].Value),
            NotFound => CatalogStamp.Of(null),
            _ => null,
        };
    }

    private void Remember(Entry entry, CatalogStamp? before) =>
        _renewal.Add(entry.Table, (long)entry.Found.Siblings[0].Dot.Counter, before);

    private void Forget(string name)
    {
        _renewal.Remove(name);
        _cache.Remove(name);
    }
}
