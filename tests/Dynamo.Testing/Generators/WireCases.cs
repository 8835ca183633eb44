using System.Collections.Immutable;
using Dynamo.Core;
using Dynamo.Core.Admission;
using Dynamo.Core.Composition;
using Dynamo.Core.Consensus;
using Dynamo.Core.Coordination;
using Dynamo.Core.Failure;
using Dynamo.Core.Linking;
using Dynamo.Core.Membership;
using Dynamo.Core.Replication;
using Dynamo.Core.Watching;

namespace Dynamo.Testing;

/// <summary>Random generators for every message, request and outcome in the wire format. Add new cases here.</summary>
internal static class WireCases
{
    public static readonly ImmutableArray<Func<Prng, Message>> Messages =
    [
        r => new ReplicaGet(SmallId(r), Any.Partition(r), AnyKey(r)) { MayBeDigest = r.Chance(0.5) },
        r => new ReplicaGetReply(SmallId(r), (StoreReadStatus)r.Below(4), r.Chance(0.2) ? AnyData.Record(r) : Any.Record(r))
        {
            IsUnfilled = r.Chance(0.3),
        },
        r => new ReplicaDigest(Any.Id(r), Any.Partition(r), Any.Key(r)),
        r => new ReplicaDigestReply(Any.Id(r), (StoreReadStatus)r.Below(4), r.Next()),
        r => new ReplicaPut(
            Any.Id(r), Any.Partition(r), AnyKey(r), r.Chance(0.2) ? AnyData.Record(r) : Any.Record(r), Any.MaybeNode(r), (PutReason)r.Below(4), Fence(r)),
        r => new ReplicaPutReply(Any.Id(r), r.Chance(0.5), (WriteRefusal)r.Below(10), Any.MaybeNode(r)),
        r => new ForwardIncrement(Any.Id(r), r.Next(), Increment(r), TimeSpan.FromTicks(r.Below(1 << 30))),
        r => new IncrementTicket(Any.Id(r), r.Next()),
        r => new DotRequest(Any.Id(r), Any.Partition(r), AnyKey(r), Any.Vector(r), r.Below(1 << 30))
        {
            Ttl = r.Chance(0.5) ? TimeSpan.FromTicks(r.Below(1 << 30)) : null,
            Bytes = r.Below(1 << 20),
            LastWriteWins = r.Chance(0.5),
            Shows = r.Chance(0.5),
            Update = r.Chance(0.3) ? Any.Value(r) : null,
        },
        r => new DotReply(
            Any.Id(r), r.Chance(0.5) ? new VersionName(new DotRange(new ReplicaId(new NodeId("n1"), 7), 1 + (ulong)r.Below(9), 10 + (ulong)r.Below(9)), Any.Vector(r), r.Below(1 << 30), r.Below(1 << 30)) : null,
            Any.Record(r), (WriteRefusal)r.Below(10), Any.Text(r)),
        r => new ForwardReply(Any.Id(r), Outcomes[r.Below(Outcomes.Length)](r)),
        r => new Ping(r.Next()),
        r => new Pong(r.Next()),
        r => new GossipDigest(Any.Text(r), r.Next()),
        r => new GossipState(Any.Text(r), Properties(r), r.Chance(0.5)),
        r => new PropertyDigests(Any.Text(r), Any.Many(r, 9, static x => x.Next()), r.Chance(0.5)),
        r => new PropertySync(Any.Id(r), Any.Key(r).Bucket, Properties(r)),
        r => new PropertySyncReply(Any.Id(r), Properties(r)),
        r => new DurabilityQuery(Any.Id(r)),
        r => new DurabilityReply(Any.Id(r), Any.Text(r)),
        r => new CatalogInvalidate(Any.Id(r), r.Chance(0.5) ? "" : "orders"),
        r => new CatalogInvalidateReply(Any.Id(r)),
        r => new ClientsActive((byte)r.Below(256)),
        r => new TopGet(Any.Id(r), (byte)r.Below(256)),
        r => new TopGetReply(Any.Id(r), r.Chance(0.5) ? "" : """{"seconds":1}"""),
        r => new EncryptionGet(Any.Id(r)),
        r => new EncryptionGetReply(Any.Id(r), r.Chance(0.5) ? "" : "0123456789abcdef"),
        r => new SummaryGet(Any.Id(r)),
        r => new SummaryGetReply(Any.Id(r), new NodeSummary(
            Any.Text(r), r.Below(1 << 30), r.Below(1 << 30), r.Chance(0.5) ? r.Below(1 << 30) : null, r.Below(1000),
            r.Chance(0.5) ? new Instant(r.Below(1 << 30)) : null,
            Any.Many(r, 4, static x => new TrafficSample(
                TimeSpan.FromTicks(x.Below(1 << 30)), Any.Many(x, 27, static y => (long)y.Below(1000)), [])))),
        .. AnyConsensus.Messages,
        r => new NodeStopping(r.Chance(0.5)),
        r => new NodeStoppingReply(r.Chance(0.5)),
        r => new DiskNotice(r.Chance(0.5)),
        r => new FitnessNotice(r.Chance(0.5), TimeSpan.FromSeconds(r.Below(9_999)), r.Chance(0.5)),
        r => new FallbackSizes(Any.Many(r, 3, static e => new FallbackSize(Any.Node(e), e.Below(1 << 30)))),
        Registers,
        r => new HealingReport(
            Registers(r), r.Chance(0.5), (long)r.Next(), r.Below(1 << 30),
            Any.Many(r, 3, static e => new MemberEvidence(
                Any.Node(e), e.Chance(0.5), TimeSpan.FromSeconds(e.Below(9_999)), new(e.Below(300), e.Chance(0.5)))))
        {
            LargestBytes = r.Below(1 << 30),
        },
        r => new ClockRequest(new Instant(r.Below(1 << 30))),
        r => new ClockReply(new Instant(r.Below(1 << 30)), new Instant(r.Below(1 << 30))),
        r => new ListPage(Any.Id(r), Any.Many(r, 5, Any.Partition), MaybeBucket(r), MaybeKey(r)),
        r => new ListPageReply(
            SmallId(r), Any.Many(r, 5, Any.Key), Any.Many(r, 5, Any.Partition), MaybeKey(r), r.Chance(0.5))
        {
            IsUnfilled = r.Chance(0.3),
        },
        r => new IndexPage(Any.Id(r), Any.Many(r, 5, Any.Partition), Range(r), Any.Text(r), r.Below(1000)),
        r => new IndexPageReply(
            SmallId(r), Any.Many(r, 5, static x => new IndexRow(Place(x, 9), Any.Partition(x), x.Next(), x.Chance(0.5) ? long.MaxValue : 1 + x.Below(9))),
            r.Chance(0.5) ? Place(r, 9) : null, r.Below(1000), r.Chance(0.5)) { IsUnfilled = r.Chance(0.3) },
        r => new VersionMetadataGet(Any.Id(r),
            Any.Many(r, 5, static x => new PartitionedKey(Any.Partition(x), Any.Key(x)))),
        r => new VersionMetadataReply(Any.Id(r), Any.Many(r, 5, Any.Record), r.Chance(0.5)),
        r => new IndexDoubt(Any.Many(r, 5, static x => new PartitionedKey(Any.Partition(x), Any.Key(x)))),
        r => new ChangesGet(Any.Key(r).Bucket, new LogPosition(r.Next(), r.Next()), r.Chance(0.5)),
        r => new ChangesGetReply(
            Any.Key(r).Bucket, new LogPosition(r.Next(), r.Next()), new LogPosition(r.Next(), r.Next()),
            Any.Many(r, 5, Name), r.Chance(0.5)),
        r => new LinkOriginNotice(r.Next(), $"a:{r.Below(9999)}", r.Chance(0.5) ? "" : "b:9001", r.Chance(0.5)),
        r => new RemoteStatusGet(Any.Id(r), r.Next(), r.Next(), new Instant(r.Below(1 << 30))),
        r => new RemoteStatusReply(Any.Id(r), r.Next(), Any.Many(r, 5, Any.Node), Any.Many(r, 16, static x => (ushort)x.Below(5)), Any.Many(r, 3, Any.Node))
        {
            IsSettled = r.Chance(0.5), Partitions = r.Below(64), Properties = r.Chance(0.3) ? Properties(r) : null, ContextKeys = Any.Bytes(r, r.Below(40)),
            RequestedAt = new Instant(r.Below(1 << 30)), RespondedAt = new Instant(r.Below(1 << 30)),
        },
        r => new LinkKeys(Any.Many(r, 5, static x => new PartitionedKey(Any.Partition(x), Any.Key(x)))),
        r => new ForwardMerge(Any.Id(r), AnyKey(r), r.Chance(0.2) ? AnyData.Record(r) : Any.Record(r), Fence(r)),
        r => new TreeGet(Any.Id(r), Any.Partition(r), r.Below(17), r.Below(MerkleTree.Levels), Any.Many(r, 20, Place)),
        r => new TreeGetReply(SmallId(r), (TreeStatus)r.Below(4), Any.Many(r, 40, static x => x.Next())) { IsUnfilled = r.Chance(0.3) },
        r => new LeafGet(
            Any.Id(r), Any.Partition(r), r.Below(17), Any.Many(r, 20, Place), MaybeKey(r), r.Below(ReplicaTrees.MaxPage + 1)),
        r => new LeafGetReply(
            Any.Id(r), (TreeStatus)r.Below(4), Any.Many(r, 9, static x => new LeafEntry(Any.Key(x), x.Next())), r.Chance(0.5)),
        r => new CopyGet(
            Any.Id(r), Any.Partition(r), r.Below(17), Any.Many(r, 20, Place), MaybeKey(r), r.Below(CopyGet.MaxRows)),
        r => new CopyGetReply(
            Any.Id(r), Any.Many(r, 4, static x => new CopiedRow(Any.Key(x), Any.Record(x))), MaybeKey(r), r.Next()),
        r => new TreeDoubt(Any.Partition(r)),
        r => new ReapRequest(Any.Id(r), (ReapStage)r.Below(8), Any.Partition(r),
            Any.Many(r, 4, static x => new ReapItem(
            Any.Key(x), x.Below(17), x.Next(), Any.Vector(x), Any.Vector(x, 3)))),
        r => new ReapReply(Any.Id(r), r.Next(), r.Below(1 << 30), Any.Many(r, 5, static x => x.Below(1000))),
        r => new ReapRemove(Any.Id(r), Any.Partition(r), Any.Many(r, 4, static x => new ReapItem(
            Any.Key(x), x.Below(17), x.Next(), Any.Vector(x), Any.Vector(x, 3))), r.Next(), r.Next()),
        r => new ReapedNotice(Any.Partition(r), r.Next()),
        r => new ReapedRequest(Any.Id(r), Any.Partition(r)),
        r => new ReapedReply(Any.Id(r), r.Next()),
        r => new FenceNotice(Fence(r)),
        r => new MembershipDigest(Any.Text(r), r.Next()),
        r => new MembershipState(
            AnyHistory(r), Any.Many(r, 4, static x => new PublishedStatus(
                Any.Node(x), x.Next(), x.Next(), x.Next(), x.Next(), x.Next(), x.Next(), new NValSet((uint)x.Below(1 << 16)))), r.Chance(0.5),
            r.Chance(0.5) ? RingOwners.Of(AnyHistory(r).Fold().Current) : null),
        r => new LeaseRequest(Any.Id(r), Any.Partition(r), r.Next()),
        r => new LeaseReply(Any.Id(r), Any.Partition(r), r.Next(), r.Chance(0.5)),
    ];

