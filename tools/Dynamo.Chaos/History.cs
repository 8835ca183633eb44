using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>What many clients note at once, in memory and in a file.</summary>
/// <param name="path">The file.</param>
internal sealed class History(string path) : IDisposable
{
    private readonly StreamWriter _file = new(path);
    private readonly List<HistoryLine> _lines = [];

    /// <summary>Everything that has ended so far.</summary>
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
