using Dynamo.Core.Coordination;

namespace Dynamo.Core;

/// <summary>A request from a client. Any node accepts any request.</summary>
public abstract record ClientRequest
{
    private protected ClientRequest()
    {
    }

    /// <summary>Whether the request may write to the <see cref="TableType"/>. It is never serialized.</summary>
    internal bool MayWriteTables { get; init; }

    /// <summary>The caller's trace, or null. It travels from a client to a node, but not between nodes.</summary>
    internal TraceContext? Trace { get; init; }

    /// <summary>Whether caches may keep the table definition that the request replaces. Never serialized.</summary>
    internal bool KeepsCaches { get; init; }
}

/// <summary>A request to read a key.</summary>
public sealed record GetRequest(Key Key, GetOptions Options) : ClientRequest
{
    /// <summary>Whether an absent consistent key's context names its tombstone, creating one if needed.</summary>
    /// <remarks>
    /// A write with that context fails if the key has been written and deleted since. It needs protocol level 9, and is
    /// not serialized. The tombstone is in <see cref="NotFound.Record"/>.
    /// </remarks>
    internal bool NamesTombstone { get; init; }

    /// <summary>Whether the outcome for a consistent key may have an empty context. It is not serialized.</summary>
    internal bool OmitsContext { get; init; }

    /// <summary>Whether the node's voter prepares a missing key, which is about to be written. Node-local.</summary>
    internal bool PrecedesInsert { get; init; }
}

/// <summary>A read of one owner's replica in a client-coordinated get; see <see cref="OwnerRead"/>.</summary>
/// <remarks>
/// A node rejects it if it is not an owner of the key, if its ring differs from the client's, or during a membership
/// change. Source: DeCandia et al., Dynamo (SOSP 2007), section 6.4.
/// </remarks>
/// <param name="Key">The key.</param>
/// <param name="RingVersion">The version of the client's settled ring; 0 for the bootstrap ring.</param>
/// <param name="ShowUpTo">The size limit in bytes for all values. Above it, only a version hash is returned.</param>
/// <param name="Options">Overrides of the bucket's properties, applied to the quorum in the response.</param>
internal sealed record OwnerReadRequest(Key Key, ulong RingVersion, int ShowUpTo, GetOptions Options) : ClientRequest;

/// <summary>A request to write a value.</summary>
/// <remarks>The context is that of a get, or empty for a blind write. A null value writes a tombstone.</remarks>
public sealed record PutRequest(Key Key, ReadOnlyMemory<byte> Context, Value? Value, PutOptions Options) : ClientRequest;

/// <summary>A CRDT update, decoded from the put that carries it (<see cref="DataUpdate.ToRequest"/>).</summary>
/// <remarks>
/// An empty context applies removes to the current contents. <c>DecodeError</c> is set if the update was malformed.
/// </remarks>
internal sealed record UpdateRequest(
    Key Key, ReadOnlyMemory<byte> Context, DataUpdate Update, PutOptions Options, DynamoError? DecodeError) : ClientRequest
{
    /// <summary>Decodes a request that carries a CRDT update, and returns any other request unchanged.</summary>
    public static ClientRequest Read(ClientRequest request) => request switch
    {
        PutRequest { Key.IsData: true } put => Of(put.Key, put.Context, put.Value, put.Options),
        IncrementRequest { Update: { } update } add => Of(add.Key, default, update, add.Options),
        _ => request,
    };

    private static UpdateRequest Of(Key key, ReadOnlyMemory<byte> context, Value? value, PutOptions options) =>
        new(key, context, DataUpdate.Read(value, out var error) ?? new DataUpdate(DataKind.Map), options, error);
}

/// <summary>A request to delete a key by writing a tombstone.</summary>
/// <param name="Key">The key.</param>
/// <param name="Context">The causal context from a get, or empty to read and delete the current versions.</param>
/// <param name="Options">Overrides for the write.</param>
/// <param name="ReadOptions">Overrides for the read that precedes a delete without a context.</param>
public sealed record DeleteRequest(Key Key, ReadOnlyMemory<byte> Context, PutOptions Options, GetOptions ReadOptions)
    : ClientRequest;

/// <summary>A request to add to a counter. To read one, get the key and call <see cref="Counter.ValueOf"/>.</summary>
/// <remarks>
/// An acknowledged increment counts exactly once. After a timeout, or a failure with <c>MayTakeEffect</c>, it counts
/// once or not at all, so a retry may count twice. Last-write-wins buckets reject increments.
/// </remarks>
/// <param name="Key">The key.</param>
/// <param name="Delta">The amount to add, negative to decrement. Adding 0 creates a missing counter.</param>
/// <param name="Options">Overrides of the bucket's properties. <c>ReturnBody</c> returns the counter's entries.</param>
public sealed record IncrementRequest(Key Key, long Delta, PutOptions Options) : ClientRequest
{
    /// <summary>The error message for a last-write-wins bucket, which would discard all entries but one.</summary>
    public const string NeedsSiblings =
        "Counters require bucket property 'allow_mult=true' and 'last_write_wins=false'.";

    /// <summary>A forwarded <see cref="DataUpdate"/> that changes a counter, or null for a plain increment.</summary>
    internal Value? Update { get; init; }
}

/// <summary>A request to list keys or buckets, page by page.</summary>
/// <param name="Bucket">The bucket. Null lists buckets, and <see cref="TypedBucket.OfType"/> those of a type.</param>
/// <param name="Timeout">The total timeout, not counting waits for the reader. Null allows 60 seconds per page.</param>
internal sealed record ListRequest(string? Bucket, TimeSpan? Timeout = null) : ClientRequest
{
    /// <summary>Whether each page after the first waits for <see cref="Coordinator.ReadOn"/> (backpressure).</summary>
    /// <remarks>This is local to the coordinating node and is not serialized.</remarks>
    public bool WaitsForReader { get; init; }
}