    public static readonly ImmutableArray<Func<Prng, ClientRequest>> Requests =
    [
        r => new GetRequest(AnyKey(r), Any.GetOptions(r) with { Reserves = (Reservation)r.Below(4) }),
        r => Put(r) with
        {
            Options = Any.PutOptions(r) with { Reserved = Reserved(r), ExpiresAt = r.Below(2) * r.Below(1 << 30) },
        },
        r => new DeleteRequest(Any.Key(r), Any.Bytes(r, r.Below(40)), Any.PutOptions(r), Any.GetOptions(r)),
        r => new ListRequest(MaybeBucket(r), Any.MaybeSpan(r)),
        r => new ConsistentWriteRequest(
            Any.Key(r), r.Chance(0.2) ? null : Any.Value(r), (WriteCondition)r.Below(4), Any.PutOptions(r))
        {
            Context = Any.Bytes(r, r.Below(40)),
            Capture = r.Chance(0.3) ? AnyLog.Capture(r) : null,
        },
        Increment,
        .. AnyTransaction.Requests,
        .. AnyLog.Requests,
        r => new OwnerReadRequest(Any.Key(r), r.Next(), r.Below(int.MaxValue), Any.GetOptions(r)),
        r => new WatchRequest(Any.Key(r).Bucket, Any.Bytes(r, r.Below(9)), Any.Text(r), TimeSpan.FromTicks(r.Below(1 << 30))),
        r => new BucketAdminRequest((AdminAction)r.Below(4), Any.Key(r).Bucket, Any.Properties(r))
        {
            Expected = Any.Properties(r),
            Signature = Any.Bytes(r, r.Below(2) * BucketAdminRequest.SignatureBytes),
        },
        r => new ReadListing(r.Next(), (ListingStep)r.Below(3), MaybeBucket(r)),
        r => new FindRequest(Range(r), 1 + r.Below(FindRequest.MaxPageSize)) { Pattern = Any.Text(r), Timeout = Any.MaybeSpan(r) },
    ];

