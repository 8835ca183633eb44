using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Core.Admission;
using Dynamo.Core.AntiEntropy;
using Dynamo.Core.Consensus;
using Dynamo.Core.Coordination;
using Dynamo.Core.Failure;
using Dynamo.Core.Linking;
using Dynamo.Core.Membership;
using Dynamo.Core.Replication;
using Dynamo.Core.Restoring;
using Dynamo.Core.Watching;
using static Dynamo.Core.Contracts.MessageTraits;
using To = Dynamo.Core.Contracts.Destination;

namespace Dynamo.Core.Composition;

/// <summary>The tag and routing of every message, for the codec, the router, links and metrics.</summary>
internal static class MessageTable
{
    /// <summary>The tag of messages that never leave their node and have no encoding.</summary>
    public const byte NodeLocal = 0;

    // The columns are the tag, which is the first byte on the wire, the reader, and those of MessageDescriptor.
    // A new message takes the next free tag after its topic's last one.
    // Tags are never reused: 5, 6, 187 and 188 are taken.
    private static readonly Row[] Rows =
    [
        // Requests, failure detection and gossip.
        Wire(1, ReplicaGet.Read, static m => new(To.Replica, PurposeOf(m.Id), m.Partition)),
        Wire(2, ReplicaGetReply.Read, static m => new(GetterOf(m.Id), PurposeOf(m.Id))),
        Wire(3, ReplicaPut.Read, static m => new(To.Replica, PurposeOf(m.Reason), m.Partition)),
        Wire(4, ReplicaPutReply.Read, static m => new(PutterOf(m.Id), PurposeOf(m.Id))),
        Wire(7, ForwardReply.Read, static m => new(GetterOf(m.Id), Request | CrossesLinks)),
        Wire(8, Ping.Read, To.FailureDetector),
        Wire(9, Pong.Read, To.FailureDetector),
        Wire(10, GossipDigest.Read, To.Gossip),
        Wire(11, GossipState.Read, To.Gossip),
        Wire(12, ListPage.Read, To.Lister, Request),
        Wire(13, ListPageReply.Read, To.Coordinator, Request),
        Wire(14, ForwardIncrement.Read, To.Coordinator, Request),
        Wire(15, IncrementTicket.Read, To.Coordinator, Request),

        // Anti-entropy, reaping, dot leases and membership.
        Wire(20, TreeGet.Read, static m => m.Nodes.IsDefaultOrEmpty && SurveyId.Is(m.Id)
            ? new(To.Sync)
            : new(To.Replica, CrossesLinks, m.Partition)),
        Wire(21, TreeGetReply.Read, static m =>
            SurveyId.Is(m.Id) ? new(To.Coordinator) : new(To.Sync, CrossesLinks)),
        Wire(22, LeafGet.Read, static m => new(To.Replica, CrossesLinks, m.Partition)),
        Wire(23, LeafGetReply.Read, To.Sync, CrossesLinks),
        Wire(24, TreeDoubt.Read, static m => new(To.Replica, None, m.Partition)),
        Wire(25, ReapRequest.Read, static m => m.Stage switch
        {
            ReapStage.Idle => new(To.Coordinator, CrossesLinks),
            ReapStage.IdleSync => new(To.Sync, CrossesLinks),
            ReapStage.Fence => new(To.Gate, CrossesLinks),
            _ => new(To.Replica, CrossesLinks, m.Partition),
        }),
        Wire(26, ReapReply.Read, To.Reaper, CrossesLinks),
        Wire(27, FenceNotice.Read, To.Gate, CrossesLinks),
        Wire(28, LeaseRequest.Read, static m => new(To.Replica, None, m.Partition)),
        Wire(29, LeaseReply.Read, static m => new(To.Replica, None, m.Partition)),
        Wire(30, MembershipDigest.Read, To.Membership),
        Wire(31, MembershipState.Read, To.Membership),
        Wire(36, ReapRemove.Read, static m => new(To.Replica, CrossesLinks, m.Partition)),
        Wire(37, ReapedNotice.Read, static m => new(To.Replica, CrossesLinks, m.Partition)),
        Wire(38, ReapedRequest.Read, static m => new(To.Replica, None, m.Partition)),
        Wire(39, ReapedReply.Read, To.Sync),

        // Digest reads, dots, bucket properties and clocks.
        Wire(40, ReplicaDigest.Read, static m => new(To.Replica, Request, m.Partition)),
        Wire(41, ReplicaDigestReply.Read, To.Coordinator, Request),
        Wire(42, DotRequest.Read, static m => new(To.Replica, Request, m.Partition)),
        Wire(43, DotReply.Read, To.Coordinator, Request),
        Wire(44, PropertyDigests.Read, To.Gossip),
        Wire(45, ClockRequest.Read, To.Clocks),
        Wire(46, ClockReply.Read, To.Clocks),

        // Secondary indexes and cross-cluster replication.
        Wire(47, IndexPage.Read, To.Lister, Request),
        Wire(48, IndexPageReply.Read, To.Coordinator, Request),
        Wire(49, VersionMetadataGet.Read, static m => new(To.Lister, PurposeOf(m.Id) | CrossesLinks)),
        Wire(50, VersionMetadataReply.Read, static m => new(GetterOf(m.Id), PurposeOf(m.Id) | CrossesLinks)),
        Wire(51, IndexDoubt.Read, To.Lister),
        Wire(52, RemoteStatusGet.Read, To.Sync, CrossesLinks),
        Wire(53, RemoteStatusReply.Read, To.Sync, CrossesLinks),
        Wire(54, LinkKeys.Read, To.Sync, CrossesLinks),
        Wire(55, ForwardMerge.Read, To.Coordinator, CrossesLinks),

        // Polls, and the catalog of the DynamoDB API.
        Wire(70, TermsGet.Read, To.Consensus, Request),
        Wire(71, TermsReply.Read, To.Consensus, Request),
        Wire(72, OccupancyGet.Read, To.Consensus, Request),
        Wire(73, OccupancyReply.Read, To.Consensus, Request),
        Wire(74, VectorsGet.Read, To.Consensus, Request),
        Wire(75, VectorsReply.Read, To.Consensus, Request),
        Wire(80, CatalogInvalidate.Read, To.Telemetry),
        Wire(81, CatalogInvalidateReply.Read, To.Telemetry),
        Wire(82, ClientsActive.Read, To.Telemetry),

        // Consistent buckets.
        Wire(100, ConsistentCall.Read, static m => new(To.Consensus, Request)
        {
            Level = m.Operation is { Era.IsNone: false } or { Kind: OperationKind.NextEra } ? Eras.Level
                : m.Operation is { ExpiresAt: not 0 } ? Expiry.ExactLevel
                : FormatLevel.Floor,
        }),
        Wire(101, ConsistentReply.Read, static m => new(To.Coordinator, Request)
        {
            Level = m.Status == CallStatus.EraEnded ? Eras.Level
                : m.Absence == AbsenceStamp.None ? FormatLevel.Floor
                : AbsenceStamp.Level,
        }),
        Wire(102, PaxosPrepare.Read, To.Consensus, Request | VoterWrite),
        Wire(103, PaxosAccept.Read, To.Consensus, Request | VoterWrite),
        Wire(104, PaxosRead.Read, To.Consensus, Request | VoterRead),
        Wire(105, PaxosReply.Read, To.Consensus, Request),
        Wire(106, TombstoneCheck.Read, static m => new(To.Consensus) { Level = RowAge.LevelIf(!m.Number.IsNone) }),
        Wire(107, TombstoneCheckReply.Read, To.Consensus),
        Wire(108, TombstoneRemove.Read, static m => new(To.Consensus) { Level = RowAge.LevelIf(!m.Number.IsNone) }),
        Wire(109, GroupStatus.Read, To.Consensus),
        Wire(110, ConfigurationVote.Read, To.Consensus),
        Wire(111, ConfigurationVoteReply.Read, To.Consensus),
        Wire(112, RowsGet.Read, To.Consensus),
        Wire(113, RowsReply.Read, To.Consensus),
        Wire(114, VoterProbe.Read, To.Consensus),
        Wire(115, VoterProbeReply.Read, To.Consensus),
        Wire(116, GroupSurvey.Read, To.Consensus),
        Wire(117, GroupSurveyReply.Read, static m => new(SurveyId.Is(m.Id) ? To.Coordinator : To.Consensus)
        {
            Level = RowAge.LevelIf(!m.Reports.IsDefault && m.Reports.Any(static report => report.Age != default)),
        }),
        Wire(118, BallotRequest.Read, To.Consensus, Request | VoterWrite),
        Wire(119, TransactionHeartbeat.Read, To.Consensus, Request),
        Wire(120, DurabilityQuery.Read, To.Membership),
        Wire(121, DurabilityReply.Read, To.Membership),

        // Watches and the cluster overview.
        Wire(130, ChangesGet.Read, To.Watch, Request),
        Wire(131, ChangesGetReply.Read, To.Watch, Request),
        Wire(150, SummaryGet.Read, To.Telemetry),
        Wire(151, SummaryGetReply.Read, To.Telemetry),
        Wire(152, TopGet.Read, To.Telemetry),
        Wire(153, TopGetReply.Read, To.Telemetry),

        // Epochs, rollbacks, catch-up, version ages and the numbers of removals.
        Wire(165, EpochRaise.Read, To.Consensus),
        Wire(180, MarkReport.Read, To.Consensus),
        Wire(181, MarkReply.Read, To.Consensus),
        Wire(182, StoreMark.Read, static _ => new(To.Membership) { Level = StoreMark.Level }),
        Wire(183, StoreMarkReply.Read, static _ => new(To.Membership) { Level = StoreMark.Level }),
        Wire(185, PageGet.Read, To.Consensus),
        Wire(186, PageMatch.Read, To.Consensus),
        Wire(189, JournalGet.Read, To.Consensus),
        Wire(190, JournalReply.Read, To.Consensus),
        Wire(191, JournalNotice.Read, To.Consensus),
        Wire(192, AcceptsGet.Read, To.Consensus),
        Wire(193, AcceptsReply.Read, To.Consensus),
        Wire(195, VersionAgeGet.Read, To.Consensus, Request),
        Wire(196, VersionAgeReply.Read, To.Coordinator, Request),
        Wire(197, TombstoneCheckRefusal.Read, static _ => new(To.Consensus) { Level = RowAge.Level }),

        // Batches of votes.
        Wire(198, VoteRequests.Read, static _ => new(To.Consensus, Request | VoterWrite) { Level = VoteBatcher.Level }),
        Wire(199, VoteReplies.Read, static _ => new(To.Consensus, Request) { Level = VoteBatcher.Level }),

        // Bucket properties, drains, disks and healing.
        Wire(200, PropertySync.Read, To.Gossip),
        Wire(201, PropertySyncReply.Read, To.Gossip),
        Wire(210, NodeStopping.Read, To.Coordinator),
        Wire(211, NodeStoppingReply.Read, To.Coordinator),
        Wire(212, DiskNotice.Read, To.Coordinator),
        Wire(213, HealingGossip.Read, To.Membership),
        Wire(214, HealingReport.Read, To.Membership),
        Wire(215, FitnessNotice.Read, To.Membership),
        Wire(216, FallbackSizes.Read, To.Membership),

        // Range reads, copies, bulk writes, change logs and encryption.
        Wire(220, RangeCheck.Read, To.Consensus, Request | VoterRead),
        Wire(221, RangeCheckReply.Read, To.Consensus, Request),
        Wire(222, CollectionTermsGet.Read, static _ => new(To.Consensus, Request) { Level = CollectionSums.Level }),
        Wire(223, CollectionTermsReply.Read, static _ => new(To.Consensus, Request) { Level = CollectionSums.Level }),
        Wire(230, CopyGet.Read, static m => new(To.Replica, None, m.Partition)),
        Wire(231, CopyGetReply.Read, To.Sync),
        Wire(235, BulkVote.Read, To.Consensus),
        Wire(236, EraVote.Read, static _ => new(To.Consensus) { Level = Eras.Level }),
        Wire(240, PublishChanges.Read, To.Coordinator, Request),
        Wire(241, ClearChanges.Read, To.Consensus, Request),
        Wire(242, ClearChangesReply.Read, To.Coordinator, Request),
        Wire(243, AcceptClears.Read, To.Consensus, Request),
        Wire(244, AcceptClearsReply.Read, To.Consensus, Request),
        Wire(245, ShardRead.Read, To.Coordinator),
        Wire(251, EncryptionGet.Read, To.Telemetry),
        Wire(252, EncryptionGetReply.Read, To.Telemetry),

        // Copies of a linked cluster.
        Wire(254, LinkOriginNotice.Read, static _ => new(To.Membership) { Level = LinkOrigin.Level }),

        // Messages that never leave their node.
        Local<CoordinateWrite>(static m => new(To.Replica, Request, m.Partition)),
        Local<CoordinateWriteReply>(To.Coordinator, Request),
        Local<FindCandidates>(To.Consensus),
        Local<FindEmptyPartitions>(To.Consensus),
        Local<FindNearest>(To.Consensus),
        Local<OffloadedStep>(To.Consensus),
        Local<EmptyPartitions>(To.Coordinator),
        Local<AcceptLoss>(To.Consensus),
        Local<VoteBatchDue>(To.Consensus),
        Local<AcknowledgeRestore>(To.Sync),
        Local<RestoredRowsIgnored>(To.Sync),
        Local<RowDamaged>(static m => m.IsOrdinary ? new(To.Replica, None, m.Partition) : new(To.Consensus)),
        Local<HeldMessage>(To.Consensus),
        Local<PrefetchCompleted>(To.Consensus),
        Local<RollbackDetected>(To.Membership),
        Local<StaleRowsRemoved>(To.Membership),
        Local<RemoveStaleRows>(static m => new(To.Replica, None, m.Partition)),
        Local<ConsistentRowsImported>(To.Membership),
        Local<VoterRestarted>(To.Coordinator),
        Local<PeerDisconnected>(To.Coordinator),
        Local<BeginDrain>(To.Coordinator),
        Local<RecoverRow>(To.Coordinator),
        Local<VoterLoad>(To.Coordinator),
        Local<RowsChanged>(To.Watch),
        Local<RemoteStatusChanged>(To.Membership),
        Local<CopyPut>(static m => new(To.Replica, None, m.Partition)),
        Local<CopyPutReply>(To.Sync),
        Local<SyncKeys>(To.Sync),
        Local<ReapCandidates>(static m => new(To.Replica, None, m.Partition)),
        Local<ReapCandidatesReply>(To.Reaper),
        Local<GainsHeld>(To.Membership),
        Local<StoreFilled>(To.Membership),
        Local<RequestsEnded>(To.Membership),
        Local<VotesTallied>(To.Membership),
        Local<DropRows>(static m => new(To.Replica, None, m.Partition)),
    ];

