using Dynamo.Core.Admission;

namespace Dynamo.Core;

/// <summary>The timeouts and limits of a node's state machines.</summary>
public sealed record NodeSettings
{
    /// <summary>The default settings.</summary>
    public static readonly NodeSettings Standard = new();

    /// <summary>The timeout of a request that specifies none, 1 ms..1 h; 10 s by default.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The time for which the records of a DynamoDB stream stay, 1 min..35 days; 24 h by default.</summary>
    public TimeSpan StreamRetention { get; init; } = TimeSpan.FromHours(24);

    /// <summary>The number of members from which a table's new global indexes are partitioned.</summary>
    internal int PartitionIndexesFrom { get; init; } = 10;

    /// <summary>The memory for the terms of vector indexes in bytes, or null to leave it to the host.</summary>
    internal long? VectorCacheBytes { get; init; }

    /// <summary>The table layer's decoder of items. Without it, a voter leaves their ranking to the coordinator.</summary>
    internal VectorReader? VectorReader { get; init; }

    /// <summary>The properties of a new cluster's default bucket type; null for the standard ones.</summary>
    internal BucketProperties? InitialBuckets { get; init; }

    /// <summary>The most terms of a vector index that are read from the store at once.</summary>
    internal int VectorPageRows { get; init; } = 2048;

    /// <summary>The most rows of a range or an index that the consensus state machine reads in a step.</summary>
    internal int InlineRows { get; init; } = 16;

    /// <summary>The rows of a partition key that a voter adds to their sum at a time.</summary>
    internal int SumPageRows { get; init; } = 1000;

    /// <summary>The time after which a fallback replaces a slow replica, 1 ms..1 min; 500 ms by default.</summary>
    public TimeSpan ReplicaTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns the replica timeout for a write of the given size: one extra second per megabyte.</summary>
    /// <remarks>Otherwise a large write would time out while in progress, and be sent again as a hint.</remarks>
    internal TimeSpan TimeoutFor(long bytes) => ReplicaTimeout + TimeSpan.FromMicroseconds(bytes);

    /// <summary>The maximum number of requests coordinated at once, 1..1,000,000; 10,000 by default.</summary>
    public int MaxRequestsInFlight { get; init; } = 10_000;

    /// <summary>The lower bound of the adaptive concurrency limit, 1..1,000,000; 64 by default.</summary>
    public int MinRequestsInFlight { get; init; } = 64;

