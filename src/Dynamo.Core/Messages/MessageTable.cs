using System.Diagnostics;
using static Dynamo.Core.MessageTraits;
using Tag = Dynamo.Core.MessageTag;
using To = Dynamo.Core.MessageRoom;

namespace Dynamo.Core;

/// <summary>The description of every message, which the codec, the router, fencing, links and metrics read.</summary>
internal static class MessageTable
{
    /// <summary>The tag of messages that never leave their node and have no encoding.</summary>
    public const Tag NodeLocal = 0;

    /// <summary>Returns a message's tag, protocol level, destination, traits and partition.</summary>
    public static MessageDescriptor Describe(this Message message) => message switch
    {
        // Gets and puts. They come first because the cases are tested in order.
        ReplicaGet m => new(Tag.ReplicaGet, 0, To.Replica, PurposeOf(m.Id), m.Partition),
        ReplicaGetReply m => new(Tag.ReplicaGetReply, 0, ReaderOf(m.Id), PurposeOf(m.Id)),
        ReplicaPut m => new(Tag.ReplicaPut, 0, To.Replica, Fenced | PurposeOf(m.Reason), m.Partition),
        ReplicaPutReply m => new(Tag.ReplicaPutReply, 0, WriterOf(m.Id), PurposeOf(m.Id)),
        CoordinateWrite m => new(NodeLocal, 0, To.Replica, Request, m.Partition),
        CoordinateWriteReply => new(NodeLocal, 0, To.Coordinator, Request),
        ReplicaDigest m => new(Tag.ReplicaDigest, 0, To.Replica, Request, m.Partition),
        ReplicaDigestReply => new(Tag.ReplicaDigestReply, 0, To.Coordinator, Request),
        VersionAsk m => new(Tag.VersionAsk, 3, To.Replica, Request, m.Partition),
        VersionReply => new(Tag.VersionReply, 3, To.Coordinator, Request),
        ForwardPut => new(Tag.ForwardPut, 0, To.Coordinator, Request | Fenced),
        ForwardAccepted => new(Tag.ForwardAccepted, 0, To.Coordinator, Request),
        ForwardReply m => new(Tag.ForwardReply, 0, ReaderOf(m.Id), Request | CrossesLinks),
        ForwardIncrement => new(Tag.ForwardIncrement, 0, To.Coordinator, Request),
        IncrementTicket => new(Tag.IncrementTicket, 0, To.Coordinator, Request),

        // Consistent buckets.
        ConsistentCall m => new(Tag.ConsistentCall, m.Operation?.Level ?? 6, To.Consensus, Request),
        ConsistentReply => new(Tag.ConsistentReply, 6, To.Coordinator, Request),
        PaxosPrepare => new(Tag.PaxosPrepare, 6, To.Consensus, Request),
        PaxosAccept => new(Tag.PaxosAccept, 6, To.Consensus, Request),
        PaxosRead => new(Tag.PaxosRead, 6, To.Consensus, Request),
        PaxosReply => new(Tag.PaxosReply, 6, To.Consensus, Request),
        PublishChanges { Fresh: not null } => new(Tag.PublishChanges, FreshChanges.Level, To.Coordinator, Request),
        PublishChanges => new(Tag.PublishChanges, LogId.Level, To.Coordinator, Request),
        ClearChanges => new(Tag.ClearChanges, ClearChanges.Level, To.Consensus, Request),
        ClearChangesReply => new(Tag.ClearChangesReply, ClearChanges.Level, To.Coordinator, Request),
        AcceptClears => new(Tag.AcceptClears, ClearChanges.Level, To.Consensus, Request),
        AcceptClearsReply => new(Tag.AcceptClearsReply, ClearChanges.Level, To.Consensus, Request),
        ShardRead => new(Tag.ShardRead, ShardRead.Level, To.Coordinator),
        BallotRequest => new(Tag.BallotRequest, BallotRequest.Level, To.Consensus, Request),
        TransactionHeartbeat => new(Tag.TransactionHeartbeat, TransactionHeartbeat.Level, To.Consensus, Request),
        VersionAgeGet => new(Tag.VersionAgeGet, 7, To.Consensus, Request),
        VersionAgeReply => new(Tag.VersionAgeReply, 7, To.Coordinator, Request),
        BulkVote => new(Tag.BulkVote, BulkWriteRequest.Level, To.Consensus),
        RangeCheck => new(Tag.RangeCheck, 7, To.Consensus, Request),
        RangeCheckReply => new(Tag.RangeCheckReply, 7, To.Consensus, Request),
        TermsGet => new(Tag.TermsGet, TermsGet.Level, To.Consensus, Request),
        TermsReply => new(Tag.TermsReply, TermsGet.Level, To.Consensus, Request),
        OccupancyGet => new(Tag.OccupancyGet, TermsGet.Level, To.Consensus, Request),
        OccupancyReply => new(Tag.OccupancyReply, TermsGet.Level, To.Consensus, Request),
        VectorsGet { Query.Exact: not null } => new(Tag.VectorsGet, ExactSearch.Level, To.Consensus, Request),
        VectorsReply { Work: not null } => new(Tag.VectorsReply, ExactSearch.Level, To.Consensus, Request),
        VectorsGet => new(Tag.VectorsGet, VectorLayout.Level, To.Consensus, Request),
        VectorsReply => new(Tag.VectorsReply, VectorLayout.Level, To.Consensus, Request),
        FindCandidates or FindEmptyPartitions or FindNearest or VectorStep => new(NodeLocal, 0, To.Consensus),
        EmptyPartitions => new(NodeLocal, 0, To.Coordinator),
        TombstoneCheck => new(Tag.TombstoneCheck, 6, To.Consensus),
        TombstoneCheckReply => new(Tag.TombstoneCheckReply, 6, To.Consensus),
        TombstoneRemove => new(Tag.TombstoneRemove, 6, To.Consensus),
        GroupStatus => new(Tag.GroupStatus, 6, To.Consensus),
        ConfigurationVote => new(Tag.ConfigurationVote, 6, To.Consensus),
        ConfigurationVoteReply => new(Tag.ConfigurationVoteReply, 6, To.Consensus),
        RowsGet => new(Tag.RowsGet, 6, To.Consensus),
        RowsReply => new(Tag.RowsReply, 6, To.Consensus),
        PageGet => new(Tag.PageGet, PageGet.Level, To.Consensus),
        PageMatch => new(Tag.PageMatch, PageGet.Level, To.Consensus),
        MissedKeysGet => new(Tag.MissedKeysGet, MissedKeysGet.Level, To.Consensus),
        MissedKeysReply => new(Tag.MissedKeysReply, MissedKeysGet.Level, To.Consensus),
        JournalGet => new(Tag.JournalGet, JournalGet.Level, To.Consensus),
        JournalReply => new(Tag.JournalReply, JournalGet.Level, To.Consensus),
        JournalNotice => new(Tag.JournalNotice, JournalGet.Level, To.Consensus),
        AcceptsGet => new(Tag.AcceptsGet, JournalGet.Level, To.Consensus),
        AcceptsReply => new(Tag.AcceptsReply, JournalGet.Level, To.Consensus),
        VoterProbe => new(Tag.VoterProbe, 6, To.Consensus),
        VoterProbeReply => new(Tag.VoterProbeReply, 6, To.Consensus),
        EpochRaise => new(Tag.EpochRaise, EpochRaise.Level, To.Consensus),
        GroupSurvey => new(Tag.GroupSurvey, 6, To.Consensus),
        GroupSurveyReply m when (m.Id.Value & InFlightSafetySurvey.IdBit) != 0 =>
            new(Tag.GroupSurveyReply, 6, To.Coordinator),
        GroupSurveyReply => new(Tag.GroupSurveyReply, 6, To.Consensus),
        RowDamaged { IsOrdinary: true } m => new(NodeLocal, 0, To.Replica, None, m.Partition),
        AcceptLoss or RowDamaged => new(NodeLocal, 0, To.Consensus),
        MarkReport => new(Tag.MarkReport, MarkReport.Level, To.Consensus),
        MarkReply => new(Tag.MarkReply, MarkReport.Level, To.Consensus),
        HeldMessage or PrefetchCompleted => new(NodeLocal, 0, To.Consensus),
        RollbackDetected or ConsistentRowsImported => new(NodeLocal, 0, To.Membership),
        VoterRestarted or PeerDisconnected or BeginDrain or RecoverRow or VoterLoad => new(NodeLocal, 0, To.Coordinator),
        NodeStopping => new(Tag.NodeStopping, 7, To.Coordinator),
        NodeStoppingReply => new(Tag.NodeStoppingReply, 7, To.Coordinator),
        DiskNotice => new(Tag.DiskNotice, DiskNotice.Level, To.Coordinator),

        // Listings and secondary indexes.
        ListPage => new(Tag.ListPage, 0, To.Lister, Request),
        ListPageReply => new(Tag.ListPageReply, 0, To.Coordinator, Request),
        IndexPage { Range.IsDescending: true } => new(Tag.IndexPage, 6, To.Lister, Request),
        IndexPage => new(Tag.IndexPage, 4, To.Lister, Request),
        IndexPageReply => new(Tag.IndexPageReply, 4, To.Coordinator, Request),
        OutlineGet m => new(Tag.OutlineGet, 4, To.Lister, PurposeOf(m.Id) | CrossesLinks),
        OutlineGetReply m => new(Tag.OutlineGetReply, 4, ReaderOf(m.Id), PurposeOf(m.Id) | CrossesLinks),
        IndexDoubt => new(Tag.IndexDoubt, 4, To.Lister),

        // Watches.
        RowsChanged => new(NodeLocal, 0, To.Watch),
        ChangesGet => new(Tag.ChangesGet, 6, To.Watch, Request),
        ChangesGetReply => new(Tag.ChangesGetReply, 6, To.Watch, Request),

        // Cross-cluster replication.
        ForwardMerge => new(Tag.ForwardMerge, 5, To.Coordinator, Fenced | CrossesLinks),
        LinkKeys => new(Tag.LinkKeys, 5, To.Sync, CrossesLinks),
        RemoteStatusGet => new(Tag.RemoteStatusGet, 5, To.Sync, CrossesLinks),
        RemoteStatusReply => new(Tag.RemoteStatusReply, 5, To.Sync, CrossesLinks),
        RemoteStatusChanged => new(NodeLocal, 0, To.Membership),

        // Anti-entropy and dot leases.
        TreeGet { Nodes.IsDefaultOrEmpty: true } m when (m.Id.Value & InFlightSafetySurvey.IdBit) != 0 =>
            new(Tag.TreeGet, 0, To.Sync),
        TreeGetReply m when (m.Id.Value & InFlightSafetySurvey.IdBit) != 0 => new(Tag.TreeGetReply, 0, To.Coordinator),
        TreeGet m => new(Tag.TreeGet, 0, To.Replica, CrossesLinks, m.Partition),
        TreeGetReply => new(Tag.TreeGetReply, 0, To.Sync, CrossesLinks),
        LeafGet m => new(Tag.LeafGet, 0, To.Replica, CrossesLinks, m.Partition),
        LeafGetReply m => new(Tag.LeafGetReply, m.Cursor is null ? 0 : LeafGetReply.CursorLevel, To.Sync, CrossesLinks),
        TreeDoubt m => new(Tag.TreeDoubt, 0, To.Replica, None, m.Partition),
        CopyGet m => new(Tag.CopyGet, CopyGet.Level, To.Replica, None, m.Partition),
        CopyGetReply => new(Tag.CopyGetReply, CopyGet.Level, To.Sync),
        CopyPut m => new(NodeLocal, 0, To.Replica, None, m.Partition),
        CopyPutReply => new(NodeLocal, 0, To.Sync),
        SyncKeys => new(NodeLocal, 0, To.Sync),
        LeaseAsk m => new(Tag.LeaseAsk, 0, To.Replica, None, m.Partition),
        LeaseReply m => new(Tag.LeaseReply, 0, To.Replica, None, m.Partition),

        // The cluster overview.
        SummaryGet => new(Tag.SummaryGet, SummaryGet.Level, To.Telemetry),
        SummaryGetReply => new(Tag.SummaryGetReply, SummaryGet.Level, To.Telemetry),
        TopGet => new(Tag.TopGet, TopGet.Level, To.Telemetry),
        TopGetReply => new(Tag.TopGetReply, TopGet.Level, To.Telemetry),
        EncryptionGet => new(Tag.EncryptionGet, EncryptionGet.Level, To.Telemetry),
        EncryptionGetReply => new(Tag.EncryptionGetReply, EncryptionGet.Level, To.Telemetry),

        // The DynamoDB API.
        CatalogInvalidate => new(Tag.CatalogInvalidate, CatalogInvalidate.Level, To.Telemetry),
        CatalogInvalidateReply => new(Tag.CatalogInvalidateReply, CatalogInvalidate.Level, To.Telemetry),
        ClientsActive => new(Tag.ClientsActive, CatalogInvalidate.Level, To.Telemetry),

        // Tombstone reaping.
        ReapAsk { Stage: ReapStage.Idle } => new(Tag.ReapAsk, 0, To.Coordinator, CrossesLinks),
        ReapAsk { Stage: ReapStage.IdleSync } => new(Tag.ReapAsk, 0, To.Sync, CrossesLinks),
        ReapAsk { Stage: ReapStage.Fence } => new(Tag.ReapAsk, 0, To.Gate, CrossesLinks),
        ReapAsk m => new(Tag.ReapAsk, 0, To.Replica, CrossesLinks, m.Partition),
        ReapReply => new(Tag.ReapReply, 0, To.Reaper, CrossesLinks),
        ReapRemove m => new(Tag.ReapRemove, 0, To.Replica, CrossesLinks, m.Partition),
        ReapedIs m => new(Tag.ReapedIs, 0, To.Replica, CrossesLinks, m.Partition),
        ReapedAsk m => new(Tag.ReapedAsk, 0, To.Replica, None, m.Partition),
        ReapedReply => new(Tag.ReapedReply, 0, To.Sync),
        FenceIs => new(Tag.FenceIs, 0, To.Gate, CrossesLinks),
        ReapCandidates m => new(NodeLocal, 0, To.Replica, None, m.Partition),
        ReapCandidatesReply => new(NodeLocal, 0, To.Reaper),

        // Failure detection, gossip and membership.
        Ping => new(Tag.Ping, 0, To.FailureDetector),
        Pong => new(Tag.Pong, 0, To.FailureDetector),
        ClockAsk => new(Tag.ClockAsk, 3, To.Clocks),
        ClockIs => new(Tag.ClockIs, 3, To.Clocks),
        GossipDigest => new(Tag.GossipDigest, 0, To.Gossip),
        GossipState => new(Tag.GossipState, 0, To.Gossip),
        PropertyDigests => new(Tag.PropertyDigests, 3, To.Gossip),
        PropertySync => new(Tag.PropertySync, PropertySync.Level, To.Gossip),
        PropertySyncReply => new(Tag.PropertySyncReply, PropertySync.Level, To.Gossip),
        MembershipDigest => new(Tag.MembershipDigest, 0, To.Membership),
        MembershipState => new(Tag.MembershipState, 0, To.Membership),
        DurabilityQuery => new(Tag.DurabilityQuery, 6, To.Membership),
        DurabilityReply => new(Tag.DurabilityReply, 6, To.Membership),
        HealingGossip => new(Tag.HealingGossip, OutSet.Level, To.Membership),
        HealingReport => new(Tag.HealingReport, OutSet.Level, To.Membership),
        FitnessNotice => new(Tag.FitnessNotice, FitnessNotice.Level, To.Membership),
        FallbackSizes => new(Tag.FallbackSizes, FitnessNotice.Level, To.Membership),
        GainsHeld or StoreFilled or RequestsEnded or VotesTallied => new(NodeLocal, 0, To.Membership),
        DropRows m => new(NodeLocal, 0, To.Replica, None, m.Partition),
        _ => throw new UnreachableException($"{message.GetType().Name} has no entry in {nameof(MessageTable)}."),
    };