    // A type's handle hashes faster than the type.
    private static readonly Dictionary<nint, Row> ByType = Rows.ToDictionary(static row => row.Type.TypeHandle.Value);
    private static readonly ReadField<Message>?[] Readers = IndexReaders();

    /// <summary>Returns a message's protocol level, destination, traits and partition.</summary>
    public static MessageDescriptor Describe(this Message message) => RowOf(message).Describe(message);

    public static bool ServesClient(Message message) => message.Describe().Has(MessageTraits.Request);

    public static byte TagOf(Message message) => RowOf(message).Tag;

    /// <summary>Returns the reader of the fields that follow a tag, or null if no message has the tag.</summary>
    public static ReadField<Message>? ReaderOf(byte tag) => Readers[tag];

    private static Row RowOf(Message message) => ByType.TryGetValue(message.GetType().TypeHandle.Value, out var row)
        ? row
        : throw new UnreachableException($"{message.GetType().Name} has no row in {nameof(MessageTable)}.");

    private static ReadField<Message>?[] IndexReaders()
    {
        var readers = new ReadField<Message>?[byte.MaxValue + 1];
        foreach (var row in Rows) readers[row.Tag] = row.Read;
        return readers;
    }

    private static Row Wire<T>(byte tag, ReadField<T>? read, To destination, MessageTraits traits = None)
        where T : Message => new(typeof(T), tag, read, _ => new(destination, traits));

