using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation.Serializability;

/// <summary>Checks that transactions, reads of several keys and single-key operations are strictly serializable.</summary>
/// <remarks>
/// It knows only what clients sent and received, and when. It translates each operation into the
/// <see cref="AtomicStep"/>s that its response promises, and searches for an order of all steps.
/// </remarks>
internal sealed class SerializabilityChecker
{
    private readonly IReadOnlyList<MapOperation> _history;
    private readonly List<string> _keys;
    private readonly ILookup<long, (MapOperation Read, KeyAccess Access)> _readsByValue;
    private readonly Dictionary<long, MapOperation> _writes;

    private SerializabilityChecker(IReadOnlyList<MapOperation> history)
    {
        _history = history;
        _keys = [.. history.SelectMany(static o => o.Accesses).Select(static access => access.Key).Distinct()];
        _readsByValue = history.Where(HasResults).SelectMany(static read => read.Accesses, static (read, access) => (read, access))
            .Where(static item => item.access.Value != 0).ToLookup(static item => item.access.Value);
        _writes = history.Where(static o => !o.IsRead).GroupBy(static write => write.Transaction)
            .ToDictionary(static requests => requests.Key, requests => Merge([.. requests]));
    }

    /// <summary>Returns a message for the first violation, or null if there is none. Keys start absent.</summary>
    /// <param name="history">The operations, in any order.</param>
    /// <param name="clockSkew">The microseconds by which a value may expire early.</param>
    public static string? Check(IReadOnlyList<MapOperation> history, long clockSkew = 0)
    {
        var checker = new SerializabilityChecker(history);
        return checker.CheckRanges() ?? checker.CheckReads() ?? checker.CheckRepetitions()
            ?? SerializationSearch.Run(checker._keys, [.. checker.Steps(clockSkew)]) ?? checker.CheckVersions();
    }

    private static bool HasResults(MapOperation operation) => operation is { IsRead: true, Outcome: RegisterOutcome.Ok };

    private static bool IsCanceled(MapOperation write) => write.Outcome == RegisterOutcome.ConditionFailed;

    // The requests with one token are one write, which takes effect at most once. A cancellation is final for all of
    // them, but a rejection concerns only its own request.
    private MapOperation Merge(List<MapOperation> requests)
    {
        if (requests.Where(IsCanceled).MinBy(static request => request.Ended) is { } canceled)
            return canceled with { Began = requests.Min(static request => request.Began) };

        var open = requests.FindAll(static request => request.Outcome is RegisterOutcome.Ok or RegisterOutcome.Unknown);
        if (open.Count == 0) return requests[0];
        var applied = open.FindAll(static request => request.Outcome == RegisterOutcome.Ok);
        var write = (applied.FirstOrDefault() ?? open[0]) with { Began = open.Min(static request => request.Began) };

        // A write whose value was read took effect before that read ended, whatever its own client was told.
        var evidence = applied.Concat(_readsByValue[write.Transaction].Select(static item => item.Read));
        return evidence.Min(static o => (long?)o.Ended) is { } ended
            ? write with { Outcome = RegisterOutcome.Ok, Ended = ended }
            : write;
    }

    private string? CheckRanges()
    {
        foreach (var read in _history.Where(HasResults))
        {
            if (read.Range is not { } range) continue;
            if (read.Accesses.Any(item => !range.Contains(item.Key))) return $"{read} returned an item outside its bounds.";
            if (read.Accesses.Zip(read.Accesses.Skip(1)).Any(pair => !range.Precedes(pair.First.Key, pair.Second.Key)))
                return $"{read} returned its items out of order.";
        }

        return null;
    }

    private string? CheckReads()
    {
        foreach (var (read, access) in _readsByValue.SelectMany(static reads => reads))
        {
            if (!_writes.TryGetValue(access.Value, out var write)
                || !write.Accesses.Any(put => put.Kind == AccessKind.Put && put.Key == access.Key))
                return $"{read} returned a value that no client wrote to {access.Key}.";
            if (write.Outcome != RegisterOutcome.Ok) return $"{read} returned the value of {write}, which must never take effect.";
            if (read.Ended < write.Began) return $"{read} returned the value of a write that had not begun: {write}.";
        }

        return null;
    }

