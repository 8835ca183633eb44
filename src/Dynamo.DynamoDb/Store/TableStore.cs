using System.Collections.Concurrent;
using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>The table layer's access to consistent keys. Failures throw <see cref="ApiException"/>.</summary>
internal sealed class TableStore(INodePort node, TimeProvider time)
{
    /// <summary>The time that one request may take.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private const string Bucket = "sweep", States = "state";
    private const int ParallelWrites = 16, MaxChanges = 24;

    // The limit for all tasks together. Clients queue behind these changes, and more of them would gain little speed.
    private TaskSlots Changes { get; } = new(MaxChanges);

    /// <summary>The one slot for bulk swaps. More would enlarge the batches that clients' votes wait for.</summary>
    public TaskSlots Swaps { get; } = new(1);

    /// <summary>The deletes of index entries that have failed on this node.</summary>
    public Backlog<ConsistentWriteRequest> FailedDeletes { get; } = new(16_384);

    /// <summary>The ranges of index entries at whose start a query has met many stale ones.</summary>
    public Backlog<RangeReadRequest> StaleRanges { get; } = new(256);

    /// <summary>The timestamp of this node's latest write of an item, by table id.</summary>
    public ConcurrentDictionary<string, long> WrittenAt { get; } = [];

    /// <summary>The scans of this node's latest backfills, by table id.</summary>
    public ConcurrentDictionary<string, ConclusiveScan> ConclusiveScans { get; } = [];

    public ReplicaSignals Signals => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    public PageHints Hints { get; } = new();

    /// <summary>The coordinator's eras, from its first rejection of a write for its era.</summary>
    private KnownEras Eras { get; set; } = new();

    public INodePort Node => node;

    public JobLimits Limits { get; set; } = new();

    /// <summary>The node's spare capacity, or null to assume that active clients leave none.</summary>
    public Headroom? Headroom { get; set; }

    public TimeProvider Time => time;

    /// <summary>The decoder of items, which by default reports nothing.</summary>
    public CorruptItems CorruptItems { get; set; } = new(time, static _ => { });

    /// <summary>Whether clients are using the cluster. A port without a mailbox counts as busy.</summary>
    public bool AreClientsActive => node.TableMailbox()?.Clients.IsBusy ?? true;

    public static Key StateKey(string tableId) => Key.OfSorted(TableType.Name, Bucket, States, tableId);

    public static Key ClaimKey(string task, string tableId) =>
        Key.OfSorted(TableType.Name, Bucket, $"{task}-{tableId}", "");

    /// <summary>Returns a key for the sweep's own records.</summary>
    public static Key KeyOf(string partitionKey, string sortKey = "") =>
        Key.OfSorted(TableType.Name, Bucket, partitionKey, sortKey);

    /// <summary>Returns whether a task should be split, given the items that it has met before a position.</summary>
    /// <remarks>Keys are hashed, so the first partitions predict the rest.</remarks>
    public bool IsLarge(long items, ScanCursor next) =>
        items * node.Ring.PartitionCount / (next.Partition.Index + 1) > Limits.SmallTableItems;

    /// <summary>Returns the number of partitions in a part that is at most as large as a small table.</summary>
    /// <inheritdoc cref="IsLarge" path="/remarks"/>
    public int WidthFor(long items, ScanCursor next) => (int)Math.Clamp(
        Limits.SmallTableItems * (next.Partition.Index + 1L) / Math.Max(1, items + (items / 4)),
        1, Math.Max(1, node.Ring.PartitionCount / node.Ring.Nodes.Length));

    /// <summary>Returns the last era for an item's write. Its definition must be looked up afterwards.</summary>
    /// <remarks>A backfill begins a later era only once no cache has a definition without its index.</remarks>
    public long EraOf(Key key) => Eras.Of(node.Ring.PartitionOf(key)).Value;

    /// <summary>Notes a key's era. Only the coordinator may call it.</summary>
    public void Learn(Key key, long era) => Eras.Learn(node.Ring.PartitionOf(key), new Ballot(era));

    /// <summary>Adopts the eras of a rejected write, if it has any.</summary>
    public void Learn(KnownEras? eras)
    {
        if (eras is not null) Eras = eras;
    }