    /// <summary>The 90th-percentile queueing delay that lowers the limit, 1 ms..1 min; 50 ms by default.</summary>
    public TimeSpan QueueTarget { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The number of queued store writes at which replicas reject more, 1..65,536; 8,192 by default.</summary>
    /// <remarks>Background work is rejected at half this number.</remarks>
    public int MaxStoreBacklog { get; init; } = 8_192;

    /// <summary>The queueing delay above which background work slows down, 1 ms..1 min; 20 ms by default.</summary>
    public TimeSpan BackgroundTarget { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>The bytes per second that transfers get under any load; 1 MiB by default.</summary>
    internal long MinTransferRate { get; init; } = 1 << 20;

    /// <summary>The maximum bytes per second of transfers, which overrides the minimum; 256 MiB by default.</summary>
    internal long MaxTransferRate { get; init; } = 256 << 20;

    /// <summary>The source of the settings as last reloaded; null if the node never reloads them.</summary>
    internal Func<NodeSettings>? Reloaded { get; init; }

    /// <summary>Returns whether a test holds a node, given by name, at a named point; null outside tests.</summary>
    internal Func<string, string, bool>? HoldsAt { get; init; }

    /// <summary>Returns the settings from which to read one that a reload can change.</summary>
    internal NodeSettings Latest() => Reloaded?.Invoke() ?? this;

    /// <summary>The largest value, 0..16 MiB; 1 MiB by default.</summary>
    public int MaxValueBytes { get; init; } = 1 << 20;

    /// <summary>The sibling count at which a warning is logged, 1..4096; 25 by default.</summary>
    public int SiblingsWarn { get; init; } = 25;

    /// <summary>The sibling limit for client puts (not merges, hints or repairs), 1..4096; 100 by default.</summary>
    public int SiblingsMax { get; init; } = 100;

    /// <summary>The limit on a record's total value size for client puts, in bytes; 32 MiB by default.</summary>
    public long MaxRecordBytes { get; init; } = 32L << 20;

    /// <summary>Dot counters leased at once, 1..1,000,000; 1,000,000 by default.</summary>
    /// <remarks>Unused counters cost nothing, whereas a renewal makes a whole batch bypass the redo log.</remarks>
    public int LeaseBlock { get; init; } = 1_000_000;

    /// <summary>The maximum number of hints stored for one owner, 0..100,000,000; 1,000,000 by default.</summary>
    public long MaxHintsPerOwner { get; init; } = 1_000_000;

    /// <summary>The maximum bytes in flight for one owner's hints, or for one exchange's repairs.</summary>
    internal const long BackgroundBytes = 4 << 20;

    /// <summary>The maximum hints in flight to one owner (up to about 4 MiB), 1..10,000; 64 by default.</summary>
    public int HandoffWindow { get; init; } = 64;

    /// <summary>The maximum number of hints sent to one owner per second, 1..1,000,000; 2,000 by default.</summary>
    /// <remarks>
    /// Hints are sent in batches of up to 8, or fewer while acknowledgements are slow. The rate is lower
    /// while this node serves clients (<see cref="BackgroundPace"/>).
    /// </remarks>
    public int HandoffPerSecond { get; init; } = 2_000;

    /// <summary>The period of anti-entropy, 1 s..365 days, or 0 for on demand only; 10 min by default.</summary>
    public TimeSpan SyncEvery { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The time allowed for hints before syncing with a returning node, 0..1 h; 30 s by default.</summary>
    public TimeSpan SyncAfterReturn { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The minimum interval between exchanges started by this node, 0..1 min; 20 ms by default.</summary>
    /// <remarks>After an exchange that found no difference, a tenth of this applies.</remarks>
    public TimeSpan SyncPause { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>The maximum keys an exchange repairs at once (up to about 4 MiB), 1..10,000; 32 by default.</summary>
    public int SyncWindow { get; init; } = 32;

    /// <summary>Keys repaired per second (fewer while serving clients), 1..1,000,000; 2,000 by default.</summary>
    public int SyncKeysPerSecond { get; init; } = 2_000;

    /// <summary>Bytes per second sent to a linked cluster, 1,000 or more, or 0 (the default) for no limit.</summary>
    public long LinkBytesPerSecond { get; init; }

    /// <summary>The age at which a Merkle tree is rebuilt from its rows, 1 s..365 days; 7 days by default.</summary>
    public TimeSpan TreeExpiry { get; init; } = TimeSpan.FromDays(7);

    /// <summary>The interval between scans for tombstones, 1 s..1 day, or 0 for never; 10 s by default.</summary>
    public TimeSpan ReapEvery { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The minimum age of a tombstone before it is reaped, 0..365 days; 1 min by default.</summary>
    /// <remarks>The delay saves work, and is not needed for safety.</remarks>
    public TimeSpan ReapAfter { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Keys reaped at a time (fewer while serving clients), 1..10,000; 10,000 by default.</summary>
    public int ReapBatch { get; init; } = 10_000;

    /// <summary>The minimum interval between advances of a node's fence, 10 ms..1 min; 1 s by default.</summary>
    public TimeSpan FenceEvery { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The number of ranges above which a key's vector clock is pruned, 1..10,000; 10 by default.</summary>
    public int PruneAbove { get; init; } = 10;

    /// <summary>Whether puts truncate vector clocks to <see cref="PruneAbove"/> ranges, as in the paper.</summary>
    /// <remarks>False except in the simulator, because truncation can resurrect replaced or deleted versions.</remarks>
    public bool TruncateAsPaper { get; init; }

    /// <summary>The interval between heartbeats and between direct probes, 10 ms..1 min; 500 ms by default.</summary>
    public TimeSpan PingEvery { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Consecutive missed heartbeats or probes that make a peer unreachable, 1..100; 5 by default.</summary>
    public int SuspectAfter { get; init; } = 5;

    /// <summary>The interval between gossip rounds, 10 ms..1 h; 1 s by default [section 4.8.1].</summary>
    public TimeSpan GossipEvery { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The maximum tolerated difference between two nodes' clocks, 0..1 h; 1 min by default.</summary>
    /// <remarks>
    /// An expired value is kept for this long, because another node may still return it. A node rejects requests if its
    /// clock differs from the majority by more than this and by more than a second.
    /// </remarks>
    public TimeSpan MaxClockSkew { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The total size of the change logs of watched buckets, 1 KiB..1 GiB; 16 MiB by default.</summary>
    /// <remarks>An entry counts as its key plus 48 bytes.</remarks>
    public long WatchLogBytes { get; init; } = 16 << 20;

    /// <summary>The maximum number of watchers that a node serves at once, 1..1,000,000; 10,000 by default.</summary>
    public int MaxWatchers { get; init; } = 10_000;

    /// <summary>The highest supported protocol level. Tests lower it by one to emulate the previous release.</summary>
    public int FormatLevel { get; init; } = Core.Contracts.FormatLevel.Newest;

    /// <summary>Whether the node finalizes an upgrade as soon as every member supports the new level.</summary>
    internal bool FinalizesUpgrades { get; init; }

    /// <summary>
    /// The members that a node below <see cref="Core.Contracts.FormatLevel.Floor"/> does not wait for.
    /// </summary>
    internal IReadOnlyList<NodeId> StoppedMembers { get; init; } = [];

    /// <summary>The unfit time after which a member's votes move to fallbacks, or zero for never.</summary>
    internal TimeSpan HealAfter { get; init; } = TimeSpan.FromMinutes(30);

    /// <summary>The setting because of which the node's store does not sync to disk, or null if it does.</summary>
    /// <remarks>Such a node cannot vote on consistent keys. It is null in embedded and simulated clusters.</remarks>
    internal string? UnsyncedSetting { get; init; }

    /// <summary>The nodes in <c>dynamo.node.contacts</c>, or null in a runtime without that setting.</summary>
    internal IReadOnlyList<NodeId>? Contacts { get; init; }

    /// <summary>The address at which other nodes reach this one, or null in a runtime without addresses.</summary>
    internal string? Address { get; init; }

    /// <summary>Whether the only initial member rejects its first join unless it has <see cref="Contacts"/>.</summary>
    internal bool RequiresContacts { get; init; } = true;

    /// <summary>Keys in one page of a listing, 1..100,000; 1,000 by default.</summary>
    public int ListPageKeys { get; init; } = 1_000;
}
