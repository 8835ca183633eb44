namespace Dynamo.Core;

/// <summary>A replica's rows that have expiring values, ordered by expiry time.</summary>
/// <remarks>
/// Only the earliest are tracked, and the partition is rescanned when they run out. Removing a value late only costs
/// space, because reads never return expired values.
/// </remarks>
internal sealed class ReplicaExpiry(NodeSettings settings)
{
    private const int MaxTracked = 10_000;
    private const int PageSize = 100;
    private static readonly TimeSpan BatchInterval = TimeSpan.FromSeconds(1), ClockRetryDelay = TimeSpan.FromSeconds(10);
    private readonly SortedSet<(long At, Key Key)> _byExpiry = [];
    private readonly Dictionary<Key, long> _entries = [];
    private Instant _notBefore;
    private bool _hasOverflowed;

    /// <summary>The time at which <see cref="TakeExpired"/> has keys to return.</summary>
    public Instant Deadline => _byExpiry.Count == 0
        ? Instant.Never
        : Later(_notBefore, new Instant(_byExpiry.Min.At) + settings.MaxClockSkew);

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
        _hasOverflowed = true;
    }

    /// <summary>Postpones expiry, because the node's clock cannot be trusted.</summary>
    public void Postpone(Instant now) => _notBefore = now + ClockRetryDelay;

    /// <summary>Removes and returns a page of keys that have expired, allowing for the maximum clock skew.</summary>
    public List<Key> TakeExpired(Instant now)
    {
        var due = new List<Key>();
        while (due.Count < PageSize && _byExpiry.Count > 0 && new Instant(_byExpiry.Min.At) + settings.MaxClockSkew <= now)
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

    /// <summary>Returns true, once, when the tracked rows have run out and others were left untracked.</summary>
    public bool MustRescan()
    {
        if (!_hasOverflowed || _byExpiry.Count > 0) return false;
        _hasOverflowed = false;
        return true;
    }

    private static Instant Later(Instant a, Instant b) => a > b ? a : b;
}
