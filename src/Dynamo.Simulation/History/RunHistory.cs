using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>The checkers' input: the client operations, every durable version, and the final state of a run.</summary>
public sealed class RunHistory
{
    private readonly SortedDictionary<Key, KeyHistory> _keys = [];
    private readonly Dictionary<Dot, KeyHistory> _dots = [];

    /// <summary>Every operation, in the order in which they began.</summary>
    public List<Operation> Operations { get; } = [];

    /// <summary>Every key that clients put to, in order.</summary>
    public IEnumerable<KeyHistory> Keys => _keys.Values.Where(static key => !key.IsCounter && !key.Key.IsData);

    /// <summary>Every key, in order, including counters and the rows of sets and maps.</summary>
    public IEnumerable<KeyHistory> AllKeys => _keys.Values;

    /// <summary>The sets and maps.</summary>
    internal List<DataHistory> DataTypes { get; } = [];

    /// <summary>Every complete key listing, in order of completion.</summary>
    public List<ListSeen> Lists { get; } = [];

    /// <summary>Every completed secondary index query, in order of completion.</summary>
    public List<SearchSeen> Searches { get; } = [];

    /// <summary>Every hint that was reported durable.</summary>
    public List<HintStay> Hints { get; } = [];

    /// <summary>Hints on all disks at the end.</summary>
    public int HintsLeft { get; set; }

    /// <summary>The cluster as each node sees it at the end, in the order of their names.</summary>
    public List<ClusterView> ViewsAtTheEnd { get; } = [];

    /// <summary>
    /// Every node's clock after the last fault, before it is corrected; empty if clocks are not checked.
    /// </summary>
    public List<ClockSeen> Clocks { get; } = [];

    /// <summary>The maximum tolerated clock skew.</summary>
    public TimeSpan MaxClockSkew { get; set; }

    /// <summary>The members at the end; empty in a history that has none on record.</summary>
    public ImmutableSortedSet<NodeId> MembersAtTheEnd { get; set; } = [];

    /// <summary>Every change of the membership that an administrator has committed, in order.</summary>
    public List<MembershipChange> ChangesCommitted { get; } = [];

    /// <summary>Every change in the longest history of the membership at the end, in its order.</summary>
    public ImmutableArray<MembershipChange> ChangesAtTheEnd { get; set; } = [];

    /// <summary>The latency measurements of a hint storm; null in other runs.</summary>
    public StormMeasure? Storm { get; set; }

    /// <summary>The maximum number of siblings that a put may create.</summary>
    public int SiblingsMax { get; set; } = 100;

    /// <summary>The number of clients that may write to one key concurrently.</summary>
    public int Writers { get; set; } = 1;

    /// <summary>The largest number of versions that any record ever had.</summary>
    public int SiblingsSeen { get; set; }

    /// <summary>
    /// Whether nodes use write buffers. A version that was never durable may then be lost, even if it was returned to a
    /// client or acknowledged with DW = 0.
    /// </summary>
    public bool IsBuffered { get; set; }

    /// <summary>Whether the run had no faults.</summary>
    public bool IsCalm { get; set; }

    /// <summary>
    /// Whether disk writes failed, so that a put stored by one node may have been retried at another.
    /// </summary>
    public bool WritesFailed { get; set; }

    /// <summary>Returns the history of a key, creating it if necessary.</summary>
    public KeyHistory Of(Key key)
    {
        if (!_keys.TryGetValue(key, out var history)) _keys.Add(key, history = new KeyHistory(key) { IsBuffered = IsBuffered });
        return history;
    }

    /// <summary>Records a version of a key, and a conflict if another key already uses its dot.</summary>
    /// <param name="key">The key.</param>
    /// <param name="sibling">The version.</param>
    /// <param name="now">The time, in virtual microseconds.</param>
    /// <param name="asked">The time at which a node first queued it for its disk, if known.</param>
    public VersionSeen See(Key key, Sibling sibling, long now, long? asked = null)
    {
        var history = Of(key);
        var count = history.Versions.Count;
        var seen = history.See(sibling, now, asked ?? now);
        if (history.Versions.Count == count || _dots.TryAdd(sibling.Dot, history)) return seen;
        var first = _dots[sibling.Dot].Find(sibling.Dot)!;
        history.Disputes.Add((first.Sibling, sibling));
        return seen;
    }

    /// <summary>Adds an operation.</summary>
    public void Add(Operation operation)
    {
        Operations.Add(operation);
        Of(operation.Key).Operations.Add(operation);
    }
}

/// <summary>The history and final state of one key.</summary>
/// <param name="key">The key.</param>
public sealed class KeyHistory(Key key)
{
    private readonly Dictionary<Dot, VersionSeen> _byDot = [];
    private readonly List<VersionSeen> _versions = [];

    /// <summary>The key.</summary>
    public Key Key { get; } = key;

    /// <summary>Whether its bucket uses last-write-wins.</summary>
    public bool LastWriteWins { get; set; }

    /// <inheritdoc cref="RunHistory.IsBuffered"/>
    public bool IsBuffered { get; init; }

