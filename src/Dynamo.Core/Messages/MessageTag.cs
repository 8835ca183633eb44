namespace Dynamo.Core;

/// <summary>The byte that identifies a message type on the wire.</summary>
/// <remarks>
/// A new message takes the next free number, and numbers are never reused. A test checks that each member has the
/// same name as its record type. Node-local messages have no tag.
/// </remarks>
internal enum MessageTag : byte
{
    ReplicaGet = 1,
    ReplicaGetReply = 2,
    ReplicaPut = 3,
    ReplicaPutReply = 4,
    ForwardPut = 5,
    ForwardAccepted = 6,
    ForwardReply = 7,
    Ping = 8,
    Pong = 9,
    GossipDigest = 10,
    GossipState = 11,
    ListPage = 12,
    ListPageReply = 13,
    ForwardIncrement = 14,
    IncrementTicket = 15,
    TreeGet = 20,
    TreeGetReply = 21,
    LeafGet = 22,
    LeafGetReply = 23,
    TreeDoubt = 24,
    ReapAsk = 25,
    ReapReply = 26,
    FenceIs = 27,
    LeaseAsk = 28,
    LeaseReply = 29,
    MembershipDigest = 30,
    MembershipState = 31,
    ReapRemove = 36,
    ReapedIs = 37,
    ReapedAsk = 38,
    ReapedReply = 39,
    ReplicaDigest = 40,
    ReplicaDigestReply = 41,
    VersionAsk = 42,
    VersionReply = 43,
    PropertyDigests = 44,
    ClockAsk = 45,
    ClockIs = 46,
    IndexPage = 47,
    IndexPageReply = 48,
    OutlineGet = 49,
    OutlineGetReply = 50,
    IndexDoubt = 51,
    AbroadAsk = 52,
    AbroadIs = 53,
    LinkKeys = 54,
    ForwardMerge = 55,
    DurabilityQuery = 120,
    DurabilityReply = 121,
    ChangesGet = 130,
    ChangesGetReply = 131,
    SummaryGet = 150,
    SummaryGetReply = 151,
}

/// <summary>The wire tag of a client request. The rules of <see cref="MessageTag"/> apply.</summary>
internal enum RequestTag : byte
{
    GetRequest = 1,
    PutRequest = 2,
    DeleteRequest = 3,
    ListRequest = 4,
    IncrementRequest = 5,
    OwnerReadRequest = 6,
    ReadListing = 7,
    FindRequest = 8,
    ConsistentWriteRequest = 20,
    WatchRequest = 30,
}

/// <summary>The wire tag of an outcome. The rules of <see cref="MessageTag"/> apply.</summary>
internal enum OutcomeTag : byte
{
    Found = 1,
    NotFound = 2,
    Stored = 3,
    Listing = 4,
    Unavailable = 5,
    TimedOut = 6,
    TooLarge = 7,
    BadContext = 8,
    BadRequest = 9,
    Overloaded = 10,
    NotReady = 11,
    OwnerRead = 12,
    Matches = 13,
    ConditionFailed = 20,
    WatchPage = 30,
}
