namespace Dynamo.Core;

/// <summary>A replica's rows that have expiring values, ordered by expiry time.</summary>
/// <remarks>
/// Only the earliest are tracked, and the partition is rescanned when the first of the others is due. Removing a value
/// late only costs space, because reads never return expired values.
/// </remarks>
internal sealed class ReplicaExpiry(NodeSettings settings)
{
    private const int MaxTracked = 10_000;
    private const int PageSize = 100;
    private static readonly TimeSpan BatchInterval = TimeSpan.FromSeconds(1), ClockRetryDelay = TimeSpan.FromSeconds(10);
    private readonly SortedSet<(long At, Key Key)> _byExpiry = [];
    private readonly Dictionary<Key, long> _entries = [];
    private Instant _notBefore;

    // The earliest expiry time of the rows that did not fit in the table.
    private long _firstUntracked = long.MaxValue;

    /// <summary>The time at which <see cref="TakeExpired"/> has keys to return or a rescan is due.</summary>
    public Instant Deadline => Math.Min(FirstTracked, _firstUntracked) is var first and not long.MaxValue
        ? Later(_notBefore, new Instant(first) + settings.MaxClockSkew)
        : Instant.Never;

    private long FirstTracked => _byExpiry.Count == 0 ? long.MaxValue : _byExpiry.Min.At;

    /// <summary>Tracks a row that the replica has written or scanned.</summary>
    public void Track(Key key, Record record)
    {
        var at = record.NextExpiry;
        if (_entries.Remove(key, out var before)) _byExpiry.Remove((before, key));
        if (at == long.MaxValue) return;
        _byExpiry.Add((at, key));
        _entries.Add(key, at);
        if (_byExpiry.Count <= MaxTracked) return;
        var last = _byExpiry.Max;
        _byExpiry.Remove(last);
        _entries.Remove(last.Key);
        _firstUntracked = Math.Min(_firstUntracked, last.At);
    }

    /// <summary>Postpones expiry, because the node's clock cannot be trusted.</summary>
    public void Postpone(Instant now) => _notBefore = now + ClockRetryDelay;

    /// <summary>Removes and returns a page of keys that have expired, allowing for the maximum clock skew.</summary>
    public List<Key> TakeExpired(Instant now)
    {
        var due = new List<Key>();
        while (due.Count < PageSize && IsDue(FirstTracked, now))
        {
            var (at, key) = _byExpiry.Min;
            _byExpiry.Remove((at, key));
            _entries.Remove(key);
            due.Add(key);
        }

        // Pause so that keys are expired in batches, unless a full page shows that more are due.
        _notBefore = due.Count < PageSize ? now + BatchInterval : now;
        return due;
    }

    /// <summary>Returns true, once, when an untracked row is due and no tracked one is.</summary>
    public bool MustRescan(Instant now)
    {
        if (!IsDue(_firstUntracked, now) || IsDue(FirstTracked, now)) return false;
        _firstUntracked = long.MaxValue;
        return true;
    }

    private bool IsDue(long expiry, Instant now) =>
        expiry != long.MaxValue && new Instant(expiry) + settings.MaxClockSkew <= now;

    private static Instant Later(Instant a, Instant b) => a > b ? a : b;
}