    /// <summary>
    /// Whether it is a counter, which <see cref="CountersCountOnce"/> checks instead of the causal checkers.
    /// </summary>
    public bool IsCounter { get; set; }

    /// <summary>Every operation on it, in the order in which they began.</summary>
    public List<Operation> Operations { get; } = [];

    /// <summary>Every version that was durable or returned to a client, in the order observed.</summary>
    public IReadOnlyList<VersionSeen> Versions => _versions;

    /// <summary>The pairs of different versions that share a dot.</summary>
    public List<(Sibling First, Sibling Second)> Disputes { get; } = [];

    /// <summary>Each owner's final record: <see cref="Record.Empty"/> if absent, null if corrupt.</summary>
    public List<(NodeId Owner, Record? Record)> AtTheEnd { get; } = [];

    /// <summary>The members that hold a row at the end but are not owners.</summary>
    public List<NodeId> StraysAtTheEnd { get; } = [];

    /// <summary>The copies that faults destroyed, in order.</summary>
    public List<CopyLost> CopiesLost { get; } = [];

    /// <summary>Returns whether at least one copy of a write must have survived the faults in a period.</summary>
    /// <remarks>
    /// It must, unless that many nodes lost a copy of the key. A false sync voids the guarantee: the store vouches for
    /// data that it lacks, so other nodes may lose theirs too.
    /// </remarks>
    /// <param name="copies">The number of nodes that had the write.</param>
    /// <param name="since">The start of the write, in virtual microseconds.</param>
    /// <param name="until">The time of the read, in virtual microseconds.</param>
    public bool KeepsWhat(int copies, long since, long until = long.MaxValue)
    {
        var nodesWithLoss = new SortedSet<NodeId>();
        foreach (var loss in CopiesLost)
        {
            if (loss.At < since || loss.At > until) continue;
            if (loss.ByLie) return false;
            nodesWithLoss.Add(loss.Node);
        }

        return nodesWithLoss.Count < copies;
    }

    /// <summary>The merge of the owners' final records.</summary>
    public Record Merged
    {
        get
        {
            var merged = Record.Empty;
            foreach (var (_, record) in AtTheEnd)
                if (record is not null) merged = merged.Merge(record);
            return merged;
        }
    }

    /// <summary>Records a version, and a conflict if its dot already identifies a different one.</summary>
    public VersionSeen See(Sibling sibling, long now, long asked)
    {
        if (_byDot.TryGetValue(sibling.Dot, out var known))
        {
            if (known.ExpiresAt == 0) known.ExpiresAt = sibling.ExpiresAt;
            if (!IsSame(known, sibling) && !Disputes.Exists(d => d.Second.Equals(sibling)))
                Disputes.Add((known.Sibling, sibling));
            return known;
        }

        var seen = new VersionSeen { Sibling = sibling, FirstSeen = now, FirstAsked = asked, Put = Operation.IdOf(sibling.Value), ExpiresAt = sibling.ExpiresAt };
        _byDot.Add(sibling.Dot, seen);
        _versions.Add(seen);
        return seen;
    }

    // Responses omit the expiry time, and an expired value may have been discarded.
    private static bool IsSame(VersionSeen known, Sibling sibling) => known.Sibling.Equals(sibling)
        || (known.Sibling.Timestamp == sibling.Timestamp && known.ExpiresAt > 0
            && (sibling.ExpiresAt == known.ExpiresAt || (sibling.ExpiresAt == 0 && !sibling.IsTombstone))
            && (sibling.IsTombstone || known.Sibling.IsTombstone || sibling.Value!.Equals(known.Sibling.Value)));

    /// <summary>Returns the version with this dot, or null if it was never durable or returned to a client.</summary>
    public VersionSeen? Find(Dot dot) => _byDot.GetValueOrDefault(dot);
}

/// <summary>A copy of a key that a fault destroyed.</summary>
/// <param name="Node">The node that held it.</param>
/// <param name="At">The time, in virtual microseconds.</param>
/// <param name="ByLie">Whether it was lost because the disk had falsely reported a sync.</param>
public readonly record struct CopyLost(NodeId Node, long At, bool ByLie = false);

/// <summary>The lifetime of one hint, from being reported durable until its removal.</summary>
public sealed class HintStay
{
    /// <summary>The node that stored the hint.</summary>
    public required NodeId Holder { get; init; }

    /// <summary>The node it was for.</summary>
    public required NodeId Owner { get; init; }

    /// <summary>The key.</summary>
    public required Key Key { get; init; }

    /// <summary>The hint's stamp.</summary>
    public required ulong Stamp { get; init; }

    /// <summary>The vector clock of the hinted record.</summary>
    public required VersionVector Clock { get; init; }

    /// <summary>
    /// Whether it was rerouted, because its holder had left or its owner was not in the holder's ring.
    /// </summary>
    public bool WasRehomed { get; set; }

    /// <summary>Whether a fault destroyed it on its holder's disk.</summary>
    public bool WasDestroyed { get; set; }

    /// <summary>Whether its owner has durably stored a record that covers it, from any source.</summary>
    public bool WasDelivered { get; set; }