    public static readonly ImmutableArray<Func<Prng, Outcome>> Outcomes =
    [
        r => new Found(Any.Siblings(r), Any.Bytes(r, r.Below(40)))
        {
            IsWithoutOwners = r.Chance(0.3),
            Reserved = Reserved(r),
        },
        r => new NotFound(Any.Bytes(r, r.Below(40)), r.Chance(0.5) ? null : (long)r.Next())
        {
            IsWithoutOwners = r.Chance(0.3),
            Reserved = Reserved(r),
        },
        r => new Stored(Any.Bytes(r, r.Below(40)), Any.Siblings(r)) { Version = r.Chance(0.5) ? 0 : (long)(r.Next() >> 1) },
        r => new ConditionFailed(r.Chance(0.5)),
        .. AnyTransaction.Outcomes,
        .. AnyLog.Outcomes,
        r => new WatchPage(Any.Many(r, 5, Name), Any.Text(r), r.Chance(0.5)),
        r => new CurrentProperties(Any.Properties(r)),
        r => new Listing(MaybeBucket(r), Any.Many(r, 5, Name), r.Chance(0.5)),
        r => new Matches(Any.Many(r, 5, static x => Place(x, 9)), r.Chance(0.5)),
        r => new Unavailable((QuorumKind)r.Below(5), r.Below(17), r.Below(17), r.Chance(0.5)),
        r => new TimedOut((QuorumKind)r.Below(5), r.Below(17), r.Below(17), r.Chance(0.5)),
        r => new TooLarge(Any.Text(r)),
        r => new BadContext(Any.Text(r)),
        r => new BadRequest(Any.Text(r)),
        r => new Overloaded(Any.Text(r)),
        r => new NotReady(Any.Text(r)),
        r => new OwnerRead(
            new ReadQuorum(r.Below(17), r.Below(17), r.Below(17), r.Chance(0.5), r.Chance(0.5)), r.Next(),
            r.Below(3) switch
            {
                0 => null,
                1 => new NotFound(Any.Bytes(r, r.Below(40)), r.Chance(0.5) ? null : (long)r.Next()),
                _ => new Found(Any.Siblings(r), Any.Bytes(r, r.Below(40))),
            }),
    ];