    // The cast needs no check, because a row is found by the message's exact type.
    private static Row Wire<T>(byte tag, ReadField<T>? read, Func<T, MessageDescriptor> describe)
        where T : Message => new(typeof(T), tag, read, message => describe(Unsafe.As<T>(message)));

    private static Row Local<T>(To destination, MessageTraits traits = None)
        where T : Message => Wire<T>(NodeLocal, null, destination, traits);

    private static Row Local<T>(Func<T, MessageDescriptor> describe)
        where T : Message => Wire(NodeLocal, null, describe);

    // Handoff and anti-entropy send the same messages as a coordinator, and mark their request ids.
    private static To GetterOf(RequestId id) => id.IsSync ? To.Sync : To.Coordinator;

    private static To PutterOf(RequestId id) => id.IsHandoff ? To.Handoff : GetterOf(id);

    private static MessageTraits PurposeOf(RequestId id) => id.IsHandoff || id.IsSync ? None : Request;

    private static MessageTraits PurposeOf(PutReason reason) =>
        reason is PutReason.Write or PutReason.ReadRepair ? Request : None;

    private sealed record Row(Type Type, byte Tag, ReadField<Message>? Read, Func<Message, MessageDescriptor> Describe);
}

/// <summary>The routing of a message, from its row in the <see cref="MessageTable"/>.</summary>
/// <param name="Destination">The state machine that handles the message.</param>
/// <param name="Traits">The rules that apply to the message in transit.</param>
/// <param name="Partition">The partition, if the destination is a replica.</param>
internal readonly record struct MessageDescriptor(
    To Destination, MessageTraits Traits = None, PartitionId Partition = default)
{
    /// <summary>
    /// The lowest protocol level (<see cref="FormatLevel"/>) at which this release sends the message.
    /// </summary>
    public int Level { get; init; } = FormatLevel.Floor;

    public bool Has(MessageTraits trait) => (Traits & trait) != 0;
}
