namespace Dynamo.DynamoDb;

// The tables whose definitions a late merge has brought back; see UnmergedDefinitions.
internal sealed partial class Catalog
{
    private const int MaxNameLength = 255;

    /// <summary>Adds the tables whose names were used again while their rows were missing.</summary>
    /// <returns>Their new names.</returns>
    public async Task<IReadOnlyList<string>> RecoverHiddenTables()
    {
        var scope = UnmergedDefinitions.ScopeIn(_node.Ring);
        var copies = await ReadRange(scope, SortRange.All, int.MaxValue).ConfigureAwait(false);
        if (copies.Count == 0) return [];
        var known = await ListAll().ConfigureAwait(false);
        List<string> names = [];

        // The copies are in the order of their versions.
        var tables = copies.Select(static copy => TableCodec.Decode(copy.Found.Siblings[0].Value!)).Reverse();
        foreach (var table in tables.DistinctBy(static table => table.Id).Where(static table => table.IsServing))
        {
            var suffix = $".recovered-{table.Id[..8]}";
            var name = table.Name[..Math.Min(table.Name.Length, MaxNameLength - suffix.Length)] + suffix;
            if (known.Exists(other => other.Id == table.Id && other.Name != name)) continue;
            if (await Store.Read(TableType.DeletedKey(table.Id)).ConfigureAwait(false) is not null) continue;

            // Other regions know the table by its name.
            var renamed = table with { Name = name, Replicas = null };
            await TryWrite(renamed.StoredKey, null, TableCodec.Encode(renamed)).ConfigureAwait(false);
            if (await Reread(renamed).ConfigureAwait(false) is null)
                throw ApiException.ResourceInUse($"A recovered table needs the name {name}, which another table has.");
            Forget(name);
            names.Add(name);
        }

        foreach (var copy in copies) await TryWrite(copy.Key, copy.Found, null).ConfigureAwait(false);
        return names;
    }
}
