namespace Dynamo.DynamoDb;

/// <summary>Finds the columns that have no type, but whose cells look like numbers, Booleans, nulls or JSON.</summary>
internal sealed class CsvTypeHints
{
    private const int ColumnsPerHint = 12;

    private static readonly string[] TypesOfNull = ["JSON", "N", "BOOL", "L", "M", "SS", "NS"];

    // The types that fit all cells of each column, the best first.
    private readonly Dictionary<string, string[]> _types = [];

    /// <summary>Records a cell that is imported as a string by default.</summary>
    public void Add(string column, string cell)
    {
        var earlier = _types.GetValueOrDefault(column);
        if (earlier is []) return;
        var fitting = cell.Trim() switch
        {
            "null" => TypesOfNull,
            "[]" => ["JSON", "L"],
            "{}" => ["JSON", "M"],
            _ => [CsvCells.Guess(cell)],
        };
        _types[column] = earlier is null ? fitting : Array.FindAll(earlier, type => fitting.Contains(type));
    }

    /// <summary>Returns the warnings.</summary>
    public IEnumerable<string> Describe()
    {
        var options = _types.Where(static column => column.Value is [not "S", ..])
            .Select(static column => $"--column-type {TerminalText.ShellWord($"{column.Key}={column.Value[0]}")}");
        foreach (var part in options.Chunk(ColumnsPerHint))
        {
            yield return "Columns that look like numbers, Booleans, nulls or JSON are read as strings. To convert "
                + $"them, import with --overwrite {string.Join(' ', part)}";
        }

        var mixed = _types.Where(static column => column.Value is []).Select(static column => column.Key).ToList();
        if (mixed.Count > 0)
        {
            yield return "These columns are read as strings, although some of their cells look like numbers, "
                + $"Booleans, nulls or JSON: {string.Join(", ", mixed.Select(FileMessages.Quote))}.";
        }
    }
}
