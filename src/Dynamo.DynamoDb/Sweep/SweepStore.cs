using System.Collections.Concurrent;

namespace Dynamo.DynamoDb;

/// <summary>The sweep's access to consistent keys. Failures throw <see cref="ApiException"/>.</summary>
internal sealed class SweepStore(INodePort node)
{
    /// <summary>The time that one request may take.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private const string Bucket = "sweep", States = "state";
    private const int PageSize = 256, ParallelWrites = 16;

    public INodePort Node => node;

    /// <summary>The decoder of items, which by default reports nothing.</summary>
    public CorruptItems CorruptItems { get; init; } = new(TimeProvider.System, static _ => { });

    /// <summary>Whether clients are using the cluster. A port without a mailbox counts as busy.</summary>
    public bool AreClientsActive => node.TableMailbox()?.Clients.IsBusy ?? true;

    public static Key StateKey(string tableId) => Key.OfSorted(TableType.Name, Bucket, States, tableId);

    public static Key ClaimKey(string task, string tableId) =>
        Key.OfSorted(TableType.Name, Bucket, $"{task}-{tableId}", "");

    /// <summary>Reads a key with its expiry time. Returns null if it has no value.</summary>
    public async Task<Found?> Read(Key key)
    {
        var request = new GetRequest(key, new GetOptions { Timeout = Timeout, IncludeExpiry = true });
        var outcome = await Execute(request).ConfigureAwait(false);
        return outcome.IsSuccess ? outcome as Found : throw ApiException.From(outcome);
    }

    /// <summary>Writes or deletes a key if it is unchanged. Returns null if it has changed.</summary>
    /// <param name="key">The key.</param>
    /// <param name="expected">The context of the expected version, or empty if the key must have no value.</param>
    /// <param name="value">The new value, or null to delete the key.</param>
    /// <param name="ttl">The value's time to live, or null for none.</param>
    /// <param name="capture">The instruction to record the write in a change log, or null.</param>
    public async Task<Stored?> CompareAndSet(
        Key key, ReadOnlyMemory<byte> expected, Value? value, TimeSpan? ttl = null, Capture? capture = null)
    {
        var options = new PutOptions { Timeout = Timeout, Ttl = ttl };
        var request = new ConsistentWriteRequest(key, value, WriteCondition.Unchanged, options)
        {
            Context = expected,
            Capture = capture,
            MayWriteTables = true,
        };
        var outcome = await Execute(request).ConfigureAwait(false);
        return outcome is Stored or ConditionFailed ? outcome as Stored : throw ApiException.From(outcome);
    }

    /// <summary>Reads a table's state, which is the initial one if none is stored.</summary>
    public async Task<SweepState> ReadState(string tableId) =>
        await Read(StateKey(tableId)).ConfigureAwait(false) is { } found ? SweepState.Of(found) : SweepState.Initial;

    /// <summary>Reads the stored states of all tables, by table id.</summary>
    public async Task<Dictionary<string, SweepState>> ReadStates()
    {
        var request = new RangeReadRequest(StateKey(""), SortRange.All, PageSize) { Timeout = Timeout };
        var states = new Dictionary<string, SweepState>(StringComparer.Ordinal);
        await foreach (var (key, found) in Pages.Range(node, request).ConfigureAwait(false))
            states[System.Text.Encoding.UTF8.GetString(key.SortKey)] = SweepState.Of(found);
        return states;
    }

    /// <summary>Stores a table's state and returns it, or null if it has changed since it was read.</summary>
    public async Task<SweepState?> WriteState(string tableId, SweepState state) =>
        await CompareAndSet(StateKey(tableId), state.Context, state.Encode()).ConfigureAwait(false) is { } stored
            ? state with { Context = stored.Context }
            : null;

    /// <summary>Reads a page of a table's items.</summary>
    public async Task<ScanPage> Scan(string bucket, ScanCursor from, bool abortsUncaptured = false)
    {
        var last = new PartitionId(node.Ring.PartitionCount - 1);
        var request = new ScanRequest(bucket, from, last, PageSize)
        {
            Timeout = Timeout,
            AbortsUncaptured = abortsUncaptured,
        };
        var outcome = await Execute(request).ConfigureAwait(false);
        return outcome as ScanPage ?? throw ApiException.From(outcome);
    }

    /// <summary>Changes each of some items, a limited number at a time.</summary>
    /// <remarks>After a failure it starts no further change, and waits for those in flight.</remarks>
    public static async Task ForEach<T>(IEnumerable<T> items, Func<T, Task> change, CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        var left = new ConcurrentQueue<T>(items);
        var workers = Enumerable.Range(0, Math.Min(ParallelWrites, left.Count)).Select(_ => Work());
        await Task.WhenAll(workers).ConfigureAwait(false);

        async Task Work()
        {
            await TableRuntime.Yield();
            try
            {
                while (left.TryDequeue(out var item))
                {
                    cancel.ThrowIfCancellationRequested();
                    await change(item).ConfigureAwait(false);
                }
            }
            catch
            {
                left.Clear();
                throw;
            }
        }
    }

    /// <summary>Executes a request that does not count as a client's.</summary>
    public Task<Outcome> Execute(ClientRequest request)
    {
        node.TableMailbox()?.Clients.OnSweepRequest();
        return node.Execute(request);
    }
}
