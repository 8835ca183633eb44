using System.Globalization;
using System.Text;
using Dynamo.Chaos.Checkers;
using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Tests;

/// <summary>Builds a history of one key and the owners' final records.</summary>
internal sealed class PlantedRun
{
    public const string KeyName = "k1";
    private static readonly Key Key = Key.Of(SharedLoadState.Bucket, KeyName);
    private static readonly ReplicaId Writer = new(new NodeId("node1"), 1);
    private static readonly ContextCodec Contexts = new("test"u8);
    private long _now = 1_000_000, _id;
    private ulong _counter;

    public List<HistoryLine> Lines { get; } = [];

    public List<FaultWindow> Windows { get; } = [];

    public long HintsLeft { get; set; }

    /// <summary>Advances the clock and returns a unique time.</summary>
    public long Tick() => ++_now;

    /// <summary>A put and the version that it made.</summary>
    public (HistoryLine Line, Sibling Version) Put(bool succeeded = true, params (HistoryLine Line, Sibling Version)[] read)
    {
        var line = Add(LoadKind.Put, succeeded, read);
        return (line, Version(line.Id));
    }

    /// <summary>Creates a duplicate version of a put, which contexts for the original version do not cover.</summary>
    public (HistoryLine Line, Sibling Version) Again((HistoryLine Line, Sibling Version) put) => (put.Line, Version(put.Line.Id));

    public HistoryLine Delete(bool succeeded, params (HistoryLine Line, Sibling Version)[] read) => Add(LoadKind.Delete, succeeded, read);

    public HistoryLine Get(bool atTheEnd, params long[] shown)
    {
        var line = Add(LoadKind.Get, true, []) with { Shown = shown, AtTheEnd = atTheEnd };
        Lines[^1] = line;
        return line;
    }

    /// <summary>Records a fault that wipes a node's disk now.</summary>
    public void Wipe()
    {
        Windows.Add(new FaultWindow("wipe", "node3", _now + 1, _now + 2, _now + 3, _now + 4, [2]) { WipedDisk = true });
        _now += 5;
    }

    /// <summary>Changes the last line.</summary>
    public HistoryLine Change(Func<HistoryLine, HistoryLine> how) => Lines[^1] = how(Lines[^1]);

    /// <summary>Runs the checkers with every owner holding exactly these versions.</summary>
    public ChaosVerdict Ends(params (HistoryLine Line, Sibling Version)[] there)
    {
        var record = RecordOf(there);
        return Ends(record, record, record);
    }

    /// <summary>Runs the checkers with the owners holding these records.</summary>
    public ChaosVerdict Ends(params Record?[] owners) => ChaosVerdict.Of(
        new ClientHistories(Lines, [], [], []), new RunEnding([new KeyEnding(KeyName, [.. owners.Select((r, i) => ($"node{i + 1}", r))])], HintsLeft),
        Windows, Contexts);

    /// <summary>Runs the checkers, treating the history as that of a set.</summary>
    public ChaosVerdict EndsAsSet() => ChaosVerdict.Of(new ClientHistories([], Lines, [], []), new RunEnding([], 0), Windows, Contexts);

    /// <summary>Runs the checkers, treating the history as that of a last-write-wins key.</summary>
    public ChaosVerdict EndsAsLatest() => ChaosVerdict.Of(new ClientHistories([], [], Lines, []), new RunEnding([], 0), Windows, Contexts);

    public static Record RecordOf(params (HistoryLine Line, Sibling Version)[] there) => there.Aggregate(
        Record.Empty, static (all, put) => all.Put(VersionVector.Empty, put.Version, DotRange.Of(put.Version.Dot)));

    private HistoryLine Add(LoadKind kind, bool succeeded, (HistoryLine Line, Sibling Version)[] read)
    {
        var vector = VersionVector.Of([.. read.Select(static r => DotRange.Of(r.Version.Dot))]);
        var line = new HistoryLine
        {
            Id = ++_id, Client = "c1", Kind = kind, Key = KeyName, Began = ++_now, Ended = ++_now, Succeeded = succeeded,
            Given = read.Length == 0 ? null : [.. read.Select(static r => r.Line.Id).Distinct()],
            Context = read.Length == 0 ? null : Convert.ToBase64String(Contexts.Encode(Key, new CausalContext(vector, default, 0))),
        };
        Lines.Add(line);
        return line;
    }

    private Sibling Version(long put) => new(
        new Dot(Writer, _counter += 2), _now, new Value { Body = Encoding.ASCII.GetBytes(put.ToString(CultureInfo.InvariantCulture)) });
}
