using System.Text;
using CsvHelper;
using static Dynamo.DynamoDb.FileMessages;

namespace Dynamo.DynamoDb;

/// <summary>A column's attribute, which is empty if it has no name, and its type, which is null by default.</summary>
internal sealed record CsvColumn(string Name, string? Type);

/// <summary>The header of a CSV file: the first row that names the table's keys.</summary>
/// <param name="Line">Its line, from 1; 0 if it is not in the file.</param>
/// <param name="Separator">The separator with which it does so.</param>
/// <param name="IsPadded">Whether spaces follow all of its separators, so that cells must be trimmed too.</param>
/// <param name="Cells">Its cells.</param>
internal sealed record CsvHeader(long Line, char Separator, bool IsPadded, string[] Cells)
{
    private const int MaxTitleRows = 50;

    /// <summary>Finds the header in the start of a file.</summary>
    /// <exception cref="InvalidDataException">There is none.</exception>
    public static CsvHeader Find(byte[] head, ReadContext context)
    {
        if (context.Header is { } names) return new CsvHeader(0, context.Separator!.Value, false, [.. names]);
        var keys = context.Keys.Select(static key => key.Name).ToList();
        var rows = context.Separator is { } given
            ? [.. FirstRows(head, given).Take(1).Select(static row => row with { IsPadded = false })]
            : ",;\t|".SelectMany(separator => FirstRows(head, separator))
                .OrderBy(static row => row.Line).ThenByDescending(static row => row.Cells.Length).ToList();
        return rows.Find(row => !keys.Except(row.Cells.Select(cell => Split(cell, context).Name)).Any())
            ?? throw new InvalidDataException(
                "This is neither JSON nor CSV with a header row that names the table's keys, "
                + $"{string.Join(" and ", keys.Select(Quote))}. Names are case-sensitive. The first row has "
                + $"{string.Join(", ", (rows.FirstOrDefault()?.Cells ?? [""]).Select(Quote))}.");
    }

    /// <summary>Returns the cells of a reader's current row.</summary>
    public static string[] CellsOf(CsvReader reader)
    {
        var cells = new string[reader.FieldCount];
        for (var i = 0; i < cells.Length; i++) cells[i] = reader.GetString(i);
        return cells;
    }

    /// <summary>Returns the columns, with their types from the table, the options and the header.</summary>
    /// <exception cref="InvalidDataException">A name is invalid or repeated, or the types disagree.</exception>
    public static CsvColumn[] Columns(string[] cells, ReadContext context)
    {
        var (columns, names) = (new List<CsvColumn>(), new HashSet<string>());
        var declared = context.Attributes.ToDictionary(static key => key.Name, static key => $"{key.Type}");
        foreach (var (name, inHeader) in cells.Select(cell => Split(cell, context)))
        {
            if (name.Length > 0 && !names.Add(name))
                throw new InvalidDataException($"The header has the column {Quote(name)} twice.");
            if (Encoding.UTF8.GetByteCount(name) > ushort.MaxValue)
                throw new InvalidDataException($"The name of the column {Quote(name)} is too long.");
            var given = context.ColumnTypes.GetValueOrDefault(name) ?? inHeader;
            var type = declared.GetValueOrDefault(name) ?? given;
            if (given is not null && given != type)
                throw new InvalidDataException($"The key {Quote(name)} has the type {type} in the table, not {given}.");
            columns.Add(new CsvColumn(name, type));
        }

        return [.. columns];
    }

    private static List<CsvHeader> FirstRows(byte[] head, char separator)
    {
        var options = new CsvReaderOptions
        {
            Separator = separator,
            HasHeader = false,
            TrackLineNumbers = true,
            TrimWhitespace = true,
        };
        using var reader = CsvReader.Create(head.ToArray(), options);
        var rows = new List<CsvHeader>();
        while (rows.Count <= MaxTitleRows && reader.Read())
        {
            var spaced = reader.RawRecord.Count([(byte)separator, (byte)' ']);
            var isPadded = spaced > 0 && spaced == reader.RawRecord.Count((byte)separator);
            rows.Add(new CsvHeader(reader.LineNumber, separator, isPadded, CellsOf(reader)));
        }

        return rows;
    }

    // "price (N)" is a name and a type, unless the table or an option has all of it as a name.
    private static CsvColumn Split(string cell, ReadContext context)
    {
        var name = cell.Trim().TrimStart('\uFEFF');
        var start = name.LastIndexOf(" (", StringComparison.Ordinal);
        return start > 0 && name[^1] == ')' && name[(start + 2)..^1] is var type && CsvCells.Types.Contains(type)
            && context.Separator is null
            && !context.ColumnTypes.ContainsKey(name) && !context.Attributes.Any(key => key.Name == name)
                ? new CsvColumn(name[..start], type)
                : new CsvColumn(name, null);
    }
}