    public static byte[] Bytes(Message message)
    {
        var writer = new WireWriter(1);
        WireCodec.Write(writer, message);
        return writer.ToArray();
    }

    public static byte[] Frame(params Message[] messages)
    {
        var writer = new WireWriter(1);
        WireCodec.WriteFrame(writer, new NodeId("node1"), messages);
        return writer.ToArray();
    }

    private static ReservedVersion? Reserved(Prng r)
    {
        if (r.Chance(0.5)) return null;
        var claim = new DotRange(new ReplicaId(new NodeId("node1"), r.Next()), 1 + (ulong)r.Below(9), 9);
        var name = new VersionName(claim, VersionVector.Empty, r.Below(1 << 30), r.Below(1 << 30));
        return new ReservedVersion(name, new Instant(r.Below(1 << 30))).After(TimeSpan.FromTicks(r.Below(1 << 30)));
    }

    private static IndexPlace Place(Prng r, int longest) => new(Any.Bytes(r, r.Below(longest)), Any.Bytes(r, r.Below(longest)));

    private static IndexRange Range(Prng r) => new(Any.Key(r).Bucket, Any.Text(r), Any.Bytes(r, r.Below(9)), Any.Bytes(r, r.Below(9)))
    {
        After = r.Chance(0.5) ? Place(r, 9) : null,
        IsDescending = r.Chance(0.3),
    };

