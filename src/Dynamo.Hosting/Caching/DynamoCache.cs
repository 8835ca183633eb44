using System.Buffers;
using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using Dynamo.Client;
using Dynamo.Core;
using Microsoft.Extensions.Caching.Distributed;

namespace Dynamo.Hosting;

/// <summary>An <see cref="IDistributedCache"/> in one bucket. It stays writable during a partition.</summary>
/// <remarks>
/// The last set wins: each write replaces what it has read, and siblings resolve to the newer <see cref="CacheEntry"/>.
/// The bucket must allow siblings. Last-write-wins would let an old entry's extension overwrite a newer entry.
/// </remarks>
internal sealed class DynamoCache(DynamoClient client, string bucket, TimeProvider clock) : IBufferDistributedCache
{
    private static readonly TimeSpan MinTimeout = TimeSpan.FromMilliseconds(1);

    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default) => (await Find(key, token).ConfigureAwait(false))?.ToArray();

    public async ValueTask<bool> TryGetAsync(string key, IBufferWriter<byte> destination, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(destination);
        if (await Find(key, token).ConfigureAwait(false) is not { } body) return false;
        destination.Write(body.Span);
        return true;
    }

    public Task SetAsync(string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        return Set(key, value, options, token);
    }

    public async ValueTask SetAsync(
        string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options, CancellationToken token = default) =>
        await Set(key, value.ToArray(), options, token).ConfigureAwait(false);

    public Task RefreshAsync(string key, CancellationToken token = default) => Find(key, token);

    // Writes a removal marker, because an extension in flight would resurrect a deleted entry. The marker is written
    // even if no entry is found, since unreachable owners may hold one.
    public Task RemoveAsync(string key, CancellationToken token = default) =>
        Write(Key.Of(bucket, key), CacheEntry.Removed(clock.GetUtcNow()), Stopwatch.GetTimestamp(), token);

    public byte[]? Get(string key) => GetAsync(key).GetAwaiter().GetResult();

    public bool TryGet(string key, IBufferWriter<byte> destination) => TryGetAsync(key, destination).AsTask().GetAwaiter().GetResult();

    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) => SetAsync(key, value, options).GetAwaiter().GetResult();

    public void Set(string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options) =>
        SetAsync(key, value, options).AsTask().GetAwaiter().GetResult();

    public void Refresh(string key) => RefreshAsync(key).GetAwaiter().GetResult();

    public void Remove(string key) => RemoveAsync(key).GetAwaiter().GetResult();

    private async Task<ReadOnlyMemory<byte>?> Find(string key, CancellationToken token)
    {
        var (id, began) = (Key.Of(bucket, key), Stopwatch.GetTimestamp());
        if (await client.Read(id, null, token).ConfigureAwait(false) is not { } value) return null;
        var (entry, now) = (CacheEntry.Read(value), clock.GetUtcNow());
        if (!entry.IsAlive(now)) return null;
        if (entry.NeedsExtension(now)) await Extend(id, now, began, token).ConfigureAwait(false);
        return entry.Body;
    }

    // Extends the sliding expiration of the current entry, without restoring a replaced or expired one.
    private async Task Extend(Key id, DateTimeOffset now, long began, CancellationToken token)
    {
        try
        {
            await Store(id, Extended, began, token).ConfigureAwait(false);
        }
        catch (DynamoException)
        {
            // The read has succeeded regardless, and the next read extends the entry.
        }

        Value? Extended(Value? value)
        {
            if (value is null) return null;
            var entry = CacheEntry.Read(value);
            return entry.IsAlive(now) ? entry.Renewed(now).ToValue() : value;
        }
    }

    private Task<Value?> Set(string key, ReadOnlyMemory<byte> value, DistributedCacheEntryOptions options, CancellationToken token)
    {
        ArgumentNullException.ThrowIfNull(options);
        return Write(Key.Of(bucket, key), CacheEntry.Of(value, options, clock.GetUtcNow()), Stopwatch.GetTimestamp(), token);
    }

    private Task<Value?> Write(Key id, CacheEntry entry, long began, CancellationToken token) =>
        Store(id, seen => entry.After(seen is null ? null : CacheEntry.Read(seen)).ToValue(), began, token);

    // Writes with a TTL. Until all nodes support TTLs, writes without one, and only readers enforce the expiration.
    private async Task<Value?> Store(Key id, Func<Value?, Value?> change, long began, CancellationToken token)
    {
        try
        {
            return await client.Update(id, change, OptionsWithTtl, Left(began), token).ConfigureAwait(false);
        }
        catch (DynamoException fault) when (fault.Outcome is NotReady && Left(began) > MinTimeout)
        {
            return await client.Update(id, change, static _ => null, Left(began), token).ConfigureAwait(false);
        }

        PutOptions? OptionsWithTtl(Value? value) => value is null ? null : new PutOptions { Ttl = CacheEntry.Read(value).TimeToLive(clock.GetUtcNow()) };
    }

    // The remaining time of a cache operation, whose client calls share one timeout.
    private TimeSpan Left(long began) => client.Timeout - Stopwatch.GetElapsedTime(began) is var left && left > MinTimeout ? left : MinTimeout;
}