    private string? CheckRepetitions() => _history.FirstOrDefault(request =>
        request is { IsRead: false, Outcome: RegisterOutcome.Ok } && IsCanceled(_writes[request.Transaction])) is { } applied
            ? $"{applied} contradicts {_writes[applied.Transaction]}, which has the same token."
            : null;

    private IEnumerable<AtomicStep> Steps(long clockSkew) =>
    [
        .. _history.Where(HasResults).SelectMany(StepsOfRead),
        .. _writes.Values.Where(IsCanceled).SelectMany(StepsOfFailure),
        .. _writes.Values.Where(static write => write.Outcome is RegisterOutcome.Ok or RegisterOutcome.Unknown)
            .SelectMany(write => StepsOfWrite(write, clockSkew)),
    ];

    // A range read is not a snapshot. It reads each key on its own, and a key that it skips must have been absent.
    private IEnumerable<AtomicStep> StepsOfRead(MapOperation read)
    {
        var tests = read.Accesses.Select(access => HasValue(access.Key, access.Value));
        if (read.Range is not { } range) return [new AtomicStep(read, [.. tests], [])];
        var skipped = _keys.Where(key => range.Contains(key) && !read.Accesses.Any(item => item.Key == key)
            && (range.IsComplete || (read.Accesses is [.., var last] && range.Precedes(key, last.Key))));
        return tests.Concat(skipped.Select(key => HasValue(key, 0))).Select(test => new AtomicStep(read, [test], []));
    }

    // The conditions of a transaction that fails need not all be false at the same instant.
    private IEnumerable<AtomicStep> StepsOfFailure(MapOperation write) => write.Accesses
        .Where(static access => access.HasFailed)
        .Select(access => new AtomicStep(write, [ConditionOf(access) with { MustHold = false }], []));

    private IEnumerable<AtomicStep> StepsOfWrite(MapOperation write, long clockSkew)
    {
        var changes = write.Accesses.Where(static access => access.Kind != AccessKind.Check)
            .Select(access => (_keys.IndexOf(access.Key), access.Kind == AccessKind.Put ? write.Transaction : 0));
        yield return new AtomicStep(write, [.. write.Accesses.Select(ConditionOf)], [.. changes])
        {
            Ended = write.Outcome == RegisterOutcome.Ok ? write.Ended : null,
        };

        // An expiry is a conditional delete that no client sent.
        foreach (var put in write.Accesses.Where(static access => access.Ttl > 0))
        {
            yield return new AtomicStep(write, [HasValue(put.Key, write.Transaction)], [(_keys.IndexOf(put.Key), 0)])
            {
                Began = write.Began + put.Ttl - clockSkew,
                Ended = null,
            };
        }
    }

    // Each value has one version, and the versions of a key grow in real time.
    private string? CheckVersions()
    {
        var reported = from operation in _history
                       where operation.Outcome == RegisterOutcome.Ok
                       from access in operation.Accesses
                       where access.Version != 0
                       let value = access.Kind == AccessKind.Get ? access.Value : operation.Transaction
                       select (access.Key, access.Version, Value: value);
        foreach (var key in reported.Distinct().GroupBy(static item => item.Key))
        {
            if (key.CountBy(static item => item.Value).FirstOrDefault(static count => count.Value > 1) is { Key: > 0 } twice)
                return $"The value of {_writes[twice.Key]} has two versions in {key.Key}.";
            var ordered = key.OrderBy(static item => item.Version).ToList();
            foreach (var (lower, higher) in ordered.Zip(ordered.Skip(1)))
                if (lower.Version == higher.Version || _writes[higher.Value].Ended < _writes[lower.Value].Began)
                    return $"{_writes[lower.Value]} has no higher version in {key.Key} than {_writes[higher.Value]}.";
        }

        return null;
    }

    private ValueTest ConditionOf(KeyAccess access) => new(_keys.IndexOf(access.Key), access.Condition, access.Expected);

    private ValueTest HasValue(string key, long value) =>
        new(_keys.IndexOf(key), value == 0 ? RegisterCondition.Absent : RegisterCondition.Unchanged, value);
}