    /// <summary>Whether it was removed before it was delivered.</summary>
    public bool WasRemovedTooEarly { get; set; }

    /// <summary>Whether it was still undelivered when no hints were left in the cluster.</summary>
    public bool WasMissed { get; set; }

    /// <inheritdoc/>
    public override string ToString() => $"the hint for {Owner} at {Holder} of {Key} ({Clock})";
}

/// <summary>The client latencies under the same load, before and during a hint storm.</summary>
public sealed class StormMeasure
{
    /// <summary>The baseline, without hint delivery.</summary>
    public LatencyWindow Calm { get; } = new();

    /// <summary>The latencies while hints were delivered.</summary>
    public LatencyWindow Storm { get; } = new();

    /// <summary>The number of hints delivered.</summary>
    public int Delivered { get; set; }

    /// <summary>The time from the owner's return until all hints were delivered.</summary>
    public TimeSpan Took { get; set; }

    /// <summary>The limit for p99.9 during the storm: the baseline plus 10% or 1 ms, whichever is greater.</summary>
    public TimeSpan Allowed
    {
        get
        {
            var calm = Calm.Percentile(0.999);
            return calm + TimeSpan.FromTicks(Math.Max(calm.Ticks / 10, TimeSpan.TicksPerMillisecond));
        }
    }

    /// <summary>Returns the results as lines of text.</summary>
    public IEnumerable<string> Describe()
    {
        yield return $"calm:  {Calm}";
        yield return $"storm: {Storm}; p99.9 may be {Allowed.TotalMilliseconds:F2} ms";
        yield return $"{Delivered} hints were delivered in {Took.TotalSeconds:F2} s";
    }
}

/// <summary>The latencies of the requests that began in one phase of a run.</summary>
public sealed class LatencyWindow
{
    private readonly List<long> _latencies = [];
    private bool _sorted;

    /// <summary>The number of successful requests.</summary>
    public int Answered => _latencies.Count;

    /// <summary>The number of requests that were rejected, failed, or got no response.</summary>
    public int Failed { get; set; }

    /// <summary>Records the latency of a successful request.</summary>
    public void Add(long microseconds)
    {
        _latencies.Add(microseconds);
        _sorted = false;
    }

    /// <summary>Returns a latency percentile by nearest rank, or zero if there were no requests.</summary>
    /// <param name="share">The fraction, above 0 and at most 1: 0.999 for p99.9.</param>
    public TimeSpan Percentile(double share)
    {
        if (_latencies.Count == 0) return TimeSpan.Zero;
        if (!_sorted) _latencies.Sort();
        _sorted = true;
        return TimeSpan.FromMicroseconds(_latencies[Math.Max(0, (int)Math.Ceiling(share * _latencies.Count) - 1)]);
    }

    /// <inheritdoc/>
    public override string ToString() =>
        $"p50 {Percentile(0.5).TotalMilliseconds:F2} ms, p99 {Percentile(0.99).TotalMilliseconds:F2} ms, "
        + $"p99.9 {Percentile(0.999).TotalMilliseconds:F2} ms of {Answered} requests, {Failed} failed";
}

/// <summary>A node's clock, some time after clocks were last changed.</summary>
/// <param name="Node">The node.</param>
/// <param name="Shows">The reading, in microseconds since the epoch, taken at the same instant on all nodes.</param>
/// <param name="Verdict">The node's own assessment of its clock.</param>
public sealed record ClockSeen(NodeId Node, long Shows, ClockVerdict Verdict);

/// <summary>A listing of a bucket's keys that was reported as complete.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Began">The time of the request, in virtual microseconds.</param>
/// <param name="Ended">The time at which the last page arrived. </param>
/// <param name="Names">The key names.</param>
public sealed record ListSeen(string Bucket, long Began, long Ended, IReadOnlySet<string> Names);

/// <summary>The results of a secondary index query that was reported as complete.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Field">The field.</param>
/// <param name="From">The inclusive lower bound, an integer or a string.</param>
/// <param name="To">The inclusive upper bound.</param>
public sealed record SearchSeen(string Bucket, string Field, string From, string To)
{
    /// <summary>The time of the first request, in virtual microseconds.</summary>
    public required long Began { get; init; }

    /// <summary>The time at which the last page arrived.</summary>
    public required long Ended { get; init; }

    /// <summary>The reading of the slowest clock at the start, in microseconds since the epoch.</summary>
    public required long SlowestClock { get; init; }

    /// <summary>The reading of the fastest clock at the end.</summary>
    public required long FastestClock { get; init; }

    /// <summary>Whether the query ran after all faults had healed.</summary>
    public bool AtTheEnd { get; init; }

    /// <summary>Whether all nodes were reachable, and known to be, at every page's request and response.</summary>
    public bool IsUndisturbed { get; init; }

    /// <summary>The terms and key names, in the order returned.</summary>
    public required IReadOnlyList<(string Term, string Name)> Found { get; init; }

    /// <inheritdoc/>
    public override string ToString() => $"the search for {Field} {From}..{To} in {Bucket} at {Began / 1e6:F6}";
}