    /// <summary>Reads the records of a partition key whose sort keys have a prefix.</summary>
    public ValueTask<List<KeyedValue>> List(string partitionKey, string prefix = "")
    {
        var range = prefix == "" ? SortRange.All : SortRange.WithPrefix(System.Text.Encoding.UTF8.GetBytes(prefix));
        var request = new RangeReadRequest(KeyOf(partitionKey), range, RangeReadRequest.MaxLimit) { Timeout = Timeout };
        return Pages.Range(node, request, next =>
        {
            node.TableMailbox()?.Clients.OnSweepRequest();
            return next;
        }).ToListAsync();
    }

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
    /// <param name="era">The era after which the write of an item fails, or null.</param>
    public async Task<Stored?> CompareAndSet(
        Key key, ReadOnlyMemory<byte> expected, Value? value, TimeSpan? ttl = null, Capture? capture = null,
        EraLimit? era = null)
    {
        var options = new PutOptions { Timeout = Timeout, Ttl = ttl };
        var request = new ConsistentWriteRequest(key, value, WriteCondition.Unchanged, options)
        {
            Context = expected,
            Capture = capture,
            Era = era,
            MayWriteTables = true,
        };
        var outcome = await Execute(request).ConfigureAwait(false);
        Learn((outcome as ConditionFailed)?.Eras);
        return outcome is Stored or ConditionFailed ? outcome as Stored : throw ApiException.From(outcome);
    }

    /// <summary>Reads a table's state, which is the initial one if none is stored.</summary>
    public async Task<SweepState> ReadState(string tableId) =>
        await Read(StateKey(tableId)).ConfigureAwait(false) is { } found ? SweepState.Of(found) : SweepState.Initial;

    /// <summary>Returns the result of a table's last complete pass, or null if it cannot be read.</summary>
    /// <remarks>It is an estimate in another partition, whose failure must not hide the table's definition.</remarks>
    public async Task<TableStatistics?> TryReadStatistics(TableDefinition table) =>
        (await ApiException.OrNull(ReadState(table.Id)).ConfigureAwait(false))?.Statistics;

    /// <summary>Reads the stored states of all tables, by table id.</summary>
    public async Task<Dictionary<string, SweepState>> ReadStates()
    {
        var states = new Dictionary<string, SweepState>(StringComparer.Ordinal);
        foreach (var (key, found) in await List(States).ConfigureAwait(false))
            states[System.Text.Encoding.UTF8.GetString(key.SortKey)] = SweepState.Of(found);
        return states;
    }

    /// <summary>Stores a table's state and returns it, or null if it has changed since it was read.</summary>
    public async Task<SweepState?> WriteState(string tableId, SweepState state) =>
        await CompareAndSet(StateKey(tableId), state.Context, state.Encode()).ConfigureAwait(false) is { } stored
            ? state with { Context = stored.Context }
            : null;

    /// <summary>Reads a page of a table's items, up to a last partition or to the end.</summary>
    public async Task<ScanPage> Scan(
        string bucket, ScanCursor from, bool abortsUncaptured = false, PartitionId? through = null,
        ImmutableSortedDictionary<int, Ballot>? eras = null)
    {
        var last = through ?? new PartitionId(node.Ring.PartitionCount - 1);
        var request = new ScanRequest(bucket, from, last, Limits.PageSize)
        {
            Timeout = Timeout,
            AbortsUncaptured = abortsUncaptured,
            Eras = eras,
        };
        var outcome = await Execute(request).ConfigureAwait(false);
        return outcome as ScanPage ?? throw ApiException.From(outcome);
    }

    /// <summary>Works like <see cref="ForEach"/>, within a limit that all tasks of this store share.</summary>
    public Task Change<T>(IEnumerable<T> items, Func<T, Task> change, CancellationToken cancel) =>
        ForEach(items, item => Changes.Run(() => change(item), cancel), cancel);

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
    public async Task<Outcome> Execute(ClientRequest request)
    {
        node.TableMailbox()?.Clients.OnSweepRequest();
        var startedAt = Time.GetTimestamp();
        var outcome = await node.Execute(request).ConfigureAwait(false);
        if (request is GetRequest or ConsistentWriteRequest && outcome.IsSuccess)
            Headroom?.OnRequest(Time.GetElapsedTime(startedAt) - TableAdmission.DistanceOf(node));
        return outcome;
    }
}
