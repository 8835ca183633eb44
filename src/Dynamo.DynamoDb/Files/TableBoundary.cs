using System.Text.Json;
using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>Ends a file where a second table begins, so that its items do not go into the first.</summary>
/// <remarks>An object's <c>TableName</c> can follow its <c>Items</c>, which are therefore held until its end.</remarks>
/// <param name="file">The file.</param>
/// <param name="reader">The reader of the file's format.</param>
internal sealed class TableBoundary(ItemFile file, JsonItemReader reader) : IDisposable
{
    private const int MaxMemoryBytes = 16 << 20;

    private static readonly string Remedy = $"Put a scan of more than {MaxMemoryBytes >> 20} MiB in its own file.";

    private Stream _held = Stream.Null;
    private string? _table = file.DefinedTable;

    /// <summary>The line of the first item that is being held, or null.</summary>
    public long? HeldFrom { get; private set; }

    /// <summary>Returns the parts of the first table, without its definition.</summary>
    /// <exception cref="InvalidDataException">Another table begins, or the table of some items is unknown.</exception>
    public IEnumerable<JsonPart> FirstTable(IEnumerable<JsonPart> parts)
    {
        var isFirst = true;
        foreach (var part in parts)
        {
            if (part.Kind == JsonPartKind.ScanItem)
            {
                if (isFirst) yield return part;
                else Hold(part);
                continue;
            }

            var named = NameIn(part);
            if (isFirst) _table ??= named;
            if (named is not null && named != _table)
            {
                throw new InvalidDataException(
                    $"The table {FileMessages.Quote(named)} begins here. Put each table in its own file.");
            }

            isFirst = false;
            if (HeldFrom is not null)
                foreach (var item in Release()) yield return item;
            if (named is null || file.DefinedTable is null
                || FileKinds.LeadingDefinition(part.Json.Span) is not { HasItems: false }) yield return part;
        }
    }

    public void Dispose() => _held.Dispose();

    private static string? NameIn(JsonSlice? json) =>
        json is { IsObject: true } found && found.Member("TableName") is { IsString: true } name ? name.Text() : null;

    private string? NameIn(JsonPart part)
    {
        var json = new JsonSlice(part.Json);
        if (!json.IsObject || (HeldFrom is null && part.Json.Span.IndexOf("\"TableName\""u8) < 0)) return null;
        try
        {
            if (!reader.MayDescribeTable(json)) return null;

            // Only some pages may report their capacity, so that does not contradict a file without a name.
            return NameIn(json) ?? NameIn(json.Member("Table") ?? json.Member("TableDescription"))
                ?? (_table is null ? null : NameIn(json.Member("ConsumedCapacity")));
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            return HeldFrom is null ? null : throw new InvalidDataException("This is not valid JSON.");
        }
    }

    private void Hold(JsonPart item)
    {
        if (HeldFrom is null) (_held, HeldFrom) = (new MemoryStream(), item.Line);
        try
        {
            if (_held is MemoryStream memory && memory.Length + item.Json.Length > MaxMemoryBytes)
            {
                // A node keeps no items outside its store, which may be encrypted.
                _held = file.Content is null ? PrivateFiles.OpenTemporary() : throw new InvalidDataException(Remedy);
                memory.WriteTo(_held);
            }

            _held.Write(
                [.. BitConverter.GetBytes(item.Line), .. BitConverter.GetBytes(item.Json.Length), .. item.Json.Span]);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException(
                $"The items cannot be held in {Path.GetTempPath()} (TMPDIR). {error.Message.TrimEnd('.')}. {Remedy}");
        }
    }

    private IEnumerable<JsonPart> Release()
    {
        var length = _held.Position;
        (_held.Position, HeldFrom) = (0, null);
        using var held = new BinaryReader(new BufferedStream(_held));
        while (held.BaseStream.Position < length)
            yield return new JsonPart(held.ReadInt64(), held.ReadBytes(held.ReadInt32()), JsonPartKind.ScanItem);
    }
}
