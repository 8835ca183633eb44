using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A replica's part in the <see cref="Reaper"/> protocol: its candidate rows and its guards.</summary>
/// <remarks>A guard makes the replica reject, for one minute, the old versions of a key that is being reaped.</remarks>
internal sealed class ReplicaReaping
{
    private const int MaxCandidates = 10_000;
    private static readonly TimeSpan GuardLifetime = TimeSpan.FromMinutes(1);
    private readonly ReplicaContext _node;
    private readonly SortedDictionary<Key, Instant> _candidates = [];
    private readonly SortedDictionary<Key, Guard> _guards = [];
    private readonly Prng _random;

    // Changes whenever a guard is lost, so that the reaper can tell whether all were held without interruption.
    private ulong _runId;
    private Key? _cursor;
    private bool _hasOverflowed;

    public ReplicaReaping(ReplicaContext node, ulong entropy)
    {
        (_node, _random) = (node, new Prng(entropy));
        _runId = _random.Next();
    }

    /// <summary>Tracks a row that the replica has written or scanned.</summary>
    public void Track(Key key, Record record, Instant now)
    {
        if (!IsCandidate(record)) _candidates.Remove(key);
        else if (_candidates.Count < MaxCandidates || _candidates.ContainsKey(key)) _candidates[key] = now;
        else _hasOverflowed = true;
    }

    /// <summary>Returns true, once, when candidates were left untracked and there is now room for them.</summary>
    public bool MustRescan()
    {
        // Do not wait until the list is empty, because some candidates may stay for a long time.
        if (!_hasOverflowed || _candidates.Count > MaxCandidates / 2) return false;
        _hasOverflowed = false;
        return true;
    }

    /// <summary>Returns whether a guard rejects a record because it holds a superseded value.</summary>
    public bool Rejects(Key key, Record record, Instant now)
    {
        if (_guards.Count == 0) return false;
        ExpireGuards(now);
        return _guards.TryGetValue(key, out var guard) && guard.Item.Outdates(record);
    }

    /// <summary>Returns the candidates that have been unchanged for <see cref="NodeSettings.ReapAfter"/>.</summary>
    public ReapCandidatesReply Candidates(ReapCandidates request, ClusterView? view, Instant now)
    {
        var items = ImmutableArray.CreateBuilder<ReapItem>();
        // Resume at the cursor, so that keys on which the owners disagree do not starve the others.
        var from = _cursor;
        _cursor = null;
        foreach (var (key, since) in _candidates.ToList())
        {
            if (view is null || now < since + _node.Settings.ReapAfter || (from is not null && key.CompareTo(from) <= 0)) continue;
            if (items.Count == _node.Settings.ReapBatch) break;
            _cursor = key;
            var read = _node.Store.Read(_node.Partition, key);
            if (read.Stored is not { Record: var record } || !IsCandidate(record)) _candidates.Remove(key);
            else if (!read.Queued) items.Add(Item(key, view.PropertiesOf(key.Bucket).NVal, record));
        }

        if (items.Count < _node.Settings.ReapBatch) _cursor = null;
        return new ReapCandidatesReply(request.Id, request.Partition, items.DrainToImmutable());
    }

    /// <summary>Returns the response to any stage except Remove.</summary>
    public ReapReply Respond(ReapAsk ask, Instant now)
    {
        ExpireGuards(now);
        var vetoed = ImmutableArray.CreateBuilder<int>();
        for (var i = 0; i < ask.Items.Length; i++)
            if (!Agrees(ask.Stage, ask.Items[i], now)) vetoed.Add(i);
        var term = ask.Stage == ReapStage.Verify ? ReapMark.Of(_node.Store, _node.Partition).Term : 0;
        return new ReapReply(ask.Id, _runId, (long)term, vetoed.DrainToImmutable());
    }

    /// <summary>Returns the stored record if it still matches an item, otherwise null.</summary>
    public Record? MatchingRecord(ReapItem item) =>
        _node.Store.Read(_node.Partition, item.Key).Stored is { Record: var record } && VersionsHash.Of(record) == item.Versions
            // The hash does not show whether an expired value has been replaced by a tombstone here yet.
            && record.IsDeleted == item.Live.IsEmpty
            ? record
            : null;

    private bool Agrees(ReapStage stage, ReapItem item, Instant now)
    {
        switch (stage)
        {
            case ReapStage.Agree:
                return Holds(item);
            case ReapStage.Guard:
                if (_guards.TryGetValue(item.Key, out var other) && other.Item.Versions != item.Versions) ChangeRunId();
                _guards[item.Key] = new Guard(item, now + GuardLifetime);
                return HoldsNothingElse(item);
            case ReapStage.Verify:
                return _guards.TryGetValue(item.Key, out var guard) && guard.Item.Versions == item.Versions
                    && HoldsNothingElse(item);
            case ReapStage.Release:
                if (_guards.Remove(item.Key)) ChangeRunId();
                return true;
            default:
                return false;
        }
    }

    private bool Holds(ReapItem item) => MatchingRecord(item) is not null && !_node.Store.Read(_node.Partition, item.Key).Queued;

    // A hint could resurrect an old value, and so could a row left over on a former owner.
    private bool HoldsNothingElse(ReapItem item) => _node.Store.HintsFor(item.Key).Count == 0
        && (_node.Store.Read(_node.Partition, item.Key).Status == StoreReadStatus.Missing || MatchingRecord(item) is not null);

    private void ExpireGuards(Instant now)
    {
        var expired = _guards.Where(guard => guard.Value.ExpiresAt <= now).Select(static guard => guard.Key).ToList();
        foreach (var key in expired) _guards.Remove(key);
        if (expired.Count > 0) ChangeRunId();
    }

    // Dropping a guard changes the run id. Otherwise a late or duplicate request could set the guard again, and the
    // reaper would not notice the gap.
    private void ChangeRunId() => _runId = _random.Next();

    private bool IsCandidate(Record record) =>
        record.IsDeleted || record.Clock.Ranges.Length > Math.Max(_node.Settings.PruneAbove, record.Siblings.Length);

    private static ReapItem Item(Key key, int n, Record record) => new(
        key, n, VersionsHash.Of(record), record.Clock, record.IsDeleted ? VersionVector.Empty : record.Shorten().Clock);

    private readonly record struct Guard(ReapItem Item, Instant ExpiresAt);
}
