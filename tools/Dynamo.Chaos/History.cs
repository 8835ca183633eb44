using System.Text.Json;
using System.Text.Json.Serialization;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>A thread-safe log of completed operations, kept in memory and in a file.</summary>
internal sealed class History(string path) : IDisposable
{
    /// <summary>The format of an operation in the history file.</summary>
    public static readonly JsonSerializerOptions Format = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.SnakeCaseLower) },
    };

    private readonly StreamWriter _file = new(path);
    private readonly List<HistoryLine> _lines = [];

    /// <summary>The operations completed so far.</summary>
    public IReadOnlyCollection<HistoryLine> Lines
    {
        get
        {
            lock (_lines) return [.. _lines];
        }
    }

    /// <summary>Writes the operations of a finished run to a file in its directory, one on each line.</summary>
    public static Task Save<T>(ChaosOptions options, string file, IEnumerable<T> history, CancellationToken cancel) =>
        File.WriteAllLinesAsync(
            Path.Combine(options.Histories, file), history.Select(o => JsonSerializer.Serialize(o, Format)), cancel);

    /// <summary>Adds a line.</summary>
    public void Note(HistoryLine line)
    {
        lock (_lines)
        {
            _lines.Add(line);
            if (_file.BaseStream is not null) _file.WriteLine(line.ToJson());
        }
    }

    public void Dispose()
    {
        lock (_lines) _file.Dispose();
    }
}