    private static Key AnyKey(Prng r) => r.Chance(0.2) ? AnyData.Key(r) : Any.Key(r);

    private static PutRequest Put(Prng r) =>
        new(Any.Key(r), Any.Bytes(r, r.Below(40)), r.Chance(0.2) ? null : Any.Value(r), Any.PutOptions(r));

    private static MembershipHistory AnyHistory(Prng r)
    {
        var history = AnyMembership.History("a b:2 c:1:west", q: 8);
        for (var i = r.Below(3); i > 0; i--) history = AnyMembership.Then(history, $"join n{i}:{1 + r.Below(3)}");
        return history;
    }

    private static Fence Fence(Prng r) => r.Chance(0.2) ? default : new Fence(r.Next(), r.Below(1 << 30));

    private static int Place(Prng r) => r.Below(MerkleTree.Leaves);

    private static string? MaybeBucket(Prng r) => r.Chance(0.3) ? null : Any.Key(r).Bucket;

    private static IncrementRequest Increment(Prng r) => r.Chance(0.8)
        ? new IncrementRequest(Any.Key(r), (long)r.Next(), Any.PutOptions(r))
        : new IncrementRequest(AnyData.Key(r), 0, Any.PutOptions(r)) { Update = AnyData.Update(r).ToValue() };

    private static ReadOnlyMemory<byte> Name(Prng r) => Any.Bytes(r, r.Below(9));

    private static Key? MaybeKey(Prng r) => r.Chance(0.3) ? null : Any.Key(r);

    // Leaves the top bit free, because some messages encode a flag with the ID.
    private static RequestId SmallId(Prng random) => new(random.Next() >> random.Below(64) >> 1);

    private static ImmutableSortedDictionary<string, PropertyEntry> Properties(Prng r)
    {
        var properties = ImmutableSortedDictionary.Create<string, PropertyEntry>(StringComparer.Ordinal);
        for (var i = r.Below(4); i > 0; i--)
        {
            var entry = new PropertyEntry(r.Next(), Any.Node(r), r.Chance(0.3) ? null : Any.Properties(r));
            if (entry.Properties is { NVal: <= ConsistentType.MaxNVal } set && r.Chance(0.3))
                entry = entry with { Properties = set with { Consistent = true } };
            if (entry.Properties is not null && r.Chance(0.3)) entry = entry with { Overrides = (PropertyOverrides)r.Below((int)PropertyOverrides.All + 1) };
            properties = properties.SetItem(Any.Key(r).Bucket, entry);
        }

        return properties;
    }

    private static HealingGossip Registers(Prng random) => new(
        Any.Id(random),
        new OutSet(
            new RegisterStamp(random.Below(1 << 30), random.Next()),
            Any.Many(random, 3, static r => new OutMember(Any.Node(r), r.Chance(0.5))), Any.Many(random, 2, Any.Node)),
        new HealingPause(new RegisterStamp(random.Below(1 << 30), random.Next()), new Instant(random.Below(1 << 30))));
}