    // Handoff and anti-entropy send the same messages as a coordinator, and mark their request ids.
    private static To ReaderOf(RequestId id) => id.IsSync ? To.Sync : To.Coordinator;

    private static To WriterOf(RequestId id) => id.IsHandoff ? To.Handoff : ReaderOf(id);

    private static MessageTraits PurposeOf(RequestId id) => id.IsHandoff || id.IsSync ? None : Request;

    private static MessageTraits PurposeOf(PutReason reason) =>
        reason is PutReason.Write or PutReason.ReadRepair ? Request : None;
}

/// <summary>An entry of <see cref="MessageTable"/>.</summary>
/// <param name="Tag">The first byte of the encoding, or <see cref="MessageTable.NodeLocal"/>.</param>
/// <param name="Level">The lowest protocol level (<see cref="FormatLevel"/>) that supports the message.</param>
/// <param name="Destination">The state machine that handles the message.</param>
/// <param name="Traits">The rules that apply to the message in transit.</param>
/// <param name="Partition">The partition, if the destination is a replica.</param>
internal readonly record struct MessageDescriptor(
    Tag Tag, int Level, To Destination, MessageTraits Traits = None, PartitionId Partition = default)
{
    public bool Has(MessageTraits trait) => (Traits & trait) != 0;
}

/// <summary>The rules that apply to a message in transit.</summary>
[Flags]
internal enum MessageTraits : byte
{
    None = 0,

    /// <summary>It serves a client request. The metrics count any other message as background work.</summary>
    Request = 1,

    /// <summary>It is an <see cref="IFencedWrite"/>. An unfenced write could resurrect a deleted value.</summary>
    Fenced = 2,

    /// <summary>It is accepted from a node of the linked cluster.</summary>
    CrossesLinks = 4,
}
