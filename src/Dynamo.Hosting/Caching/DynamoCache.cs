using System.Buffers;
using System.Diagnostics;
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

    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default) => (await ReadAndExtend(key, token).ConfigureAwait(false))?.ToArray();

    public async ValueTask<bool> TryGetAsync(string key, IBufferWriter<byte> destination, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(destination);
        if (await ReadAndExtend(key, token).ConfigureAwait(false) is not { } body) return false;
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

    public Task RefreshAsync(string key, CancellationToken token = default) => ReadAndExtend(key, token);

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

    private async Task<ReadOnlyMemory<byte>?> ReadAndExtend(string key, CancellationToken token)
    {
        var (id, startedAt) = (Key.Of(bucket, key), Stopwatch.GetTimestamp());
        if (await client.Read(id, null, token).ConfigureAwait(false) is not { } value) return null;
        var (entry, now) = (CacheEntry.Read(value), clock.GetUtcNow());
        if (!entry.IsAlive(now)) return null;
        if (entry.NeedsExtension(now)) await Extend(id, now, startedAt, token).ConfigureAwait(false);
        return entry.Body;
    }

    // Extends the sliding expiration of the current entry, without restoring a replaced or expired one.
    private async Task Extend(Key id, DateTimeOffset now, long startedAt, CancellationToken token)
    {
        try
        {
            await Store(id, Extended, startedAt, token).ConfigureAwait(false);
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

    private Task<Value?> Write(Key id, CacheEntry entry, long startedAt, CancellationToken token) =>
        Store(id, current => entry.After(current is null ? null : CacheEntry.Read(current)).ToValue(), startedAt, token);

    // Writes with a TTL. Until all nodes support TTLs, writes without one, and only readers enforce the expiration.
    private async Task<Value?> Store(Key id, Func<Value?, Value?> change, long startedAt, CancellationToken token)
    {
        try
        {
            return await client.Update(id, change, OptionsWithTtl, RemainingTime(startedAt), token).ConfigureAwait(false);
        }
        catch (DynamoException fault) when (fault.Outcome is NotReady && RemainingTime(startedAt) > MinTimeout)
        {
            return await client.Update(id, change, static _ => null, RemainingTime(startedAt), token).ConfigureAwait(false);
        }

        PutOptions? OptionsWithTtl(Value? value) => value is null ? null : new PutOptions { Ttl = CacheEntry.Read(value).TimeToLive(clock.GetUtcNow()) };
    }

    // The remaining time of a cache operation, whose client calls share one timeout.
    private TimeSpan RemainingTime(long startedAt) => client.Timeout - Stopwatch.GetElapsedTime(startedAt) is var left && left > MinTimeout ? left : MinTimeout;
}
