using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>A thread-safe log of completed operations, kept in memory and in a file.</summary>
internal sealed class History(string path) : IDisposable
{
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