/// <summary>A remote client's request to start, continue or cancel a listing.</summary>
/// <remarks>Only one page is in flight at a time, which keeps pages in order and provides backpressure.</remarks>
/// <param name="Listing">A random id that the client chooses for the listing.</param>
/// <param name="Step">The action.</param>
/// <param name="Bucket">The bucket, or null to list buckets.</param>
internal sealed record ReadListing(ulong Listing, ListingStep Step, string? Bucket) : ClientRequest
{
}

/// <summary>A step of <see cref="ReadListing"/>.</summary>
internal enum ListingStep
{
    /// <summary>Requests the first page, from any node.</summary>
    Begin = 0,

    /// <summary>Requests the next page, from the node that served the previous one.</summary>
    Continue = 1,

    Cancel = 2,
}

/// <summary>The options of a get. Quorum options that are not set use the bucket's properties.</summary>
public sealed record GetOptions
{
    public static readonly GetOptions None = new();

    /// <inheritdoc cref="BucketProperties.R"/>
    public QuorumSize R { get; init; }

    /// <inheritdoc cref="BucketProperties.PR"/>
    public QuorumSize PR { get; init; }

    /// <inheritdoc cref="BucketProperties.NotFoundOk"/>
    public bool? NotFoundOk { get; init; }

    /// <inheritdoc cref="BucketProperties.BasicQuorum"/>
    public bool? BasicQuorum { get; init; }

    /// <summary>The timeout, 1 millisecond to 1 hour, or null for the configured default.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Whether equal versions yield byte-identical contexts, for callers that compare them.</summary>
    /// <remarks>
    /// By default a context also names the fastest replica, as a routing hint for the next put. This option is not
    /// serialized, so it applies only to requests made in the coordinating process.
    /// </remarks>
    public bool PlainContext { get; init; }

    /// <summary>Whether to return the full <see cref="Found.Record"/>, for migration. Not serialized.</summary>
    internal bool IncludeRecord { get; init; }

    /// <summary>Whether a remote client wants expiry times and bucket traits.</summary>
    internal bool IncludeExpiry { get; init; }

    /// <summary>Whether to determine the <see cref="Found.Age"/> of a consistent value that has a TTL.</summary>
    internal bool IncludeAge { get; init; }

    /// <summary>The write for which to return a <see cref="ReservedVersion"/>, if the node can reserve one.</summary>
    /// <remarks>It requires protocol level <see cref="ReservedVersion.Level"/>.</remarks>
    internal Reservation Reserves { get; init; }
}

/// <summary>The options of a write. Quorum options that are not set use the bucket's properties.</summary>
public sealed record PutOptions
{
    public static readonly PutOptions None = new();

    /// <inheritdoc cref="BucketProperties.W"/>
    public QuorumSize W { get; init; }

    /// <inheritdoc cref="BucketProperties.PW"/>
    public QuorumSize PW { get; init; }

    /// <inheritdoc cref="BucketProperties.DW"/>
    public QuorumSize DW { get; init; }

    /// <summary>The timeout, 1 millisecond to 1 hour, or null for the configured default.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Whether to return all siblings after the write, with a context that covers them.</summary>
    public bool ReturnBody { get; init; }

    /// <summary>The value's time to live, or null for the bucket's <see cref="BucketProperties.Ttl"/>.</summary>
    /// <remarks><see cref="Expiry.MinTtl"/> to <see cref="Expiry.MaxTtl"/>. Only for puts of a value.</remarks>
    public TimeSpan? Ttl { get; init; }

    /// <summary>The expiry time that <see cref="Ttl"/> approximates, in microseconds since 1970; 0 for none.</summary>
    /// <remarks>It requires protocol level <see cref="Expiry.ExactLevel"/>, and is ignored without a TTL.</remarks>
    internal long ExpiresAt { get; init; }

    /// <summary>The time after <see cref="Timeout"/> in which one replica is enough; null for none.</summary>
    /// <remarks>Only for puts and deletes. A second write with a lower W would store a slow first one twice.</remarks>
    internal TimeSpan? FallbackTime { get; init; }

    /// <summary>The version that a put or a delete with a context creates, or null for a new one.</summary>
    /// <remarks>It requires protocol level <see cref="ReservedVersion.Level"/>.</remarks>
    internal ReservedVersion? Reserved { get; init; }

    /// <summary>Returns these options with W raised, if necessary, so that enough distinct nodes acknowledge.</summary>
    /// <param name="nodes">The minimum number of nodes. <see cref="QuorumSize.Default"/> leaves W unchanged.</param>
    /// <param name="bucket">The properties of the key's bucket.</param>
    public PutOptions ConfirmedBy(QuorumSize nodes, BucketProperties bucket) =>
        nodes.IsDefault || nodes.Resolve(bucket.NVal) <= W.Or(bucket.W).Resolve(bucket.NVal) ? this : this with { W = nodes };
}

/// <summary>The destination of a response: a client of this node, or the node that forwarded the request.</summary>
/// <param name="Node">The forwarding node, or <c>default</c> for a client of this node.</param>
/// <param name="Request">The id by which the sender knows the request.</param>
internal readonly record struct ReplyAddress(NodeId Node, RequestId Request)
{
    public bool IsOwnClient => Node.IsNone;
}
