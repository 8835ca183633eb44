using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Persistence;

/// <summary>A plugin's sorted bucket. Every operation retries transient failures until its deadline.</summary>
internal sealed class ItemStore(ActorSystem system, PluginSettings settings)
{
    private const int ParallelDeletes = 16;

    private readonly Lock _gate = new();
    private Task<IDynamoClient>? _client;

    public PluginSettings Settings => settings;

    public bool IsStopped => system.WhenTerminated.IsCompleted;

    public Deadline NewDeadline() => new(settings.Timeout, failsFast: false, ConnectionError);

    /// <summary>Returns a deadline that also ends when the key is known to have no majority.</summary>
    /// <remarks>
    /// Akka delivers the results of all of a journal's writes in order, so one that waits delays every other entity.
    /// Writes use this deadline, and so does everything for which a write can wait.
    /// </remarks>
    public Deadline NewFailFastDeadline(TimeSpan? limit = null) =>
        new(limit ?? settings.Timeout, failsFast: true, ConnectionError);

    public async Task<Item> Read(string key, Deadline deadline) => ToItem(await Retry(
        deadline, isWrite: false, (client, timeout) =>
            client.ReadEntryAsync<RawBytes>(settings.Bucket, key, new ReadOptions { Timeout = timeout }))
        .ConfigureAwait(false));

    /// <summary>Makes one attempt to replace a version. An empty version requires the key to be absent.</summary>
    /// <returns>The new version, or null if the caller must read the key to learn what has happened.</returns>
    public async Task<string?> TryReplace(
        string key, ReadOnlyMemory<byte> bytes, string version, Deadline deadline, Capture? capture = null)
    {
        var client = await Connect(deadline).ConfigureAwait(false);
        var (sent, timeout) = (Stopwatch.GetTimestamp(), deadline.NextWriteAttempt());
        try
        {
            var value = new RawBytes(bytes) { Capture = capture };
            return (await Replace(client, key, value, version, timeout).ConfigureAwait(false)).Version;
        }
        catch (DynamoException fault) when (fault.IsTransient)
        {
            await deadline.BackOff(fault, sent, timeout).ConfigureAwait(false);
            return null;
        }
    }

    /// <summary>Stores an immutable item, unless its key already has one.</summary>
    public Task Create(string key, ReadOnlyMemory<byte> bytes, Deadline deadline) =>
        Retry(deadline, isWrite: true, (client, timeout) => Replace(client, key, new(bytes), version: "", timeout));

    /// <summary>Deletes an item, unless it has been replaced. Either way, that version is gone afterwards.</summary>
    public Task Delete(Item item, Deadline deadline) => Retry(deadline, isWrite: true, (client, timeout) =>
        client.TryDeleteAsync(settings.Bucket, item.Key, item.Version, Within(timeout)));

    /// <summary>Deletes items in parallel, each with a deadline of its own.</summary>
    public Task DeleteAll(IAsyncEnumerable<Item> items) => Parallel.ForEachAsync(
        items, new ParallelOptions { MaxDegreeOfParallelism = ParallelDeletes },
        (item, _) => new ValueTask(Delete(item, NewDeadline())));

    /// <summary>Streams a range. The deadline starts again whenever the read has made progress.</summary>
    public async IAsyncEnumerable<Item> ReadRange(RangeQuery query)
    {
        var client = await Connect(NewDeadline()).ConfigureAwait(false);
        Deadline? stalled = null;
        string? lastKey = null;
        while (true)
        {
            var entries = client.ReadRangeAsync<RawBytes>(settings.Bucket, After(query, lastKey)).GetAsyncEnumerator();
            await using var disposal = entries.ConfigureAwait(false);
            while (true)
            {
                try
                {
                    if (!await entries.MoveNextAsync().ConfigureAwait(false)) yield break;
                }
                catch (DynamoException fault) when (fault.IsTransient)
                {
                    await (stalled ??= NewDeadline()).BackOff(fault).ConfigureAwait(false);
                    break;
                }

                stalled = null;
                lastKey = entries.Current.Key;
                yield return ToItem(entries.Current);
            }
        }
    }

    /// <summary>Returns the bucket's keys that match a predicate. A listing that fails starts again.</summary>
    public Task<List<string>> ListKeys(Func<string, bool> predicate) =>
        Retry(NewDeadline(), isWrite: false, (client, _) =>
            client.ListKeysAsync(settings.Bucket).Where(predicate).ToListAsync().AsTask());

