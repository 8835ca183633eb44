using System.Diagnostics;

namespace Dynamo.Core;

/// <summary>The binary form of messages, client requests and outcomes, and of the frames that carry them.</summary>
/// <remarks>
/// One tag byte (<see cref="MessageTag"/>, <see cref="RequestTag"/>, <see cref="OutcomeTag"/>), then the fields in the
/// order of the record's parameters, in the primitives of <see cref="WireWriter"/>:
/// <code>
///   request id, partition, number, count   LEB128         node            text, empty for none
///   flag, enum                             1 byte         key             bucket (text), name (length, bytes)
///   optional x                             flag, then x   record, siblings, value   see RecordCodec
///   time span                              100 ns ticks, zigzag LEB128
/// </code>
/// A key's ring position (16 big-endian bytes after the key) is sent only between nodes, where it saves each replica
/// from hashing the key again. It is never accepted from a client, which could otherwise misplace a key.
/// A flag (<see cref="WireWriter.Number(ulong, bool)"/>) in a request id means <see cref="ReplicaGet.MayBeDigest"/> in
/// a request and <see cref="ReplicaGetReply.IsUnfilled"/> in a response. In the length of a get's context, it means
/// <see cref="Found.IsWithoutOwners"/>. Older releases ignore these flags.
/// A new message needs an entry in <see cref="MessageTable"/> and a case in <c>Write</c> and in <c>Read</c>.
/// A new field needs a <see cref="FormatLevel"/>. Do not change <see cref="Version"/>: nodes reject any other.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static partial class WireCodec
{
    /// <summary>Appends a message.</summary>
    /// <exception cref="ArgumentException">The message is node-local.</exception>
    public static void Write(WireWriter to, Message message)
    {
        var tag = message.Describe().Tag;
        if (tag == MessageTable.NodeLocal)
            throw new ArgumentException($"{message.GetType().Name} is a node-local message.", nameof(message));
        to.Byte((byte)tag);
        if (IsConsensus(tag))
        {
            WriteConsensus(to, message);
            return;
        }

        switch (message)
        {
            case ReplicaGet m:
                Id(to, m.Id, m.MayBeDigest);
                Partition(to, m.Partition);
                KeyWithPosition(to, m.Key);
                break;
            case ReplicaGetReply m:
                Id(to, m.Id, m.IsUnfilled);
                to.Byte((byte)m.Status);
                RecordCodec.Write(to, m.Record);
                break;
            case ReplicaDigest m:
                Id(to, m.Id);
                Partition(to, m.Partition);
                KeyWithPosition(to, m.Key);
                break;
            case ReplicaDigestReply m:
                Id(to, m.Id);
                to.Byte((byte)m.Status);
                to.Fixed64(m.Digest);
                break;
            case ReplicaPut m:
                Id(to, m.Id);
                Partition(to, m.Partition);
                KeyWithPosition(to, m.Key);
                RecordCodec.Write(to, m.Record);
                to.Text(m.IntendedFor.Name);
                to.Byte((byte)m.Reason);
                Fence(to, m.Fence);
                break;
            case ReplicaPutReply m:
                Id(to, m.Id);
                to.Bool(m.Durable);
                to.Byte((byte)m.Refusal);
                to.Text(m.IntendedFor.Name);
                break;
            case ForwardPut m:
                Id(to, m.Id);
                WriteRequest(to, m.Request);
                to.Signed(m.Remaining.Ticks);
                Fence(to, m.Fence);
                break;
            case ForwardAccepted m:
                Id(to, m.Id);
                break;
            case ForwardReply m:
                Id(to, m.Id);
                WriteOutcome(to, m.Outcome);
                break;
            case Ping m:
                to.Number(m.Number);
                break;
            case Pong m:
                to.Number(m.Number);
                break;
            case GossipDigest m:
                to.Text(m.ClusterId);
                to.Fixed64(m.Digest);
                break;
            case PropertyDigests m:
                to.Text(m.ClusterId);
                Hashes(to, m.Digests);
                to.Bool(m.WantsReply);
                break;
            case PropertySync m:
                Id(to, m.Id);
                Bucket(to, m.Bucket);
                Properties(to, m.Entries);
                break;
            case PropertySyncReply m:
                Id(to, m.Id);
                Properties(to, m.Entries);
                break;
            case DurabilityQuery m:
                Id(to, m.Id);
                break;
            case DurabilityReply m:
                Id(to, m.Id);
                to.Text(m.UnsyncedSetting);
                break;
            case EncryptionGet m:
                Id(to, m.Id);
                break;
            case EncryptionGetReply m:
                Id(to, m.Id);
                to.Text(m.KeyId);
                break;
            case CatalogInvalidate m:
                Id(to, m.Id);
                to.Text(m.Table);
                break;
            case CatalogInvalidateReply m:
                Id(to, m.Id);
                break;
            case ClientsActive m:
                to.Byte(m.Seconds);
                break;
            case TopGet m:
                Id(to, m.Id);
                to.Byte(m.Minutes);
                break;
            case TopGetReply m:
                Id(to, m.Id);
                to.Text(m.Report);
                break;
            case SummaryGet m:
                Id(to, m.Id);
                break;
            case SummaryGetReply m:
                Id(to, m.Id);
                Summary(to, m.Summary);
                break;
            case ClockAsk m:
                Time(to, m.At);
                break;
            case ClockIs m:
                Time(to, m.Asked);
                Time(to, m.Shown);
                break;
            case GossipState m:
                to.Text(m.ClusterId);
                Properties(to, m.Properties);
                to.Bool(m.WantsReply);
                break;
            case ListPage m:
                Id(to, m.Id);
                Partitions(to, m.Partitions);
                OptionalBucket(to, m.Bucket);
                OptionalKey(to, m.After);
                break;
            case ListPageReply m:
                Id(to, m.Id, m.IsUnfilled);
                Keys(to, m.Keys);
                Partitions(to, m.Rest);
                OptionalKey(to, m.After);
                to.Bool(m.Failed);
                break;
            case TermsGet or TermsReply or OccupancyGet or OccupancyReply or VectorsGet or VectorsReply:
                WritePoll(to, message);
                break;
            case IndexPage or IndexPageReply or OutlineGet or OutlineGetReply or IndexDoubt:
                WriteIndex(to, message);
                break;
            case RemoteStatusGet or RemoteStatusReply or LinkKeys or ForwardMerge:
                WriteLink(to, message);
                break;
            case ChangesGet m:
                WriteWatch(to, m);
                break;
            case ChangesGetReply m:
                WriteWatch(to, m);
                break;
            case ForwardIncrement m:
                Id(to, m.Id);
                to.Fixed64(m.Ticket);
                WriteRequest(to, m.Request);
                to.Signed(m.Remaining.Ticks);
                break;
            case IncrementTicket m:
                Id(to, m.Id);
                to.Fixed64(m.Ticket);
                break;
            case VersionAsk or VersionReply:
                WriteVersionMessage(to, message);
                break;
            case TreeGet m:
                Id(to, m.Id);
                Partition(to, m.Partition);
                to.Count(m.NVal);
                to.Count(m.Level);
                Indexes(to, m.Nodes);
                break;
            case TreeGetReply m:
                Id(to, m.Id, m.IsUnfilled);
                to.Byte((byte)m.Status);
                Hashes(to, m.Hashes);
                break;
            case LeafGet m:
                Id(to, m.Id, m.AcceptsCursor);
                Partition(to, m.Partition);
                to.Count(m.NVal);
                Indexes(to, m.Leaves);
                OptionalKey(to, m.After);
                to.Count(m.Limit);
                break;
            case LeafGetReply m:
                WriteLeafPage(to, m);
                break;
            case NodeStopping m:
                to.Bool(m.WantsReply);
                break;
            case NodeStoppingReply m:
                to.Bool(m.HasCalls);
                break;
            case HealingGossip m:
                HealingCodec.Write(to, m);
                break;
            case HealingReport m:
                HealingCodec.Write(to, m);
                break;
            case FitnessNotice m:
                HealingCodec.Write(to, m);
                break;
            case FallbackSizes m:
                HealingCodec.Write(to, m);
                break;
            case DiskNotice m:
                to.Bool(m.IsLow);
                break;
            case CopyGet m:
                WriteCopyGet(to, m);
                break;
            case CopyGetReply m:
                WriteCopyPage(to, m);
                break;
            case TreeDoubt m:
                Partition(to, m.Partition);
                break;
            case ReapAsk m:
                Id(to, m.Id);
                to.Byte((byte)m.Stage);
                Partition(to, m.Partition);
                Items(to, m.Items);
                break;
            case ReapReply m:
                Id(to, m.Id);
                to.Fixed64(m.Run);
                to.Number((ulong)m.Number);
                Indexes(to, m.No);
                break;
            case MembershipDigest m:
                to.Text(m.ClusterId);
                to.Fixed64(m.Digest);
                break;
            case MembershipState m:
                Membership(to, m);
                break;
            case LeaseAsk m:
                Id(to, m.Id);
                Partition(to, m.Partition);
                to.Fixed64(m.Generation);
                break;
            case LeaseReply m:
                Id(to, m.Id);
                Partition(to, m.Partition);
                to.Number(m.Highest);
                to.Bool(m.HasLooked);
                break;
            case ReapRemove or ReapedIs or ReapedAsk or ReapedReply:
                RemovalMessage(to, message);
                break;
            case FenceIs m:
                Fence(to, m.Fence);
                break;
            default:
                throw new UnreachableException($"No wire format is defined for {message.GetType().Name}.");
        }
    }

    /// <summary>Reads a message. If the input is invalid, fails the reader and returns null.</summary>
    public static Message? Read(ref WireReader from)
    {
        var tag = from.Byte();
        if (from.Failed) return null;
        Message? message = (MessageTag)tag switch
        {
            MessageTag.ReplicaGet => new ReplicaGet(Id(ref from, out var mayBeDigest), Partition(ref from), KeyWithPosition(ref from))
            {
                MayBeDigest = mayBeDigest,
            },
            MessageTag.ReplicaGetReply => new ReplicaGetReply(
                Id(ref from, out var isUnfilled), Enum(ref from, StoreReadStatus.Failed), RecordCodec.ReadRecord(ref from)) { IsUnfilled = isUnfilled },
            MessageTag.ReplicaDigest => new ReplicaDigest(Id(ref from), Partition(ref from), KeyWithPosition(ref from)),
            MessageTag.ReplicaDigestReply => new ReplicaDigestReply(Id(ref from), Enum(ref from, StoreReadStatus.Failed), from.Fixed64()),
            MessageTag.ReplicaPut => new ReplicaPut(
                Id(ref from), Partition(ref from), KeyWithPosition(ref from), RecordCodec.ReadRecord(ref from), from.Node(),
                Enum(ref from, PutReason.AntiEntropy), Fence(ref from)),
            MessageTag.ReplicaPutReply => new ReplicaPutReply(
                Id(ref from), from.Bool(), Enum(ref from, WriteRefusal.WrongClock), from.Node()),
            MessageTag.ForwardPut => new ForwardPut(
                Id(ref from), ReadPut(ref from), Span(ref from), Fence(ref from)),
            MessageTag.ForwardAccepted => new ForwardAccepted(Id(ref from)),
            MessageTag.ForwardReply => new ForwardReply(Id(ref from), ReadOutcome(ref from)!),
            MessageTag.Ping => new Ping(from.Number()),
            MessageTag.Pong => new Pong(from.Number()),
            MessageTag.GossipDigest => new GossipDigest(from.Text(MaxClusterIdBytes), from.Fixed64()),
            MessageTag.GossipState => new GossipState(
                from.Text(MaxClusterIdBytes), Properties(ref from), from.Bool()),
            MessageTag.PropertyDigests => new PropertyDigests(from.Text(MaxClusterIdBytes), Hashes(ref from), from.Bool()),
            MessageTag.PropertySync => new PropertySync(Id(ref from), from.Bucket()?.Text ?? "", Properties(ref from)),
            MessageTag.PropertySyncReply => new PropertySyncReply(Id(ref from), Properties(ref from)),
            MessageTag.DurabilityQuery => new DurabilityQuery(Id(ref from)),
            MessageTag.DurabilityReply => new DurabilityReply(Id(ref from), from.Text(MaxReasonBytes)),
            MessageTag.CatalogInvalidate =>
                new CatalogInvalidate(Id(ref from), from.Text(CatalogInvalidate.MaxTableBytes)),
            MessageTag.CatalogInvalidateReply => new CatalogInvalidateReply(Id(ref from)),
            MessageTag.ClientsActive => new ClientsActive(from.Byte()),
            MessageTag.TopGet => new TopGet(Id(ref from), from.Byte()),
            MessageTag.TopGetReply => new TopGetReply(Id(ref from), from.Text(TopGetReply.MaxReportBytes)),
            MessageTag.EncryptionGet => new EncryptionGet(Id(ref from)),
            MessageTag.EncryptionGetReply => new EncryptionGetReply(Id(ref from), from.Text(EncryptionGetReply.MaxKeyIdBytes)),
            MessageTag.SummaryGet => new SummaryGet(Id(ref from)),
            MessageTag.SummaryGetReply => new SummaryGetReply(Id(ref from), Summary(ref from)),
            MessageTag.ClockAsk => new ClockAsk(Time(ref from)),
            MessageTag.ClockIs => new ClockIs(Time(ref from), Time(ref from)),
            MessageTag.ListPage => new ListPage(
                Id(ref from), Partitions(ref from), OptionalBucket(ref from), OptionalKey(ref from)),
            MessageTag.ListPageReply => new ListPageReply(
                Id(ref from, out var isUnfilled), Keys(ref from), Partitions(ref from), OptionalKey(ref from), from.Bool()) { IsUnfilled = isUnfilled },
            >= MessageTag.TermsGet and <= MessageTag.VectorsReply => ReadPoll((MessageTag)tag, ref from),
            MessageTag.IndexPage or MessageTag.IndexPageReply or MessageTag.OutlineGet or MessageTag.OutlineGetReply or MessageTag.IndexDoubt =>
                ReadIndex((MessageTag)tag, ref from),
            MessageTag.RemoteStatusGet or MessageTag.RemoteStatusReply or MessageTag.LinkKeys or MessageTag.ForwardMerge => ReadLink((MessageTag)tag, ref from),
            MessageTag.ForwardIncrement => new ForwardIncrement(
                Id(ref from), from.Fixed64(), ReadIncrement(ref from), Span(ref from)),
            MessageTag.ChangesGet => ReadChangesGet(ref from),
            MessageTag.ChangesGetReply => ReadChangesGetReply(ref from),
            MessageTag.IncrementTicket => new IncrementTicket(Id(ref from), from.Fixed64()),
            MessageTag.VersionAsk => ReadVersionAsk(ref from),
            MessageTag.VersionReply => ReadVersionReply(ref from),
            MessageTag.TreeGet => new TreeGet(
                Id(ref from), Partition(ref from), from.Count(ReplicaTrees.LinkedOffset + Core.BucketProperties.MaxNVal),
                from.Count(MerkleTree.Levels - 1), Indexes(ref from)),
            MessageTag.TreeGetReply => new TreeGetReply(
                Id(ref from, out var isUnfilled), Enum(ref from, TreeStatus.Failed), Hashes(ref from)) { IsUnfilled = isUnfilled },
            MessageTag.LeafGet => ReadLeafGet(ref from),
            MessageTag.LeafGetReply => ReadLeafPage(ref from),
            MessageTag.ReapAsk => new ReapAsk(
                Id(ref from), Enum(ref from, ReapStage.Release), Partition(ref from), Items(ref from)),
            MessageTag.ReapReply => new ReapReply(
                Id(ref from), from.Fixed64(), (long)from.Number(), Indexes(ref from)),
            MessageTag.MembershipDigest => new MembershipDigest(from.Text(MaxClusterIdBytes), from.Fixed64()),
            MessageTag.MembershipState => Membership(ref from),
            MessageTag.LeaseAsk => new LeaseAsk(Id(ref from), Partition(ref from), from.Fixed64()),
            MessageTag.LeaseReply => new LeaseReply(Id(ref from), Partition(ref from), from.Number(), from.Bool()),
            MessageTag.ReapRemove or MessageTag.ReapedIs or MessageTag.ReapedAsk or MessageTag.ReapedReply => RemovalMessage((MessageTag)tag, ref from),
            MessageTag.FenceIs => new FenceIs(Fence(ref from)),
            MessageTag.NodeStopping => new NodeStopping(from.Bool()),
            MessageTag.NodeStoppingReply => new NodeStoppingReply(from.Bool()),
            MessageTag.HealingGossip => HealingCodec.ReadGossip(ref from),
            MessageTag.HealingReport => HealingCodec.ReadReport(ref from),
            MessageTag.FitnessNotice => HealingCodec.ReadNotice(ref from),
            MessageTag.FallbackSizes => HealingCodec.ReadSizes(ref from),
            MessageTag.DiskNotice => new DiskNotice(from.Bool()),
            MessageTag.CopyGet => ReadCopyGet(ref from),
            MessageTag.CopyGetReply => ReadCopyPage(ref from),
            MessageTag.TreeDoubt => new TreeDoubt(Partition(ref from)),
            var other when IsConsensus(other) => ReadConsensus(other, ref from),
            _ => null,
        };
        if (message is null) from.Fail($"No message has the tag {tag}.");
        return from.Failed ? null : message;
    }

    private static PutRequest ReadPut(ref WireReader from)
    {
        var request = ReadRequest(ref from);
        if (request is not (PutRequest or null)) from.Fail("A forwarded request is not a put.");
        return (request as PutRequest)!;
    }

    private static IncrementRequest ReadIncrement(ref WireReader from)
    {
        var request = ReadRequest(ref from);
        if (request is not (IncrementRequest or null)) from.Fail("A forwarded request is not an increment.");
        return (request as IncrementRequest)!;
    }

    private static void Id(WireWriter to, RequestId id, bool flag = false) => to.Number(id.Value, flag);

    // A frame is a batch of messages for one peer:
    //
    //   1 byte   format version (2) of this header and of everything in the frame
    //   text     the sending node
    //   count    messages, 0..65536
    //   message* tag and fields
    //
    // A frame is accepted or rejected as a whole.

    /// <summary>The format version that this node writes, and the only one that it reads.</summary>
    public const byte Version = 2;

    /// <summary>The maximum number of messages in a frame.</summary>
    public const int MaxMessages = 65_536;

    // A tag and a number.
    private const int MinMessageBytes = 2;

    /// <summary>Appends a frame: the sender and a batch of messages.</summary>
    /// <param name="to">The destination, whose contents are undefined after an exception.</param>
    /// <param name="from">The sending node.</param>
    /// <param name="messages">At most <see cref="MaxMessages"/>, none of them node-local.</param>
    /// <exception cref="ArgumentException">There are too many messages, or one is node-local.</exception>
    public static void WriteFrame(WireWriter to, NodeId from, IReadOnlyList<Message> messages)
    {
        if (messages.Count > MaxMessages)
            throw new ArgumentException($"A frame holds at most {MaxMessages} messages.", nameof(messages));
        to.Byte(Version);
        to.Text(from.Name);
        to.Count(messages.Count);
        for (var i = 0; i < messages.Count; i++) Write(to, messages[i]);
    }

    /// <summary>Appends a frame of messages that are already encoded.</summary>
    /// <remarks>This lets a sender track the size of a batch without encoding its messages twice.</remarks>
    /// <param name="to">The destination.</param>
    /// <param name="from">The sending node.</param>
    /// <param name="count">The number of messages, at most <see cref="MaxMessages"/>.</param>
    /// <param name="messages">The concatenated output of <see cref="Write(WireWriter, Message)"/>.</param>
    public static void WriteFrame(WireWriter to, NodeId from, int count, ReadOnlySpan<byte> messages)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, MaxMessages);
        to.Byte(Version);
        to.Text(from.Name);
        to.Count(count);
        to.Raw(messages);
    }

    /// <summary>Attempts to decode a frame from the network.</summary>
    /// <param name="bytes">One whole frame. The result does not refer to these bytes.</param>
    /// <param name="from">The sender that the frame claims.</param>
    /// <param name="messages">The messages in order, or an empty list on failure.</param>
    /// <param name="error">The error message, or "" on success.</param>
    public static bool TryReadFrame(
        ReadOnlySpan<byte> bytes, out NodeId from, out List<Message> messages, out string error)
    {
        messages = [];
        var reader = new WireReader(bytes);
        var version = reader.Byte();
        if (!reader.Failed && version != Version)
            reader.Fail($"The frame has format version {version}; this node reads version {Version}.");
        from = reader.Node();
        if (from.IsNone) reader.Fail("The frame names no sender.");
        var count = reader.Count(MaxMessages);
        if (reader.HasRoomFor(count, MinMessageBytes)) messages.Capacity = count;
        for (var i = 0; i < count && !reader.Failed; i++)
            if (Read(ref reader) is { } message) messages.Add(message);
        reader.End();
        error = reader.Error ?? "";
        if (!reader.Failed) return true;
        messages.Clear();
        return false;
    }
}