/// <summary>A cached value with its version and expiration settings.</summary>
/// <remarks>
/// <see cref="Set"/> determines which of two entries is newer. Extending an entry leaves it unchanged, so a late
/// extension never overrides a later set or removal.
/// </remarks>
/// <param name="Set">The time of the set, in ticks; above that of any replaced entry, despite clock skew.</param>
/// <param name="Body">The cached bytes; null for a removal marker.</param>
/// <param name="Until">The expiration time unless the entry is accessed first; null for never.</param>
/// <param name="Absolute">The absolute expiration; null for none.</param>
/// <param name="Sliding">The sliding expiration; null for none.</param>
internal sealed record CacheEntry(
    long Set, ReadOnlyMemory<byte>? Body, DateTimeOffset? Until, DateTimeOffset? Absolute, TimeSpan? Sliding)
{
    // Extensions add a tenth, so a frequently read entry is rewritten ten times per sliding period and not per read.
    private const double Slack = 1.1;

    // Long enough for a removal to reach all replicas and to outlast any extension in flight.
    private static readonly TimeSpan RemovalMarkerTtl = TimeSpan.FromDays(1);

    /// <summary>Creates an entry for a set.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The absolute expiration is not in the future.</exception>
    public static CacheEntry Of(ReadOnlyMemory<byte> body, DistributedCacheEntryOptions options, DateTimeOffset now)
    {
        var absolute = options.AbsoluteExpirationRelativeToNow is { } after ? After(now, after) : options.AbsoluteExpiration;
        if (absolute <= now)
            throw new ArgumentOutOfRangeException(nameof(options), absolute, "The absolute expiration must be in the future.");
        return new CacheEntry(now.UtcTicks, body, null, absolute, options.SlidingExpiration).Renewed(now);
    }

    /// <summary>Creates a removal marker.</summary>
    public static CacheEntry Removed(DateTimeOffset now) => new(now.UtcTicks, null, now + RemovalMarkerTtl, now + RemovalMarkerTtl, null);

    /// <summary>Returns whether the entry is neither removed nor expired.</summary>
    public bool IsAlive(DateTimeOffset now) => Body is not null && !(Until <= now);

    /// <summary>Returns the TTL to store the entry with; null for none.</summary>
    public TimeSpan? TimeToLive(DateTimeOffset now) => Until is not { } until || until - now > Expiry.Longest ? null
        : until - now < Expiry.Shortest ? Expiry.Shortest : until - now;

    /// <summary>Returns whether an access must extend the entry, because its slack is used up.</summary>
    public bool NeedsExtension(DateTimeOffset now) => Sliding is { } sliding && Until < After(now, sliding) && Until < (Absolute ?? DateTimeOffset.MaxValue);

    /// <summary>Returns the entry with its expiration renewed by an access.</summary>
    public CacheEntry Renewed(DateTimeOffset now)
    {
        if (Sliding is not { } sliding) return this with { Until = Absolute };
        var until = After(now, sliding > TimeSpan.MaxValue / 2 ? sliding : sliding * Slack);
        return this with { Until = until > Absolute ? Absolute : until };
    }

    /// <summary>Returns the entry with a version above that of the entry which it replaces.</summary>
    public CacheEntry After(CacheEntry? seen) => seen is null || seen.Set < Set ? this : this with { Set = seen.Set + 1 };

    /// <summary>Returns the newer entry or, for the same version, the one that expires later.</summary>
    public static CacheEntry Newer(CacheEntry a, CacheEntry b)
    {
        var order = (a.Set, a.Until ?? DateTimeOffset.MaxValue).CompareTo((b.Set, b.Until ?? DateTimeOffset.MaxValue));
        // Break ties by content, so that every client chooses the same entry.
        if (order == 0) order = (a.Body ?? default).Span.SequenceCompareTo((b.Body ?? default).Span);
        return order >= 0 ? a : b;
    }

    /// <summary>Resolves siblings to the newest entry.</summary>
    public static Value Newest(Key key, ImmutableArray<Sibling> siblings) =>
        siblings.Select(static sibling => Read(sibling.Value!)).Aggregate(Newer).ToValue();

    // Saturates, because callers pass TimeSpan.MaxValue to mean "never".
    private static DateTimeOffset After(DateTimeOffset now, TimeSpan time) =>
        time > DateTimeOffset.MaxValue - now ? DateTimeOffset.MaxValue : now + time;

    /// <summary>Serializes the entry, with its version and expiration in the value's metadata.</summary>
    public Value ToValue()
    {
        var metadata = Value.NoMetadata.ToBuilder();
        metadata["Cache-Set"] = Text(Set);
        if (Until is { } until) metadata["Cache-Until"] = Text(until.UtcTicks);
        if (Absolute is { } absolute) metadata["Cache-Absolute"] = Text(absolute.UtcTicks);
        if (Sliding is { } sliding) metadata["Cache-Sliding"] = Text(sliding.Ticks);
        if (Body is null) metadata["Cache-Removed"] = "1";
        return new Value { Body = Body ?? default, Metadata = metadata.ToImmutable() };

        static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Deserializes an entry. A value without cache metadata is an entry that never expires.</summary>
    public static CacheEntry Read(Value value)
    {
        return new CacheEntry(
            Number("Cache-Set") ?? 0,
            value.Metadata.ContainsKey("Cache-Removed") ? default(ReadOnlyMemory<byte>?) : value.Body,
            Time("Cache-Until"),
            Time("Cache-Absolute"),
            Number("Cache-Sliding") is { } sliding ? new TimeSpan(sliding) : null);

        long? Number(string name) =>
            value.Metadata.TryGetValue(name, out var text) && long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : null;

        DateTimeOffset? Time(string name) =>
            Number(name) is { } ticks and >= 0 && ticks <= DateTimeOffset.MaxValue.Ticks ? new DateTimeOffset(ticks, TimeSpan.Zero) : null;
    }
}