    /// <summary>Executes a request on a change log of the bucket.</summary>
    public Task<T> ReadLog<T>(LogRequest request, Deadline deadline) where T : Outcome =>
        // The interface has no such call, but a decorator's data types are the client that it wraps.
        Retry(deadline, isWrite: false, (client, timeout) => client.DataTypes is DynamoClient direct
            ? direct.ReadLog<T>(request with { Timeout = timeout })
            : throw new DynamoPersistenceException(
                PersistenceFault.Misconfigured,
                $"{PluginSettings.GlobalQueriesPath} needs a DynamoClient, or a client that returns one's DataTypes."));

    /// <summary>Waits for the removal of unused items, which continues in the background if it takes long.</summary>
    /// <remarks>The operation that made them unused has taken effect, so it must not fail or time out here.</remarks>
    public async Task CleanUp(Task removal, EntityKeys keys, Deadline deadline)
    {
        Task logged = LogFailure(removal, "Deleted data still occupies space, which a later deletion frees.", keys);
        await logged.WaitAsync(deadline.Left / 2).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Awaits work on which no result depends, and logs its failure.</summary>
    /// <returns>Whether it succeeded.</returns>
    public async Task<bool> LogFailure(Task work, string failure, EntityKeys? keys = null)
    {
        try
        {
            await work.ConfigureAwait(false);
            return true;
        }
        catch (Exception fault) when (fault is DynamoPersistenceException or DynamoException or ObjectDisposedException)
        {
            Warn((keys is null ? "" : $"Persistence ID '{keys.Id}': ") + $"{failure} {fault.Message}");
            return false;
        }
    }

    public void Warn(string message)
    {
        if (!IsStopped) system.Log.Warning("{0}", message);
    }

    private static Item ToItem(DynamoEntry<RawBytes> entry) => new(entry.Key, entry.Value?.Bytes, entry.Version);

    private static WriteOptions Within(TimeSpan timeout) => new() { Timeout = timeout };

    private static RangeQuery After(RangeQuery query, string? key) => key is null ? query
        : query.Descending ? query with { To = SortedKey.Split(key).SortKey, ExcludeTo = true }
        : query with { From = SortedKey.Split(key).SortKey, ExcludeFrom = true };

    private async Task<ConditionalResult> Replace(
        IDynamoClient client, string key, RawBytes value, string version, TimeSpan timeout)
    {
        try
        {
            return await client.TryReplaceAsync(settings.Bucket, key, value, version, Within(timeout))
                .ConfigureAwait(false);
        }
        catch (DynamoException fault) when (fault.Outcome is TooLarge)
        {
            throw new DynamoPersistenceException(
                PersistenceFault.Misconfigured,
                $"{fault.Message} Set {DynamoPersistence.ConfigPath}.max-value-bytes, which is "
                + $"{settings.MaxValueBytes}, to at most the nodes' dynamo.requests.max-value-bytes.", fault);
        }
    }

    private async Task<T> Retry<T>(Deadline deadline, bool isWrite, Func<IDynamoClient, TimeSpan, Task<T>> request)
    {
        var client = await Connect(deadline).ConfigureAwait(false);
        while (true)
        {
            var timeout = isWrite ? deadline.NextWriteAttempt() : deadline.NextAttempt();
            var sent = Stopwatch.GetTimestamp();
            try
            {
                return await request(client, timeout).ConfigureAwait(false);
            }
            catch (DynamoException fault) when (fault.IsTransient)
            {
                await deadline.BackOff(fault, sent, timeout).ConfigureAwait(false);
            }
        }
    }

    private string? ConnectionError() =>
        (PluginContext.Of(system).ClientFor(settings.Contacts) as DynamoClient)?.ConnectionError;

    // A failed setup is repeated, so that the plugin works as soon as an administrator has created the type.
    private async ValueTask<IDynamoClient> Connect(Deadline deadline)
    {
        Task<IDynamoClient> client;
        lock (_gate)
        {
            if (_client is null or { IsFaulted: true } or { IsCanceled: true })
                _client = Task.Run(() => BucketSetup.Prepare(PluginContext.Of(system), settings));
            client = _client;
        }

        try
        {
            return await (client.IsCompleted ? client : client.WaitAsync(deadline.Remaining())).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is TimeoutException or DynamoException { IsTransient: true })
        {
            throw deadline.Expired(
                $"The bucket type {settings.BucketType} could not be checked or created; creating it needs every "
                + $"member to be up. {(fault as DynamoException)?.Message}");
        }
    }
}
