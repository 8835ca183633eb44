using Dynamo.Core;

namespace Dynamo.Cli.TableFiles;

/// <summary>Finds the columns that have no type, but whose cells look like numbers, Booleans or nested JSON.</summary>
internal sealed class CsvTypeHints
{
    private const string Mixed = "mixed";
    private const int ColumnsPerHint = 12;

    private readonly Dictionary<string, string> _guesses = [];

    /// <summary>Records a cell that is imported as a string by default.</summary>
    public void Add(string column, string cell)
    {
        var earlier = _guesses.GetValueOrDefault(column);
        if (earlier == Mixed || CsvCells.Guess(cell) is not { } guess || guess == earlier) return;
        _guesses[column] = earlier is null ? guess : Mixed;
    }

    /// <summary>Returns the warnings.</summary>
    public IEnumerable<string> Describe()
    {
        var options = _guesses.Where(static column => column.Value is not ("S" or Mixed))
            .Select(static column => $"--column-type {TerminalText.ShellWord($"{column.Key}={column.Value}")}");
        foreach (var part in options.Chunk(ColumnsPerHint))
        {
            yield return "Columns that look like numbers, Booleans or nested JSON are read as strings. To convert "
                + $"them, import with --overwrite {string.Join(' ', part)}";
        }

        var mixed = _guesses.Where(static column => column.Value == Mixed).Select(static column => column.Key).ToList();
        if (mixed.Count > 0)
        {
            yield return "These columns are read as strings, although some of their cells look like numbers, Booleans "
                + $"or nested JSON: {string.Join(", ", mixed.Select(ImportErrors.Quote))}.";
        }
    }
}
