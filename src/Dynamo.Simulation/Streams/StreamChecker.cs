using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation;

/// <summary>Checks a change log and the restores from it, knowing only what clients sent and received.</summary>
/// <remarks>It replays each key's records against the writes, and judges the rest by the resulting states.</remarks>
internal sealed class StreamChecker
{
    private const string Immutable = "a position in a log has one content";
    private const string Complete = "a log has each change exactly once";
    private const string Drained = "a drain covers all earlier writes";
    private const string Restored = "a restore is a consistent state";

    private readonly StreamHistory _history;
    private readonly ILookup<string, (StreamPage Page, StreamRecord Record)> _records;
    private readonly Dictionary<long, StreamWrite> _authors = [];
    private readonly Dictionary<ulong, StreamWrite> _transactions = [];
    private readonly Dictionary<string, List<State>> _states = [];

    private StreamChecker(StreamHistory history)
    {
        _history = history;
        _records = history.Pages.DistinctBy(static page => (page.Shard, page.Number))
            .OrderBy(static page => page.Number)
            .SelectMany(static page => page.Records, static (page, record) => (page, record))
            .ToLookup(static entry => entry.record.Key);
        foreach (var write in history.Writes)
            foreach (var value in write.Actions.SelectMany(static action => action.Images))
                if (value != 0) _authors.TryAdd(value, write);
        foreach (var (_, record) in _records.SelectMany(static key => key))
            if (_authors.TryGetValue(record.New, out var write)) _transactions.TryAdd(record.Transaction, write);
    }

    /// <summary>
    /// Returns the findings for a history whose readers have read the whole log after the last write.
    /// </summary>
    /// <param name="history">The history.</param>
    /// <param name="clockSkew">The microseconds by which a page's time may be wrong.</param>
    public static Verdict Check(StreamHistory history, long clockSkew)
    {
        var (checker, verdict) = (new StreamChecker(history), new Verdict());
        Report(Immutable, checker.CheckPages());
        Report(Complete, checker.ReplayAll());

        // The remaining checks rely on the states.
        if (verdict.IsClean) Report(Complete, checker.CheckWrites().Concat(checker.CheckStates(clockSkew)));
        if (!verdict.IsClean) return verdict;
        Report(Drained, checker.CheckDrains());
        Report(Restored, history.Restores.SelectMany(checker.CheckRestore));
        return verdict;

        void Report(string name, IEnumerable<string> violations)
        {
            if (violations.FirstOrDefault() is { } violation) verdict.Add(name, violation);
        }
    }

    private IEnumerable<string> CheckPages()
    {
        foreach (var (shard, number) in _history.MissingPages)
            yield return $"Page {number} of shard {shard} is missing.";
        foreach (var reads in _history.Pages.GroupBy(static page => (page.Shard, page.Number)))
        {
            var first = reads.First();
            if (reads.Any(page => page.Time != first.Time || !page.Records.SequenceEqual(first.Records)))
                yield return $"Two readers got different records for {first}.";
        }
    }

    private IEnumerable<string> ReplayAll() => _history.Writes.SelectMany(static write => write.Actions)
        .Select(static action => action.Key).Concat(_records.Select(static key => key.Key))
        .Concat(_history.Initial.Keys).Distinct().Select(Replay).OfType<string>();

    private string? Replay(string key)
    {
        var states = _states[key] = [new State(_history.Initial.GetValueOrDefault(key), 0, null, null)];
        foreach (var (earlier, later) in _records[key].Zip(_records[key].Skip(1)))
            if (later.Record.Version < earlier.Record.Version) return $"{later} follows {earlier}.";

        foreach (var version in _records[key].GroupBy(static entry => entry.Record.Version))
        {
            var (records, value) = (version.Select(static entry => entry.Record).ToList(), states[^1].Value);
            if (AuthorOf(records, states) is not { } write || write.ActionOn(key) is not { } action)
                return $"No client has changed {records[0]}.";
            if (Contradiction(write, action, records, states) is { } contradiction)
                return $"The log has {records[0]} after the value {value}, but {write} {contradiction}.";
            states.Add(new State(action.Images.LastOrDefault(value), version.Key, write, version.Last().Page));
        }

        var (last, final) = (states[^1].Value, _history.Final.GetValueOrDefault(key));
        return last == final ? null : $"The log leaves {key} at {last}, but its value is {final}.";
    }

    // A delete without a response is anonymous. Taking the earliest one that fits leaves the others for later records.
    private StreamWrite? AuthorOf(List<StreamRecord> records, List<State> states)
    {
        var first = records[0];
        if (first.Transaction != 0) return _transactions.GetValueOrDefault(first.Transaction);
        if (records.Find(static record => record.New != 0) is { } put) return _authors.GetValueOrDefault(put.New);
        return _history.Writes.Find(write => write.ActionOn(first.Key)?.Version == first.Version)
            ?? _history.Writes.Find(write =>
                write is { Outcome: RegisterOutcome.Unknown, Actions: [{ Images: [0] } delete] }
                && delete.Key == first.Key && delete.Expected == (first.IsExpiry ? first.Old : null)
                && !states.Exists(state => state.Write == write));
    }

    private static string? Contradiction(
        StreamWrite write, StreamAction action, List<StreamRecord> records, List<State> states)
    {
        var (value, kind) = (states[^1].Value, (write.IsExpiry, write.IsTransaction));
        var changes = action.ChangesOf(value).DefaultIfEmpty((0, 0));
        return write.Outcome is RegisterOutcome.NotApplied or RegisterOutcome.ConditionFailed ? "was rejected"
            : states.Exists(state => state.Write == write) ? "is in the log already"
            : action.Version != 0 && action.Version != records[0].Version ? "has another version"
            : (action.Expected ?? value) != value ? "requires another value"
            : !changes.SequenceEqual(records.Select(static record => (record.Old, record.New)))
                || (!write.IsTransaction && !action.ChangesOf(value).Any()) ? "makes other changes"
            : records.Exists(record => (record.IsExpiry, record.Transaction != 0) != kind) ? "is of another kind"
            : states.Find(state => state.Write is { } other && write.WasAcknowledgedBefore(other.Began)) is { } later
                ? $"ended before {later.Write}, which precedes it in the log"
            : null;
    }

    private IEnumerable<string> CheckWrites()
    {
        foreach (var write in _history.Writes)
        {
            var missing = write.Actions.Where(action => IndexOf(write, action.Key) < 0).ToList();
            if (write.Outcome != RegisterOutcome.Ok && missing.Count == write.Actions.Length) continue;
            foreach (var action in missing)
            {
                var before = _states[action.Key].FindLast(state => state.Version < action.Version);
                if (write.IsTransaction || action.ChangesOf(before!.Value).Any())
                    yield return $"The log lacks the change of {action.Key} by {write}.";
            }
        }
    }

    private IEnumerable<string> CheckStates(long clockSkew)
    {
        foreach (var (key, value) in _history.Observed)
            if (!_states[key].Exists(state => state.Value == value))
                yield return $"The log lacks the value {value} of {key}.";
        foreach (var (_, _, write, page) in _states.Values.SelectMany(static states => states.Skip(1)))
            if (page!.Time != 0 && page.Time - Epoch + clockSkew < write!.Began)
                yield return $"{page} is dated before {write}.";
    }

    private IEnumerable<string> CheckDrains() =>
        from drain in _history.Drains
        from state in _states.Values.SelectMany(static states => states.Skip(1))
        where state.Write!.WasAcknowledgedBefore(drain.Began) && state.Page!.Number >= drain.Ends[state.Page.Shard]
        select $"The drain that began at {drain.Began / 1e6:F6} s ends before {state.Page}, which has {state.Write}.";

    // A key can have a value more than once, so it includes at least the writes up to the first time, and at most those
    // up to the last.
    private IEnumerable<string> CheckRestore(StreamRestore restore)
    {
        if (restore.Items.Values.Sum(_history.Balances.GetValueOrDefault) is not 0 and var total)
            yield return $"{restore} changes the total of the accounts by {total}.";
        foreach (var (key, states) in _states)
        {
            var first = states.FindIndex(state => IsRestored(key, state));
            if (first < 0) yield return $"{restore} gives {key} a value that it never had.";
            for (var i = 1; i < states.Count; i++)
            {
                var write = states[i].Write!;
                if (i <= first && write.Began > restore.CutAt) yield return $"{restore} includes the later {write}.";
                if (i > first && !write.WasAcknowledgedBefore(restore.Began)) continue;
                foreach (var other in write.Actions.Select(static action => action.Key))
                {
                    if (IndexOf(write, other) > _states[other].FindLastIndex(state => IsRestored(other, state)))
                        yield return $"{restore} must include {write}, but has an earlier value of {other}.";
                }
            }
        }

        bool IsRestored(string key, State state) => state.Value == restore.Items.GetValueOrDefault(key);
    }

    private int IndexOf(StreamWrite write, string key) => _states[key].FindIndex(state => state.Write == write);

    // A key after a write. The initial state has no write and no page.
    private sealed record State(long Value, long Version, StreamWrite? Write, StreamPage? Page);
}
