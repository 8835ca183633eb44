using System.Collections.Immutable;
using System.Runtime.Serialization;
using System.Text;
using System.Text.Json.Serialization;

namespace Dynamo.Core;

/// <summary>The result of a request. Failures, including timeouts, are reported as subtypes of it.</summary>
public abstract record Outcome
{
    private protected Outcome()
    {
    }

    /// <summary>Whether the request succeeded. <see cref="NotFound"/> counts as a success.</summary>
    public virtual bool IsSuccess => false;

    /// <summary>A human-readable message that describes the outcome. Branch on the type, not on this text.</summary>
    [JsonIgnore, IgnoreDataMember]
    public string Message => Sentence;

    /// <summary>The same text as <see cref="Message"/>, under the name that JSON and <c>ToString</c> use.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract string Sentence { get; }

    /// <summary>Prints the members for <c>ToString</c>, with the message only once.</summary>
    protected virtual bool PrintMembers(StringBuilder builder)
    {
        builder.Append("IsSuccess = ").Append(IsSuccess).Append(", Sentence = ").Append(Sentence);
        return true;
    }
}

/// <summary>The result of a get that found at least one value.</summary>
/// <param name="Siblings">The live versions, sorted by dot. More than one is a conflict for you to resolve.</param>
/// <param name="Context">The causal context. Pass it to the next put or delete to replace these versions.</param>
public sealed record Found(ImmutableArray<Sibling> Siblings, ReadOnlyMemory<byte> Context) : Outcome
{
    /// <summary>Whether only fallback nodes responded, so that the key's owners may hold other versions.</summary>
    /// <remarks>An owner that lost its disk counts only once it is refilled, or if all owners responded.</remarks>
    public bool IsWithoutOwners { get; init; }

    /// <summary>The key's full record if <see cref="GetOptions.IncludeRecord"/> is set, otherwise null.</summary>
    internal Record? Record { get; init; }

    /// <summary>Whether the expiry times are serialized; see <see cref="GetOptions.IncludeExpiry"/>.</summary>
    internal bool IncludesExpiry { get; init; }

    /// <summary>The bucket's traits if <see cref="GetOptions.IncludeExpiry"/> is set, otherwise null.</summary>
    internal BucketTraits? Traits { get; init; }

    /// <summary>A lower bound on the time since the write; see <see cref="GetOptions.IncludeAge"/>.</summary>
    internal TimeSpan Age { get; init; }

    /// <summary>The version for the next write, or null; see <see cref="GetOptions.Reserves"/>.</summary>
    internal ReservedVersion? Reserved { get; init; }

    public override bool IsSuccess => true;

    public override string Sentence => Siblings.Length == 1 ? "One value." : $"{Siblings.Length} siblings.";
}

/// <summary>The result of a get for a key that was never written, was deleted or has expired.</summary>
/// <param name="Context">The tombstone's causal context, or empty if no record of the key exists.</param>
/// <param name="DeletedAt">The deletion time in microseconds since the Unix epoch, or null without a record.</param>
public sealed record NotFound(ReadOnlyMemory<byte> Context, long? DeletedAt) : Outcome
{
    /// <summary>The result for a key with no record, not even a tombstone.</summary>
    public static readonly NotFound Nothing = new(ReadOnlyMemory<byte>.Empty, null);

    /// <summary>Whether only fallback nodes responded; see <see cref="Found.IsWithoutOwners"/>.</summary>
    /// <remarks>If true, the key may exist. Retry later before creating a value because it seems absent.</remarks>
    public bool IsWithoutOwners { get; init; }

    /// <summary>The tombstones and expired values, if <see cref="GetOptions.IncludeRecord"/> is set; else null.</summary>
    internal Record? Record { get; init; }

    /// <inheritdoc cref="Found.Traits"/>
    internal BucketTraits? Traits { get; init; }

    /// <inheritdoc cref="Found.Reserved"/>
    internal ReservedVersion? Reserved { get; init; }

    public override bool IsSuccess => true;

    public override string Sentence => (DeletedAt is null ? "Not found." : "Not found: it was deleted.")
        + (IsWithoutOwners ? " None of the key's owners could be reached." : "");
}

/// <summary>One owner's response to a client-coordinated get.</summary>
/// <param name="Quorum">The quorum, resolved from the owner's bucket properties and the client's options.</param>
/// <param name="Versions">The <see cref="VersionsHash"/> for comparing owners' records, or 0 for none.</param>
/// <param name="Shown">
/// The <see cref="Found"/> or <see cref="NotFound"/> to return if the owners agree, or null if the values exceed the
/// requested size.
/// </param>
internal sealed record OwnerRead(ReadQuorum Quorum, ulong Versions, Outcome? Shown) : Outcome
{
    public override bool IsSuccess => true;

    public override string Sentence => Versions == 0 ? "The owner has no record of the key." : "The owner has a record of the key.";
}

/// <summary>The result of a write that met its quorum.</summary>
/// <param name="Context">The causal context of this write, the versions it replaced and any siblings returned.</param>
/// <param name="Siblings">The live versions if <see cref="PutOptions.ReturnBody"/> was set, otherwise empty.</param>
public sealed record Stored(ReadOnlyMemory<byte> Context, ImmutableArray<Sibling> Siblings) : Outcome
{
    /// <summary>The version that a write to a consistent bucket created; 0 for an ordinary bucket.</summary>
    internal long Version { get; init; }

    /// <summary>Whether the write settled for one replica, as <see cref="PutOptions.FallbackTime"/> allows.</summary>
    internal bool HasFallenBack { get; init; }

    public override bool IsSuccess => true;

    public override string Sentence => "Stored.";
}

/// <summary>The result of a <see cref="ConsistentWriteRequest"/> whose condition did not hold.</summary>
/// <param name="KeyExists">Whether the key had a value when the condition was checked.</param>
public sealed record ConditionFailed(bool KeyExists) : Outcome
{
    /// <summary>The coordinator's eras if a write's <see cref="EraLimit"/> has ended. Never serialized.</summary>
    internal KnownEras? Eras { get; init; }

    public override string Sentence => KeyExists
        ? "Nothing was written: the key has a value that the condition does not allow."
        : "Nothing was written: the condition requires a value, and the key has none.";
}

/// <summary>One page of a key or bucket listing.</summary>
/// <param name="Bucket">The bucket whose keys are listed, or null for a listing of buckets.</param>
/// <param name="Names">The key or bucket names. Each appears once in the whole listing.</param>
/// <param name="Last">Whether this is the final page.</param>
internal sealed record Listing(string? Bucket, ImmutableArray<ReadOnlyMemory<byte>> Names, bool Last) : Outcome
{
    public override bool IsSuccess => true;

    public override string Sentence => $"{Names.Length} names.";
}

/// <summary>The quorum that a request failed to meet.</summary>
public enum QuorumKind
{
    /// <summary>The read quorum: replicas, including fallbacks, that respond to a get.</summary>
    R,

    /// <summary>The write quorum: replicas, including fallbacks, that acknowledge a write.</summary>
    W,

    /// <summary>The primary read quorum: owners that respond to a get.</summary>
    PR,

    /// <summary>The primary write quorum: owners that acknowledge a write.</summary>
    PW,

    /// <summary>The durable write quorum: replicas that have synced a write to disk.</summary>
    DW,
}

/// <summary>A failure to meet a quorum because too many replicas were unreachable or rejected the request.</summary>
/// <param name="Kind">The quorum that was not met.</param>
/// <param name="Needed">The number of replicas required.</param>
/// <param name="Got">The number of replicas that counted towards the quorum.</param>
/// <param name="MayTakeEffect">Whether the write may have reached a replica. It is not rolled back.</param>
public sealed record Unavailable(QuorumKind Kind, int Needed, int Got, bool MayTakeEffect = false) : Outcome
{
    /// <summary>The error of the local store, if it has failed the write. Only the HTTP API reports it.</summary>
    internal string? StoreError { get; init; }

    public override string Sentence =>
        $"Unavailable: {Kind.ToString().ToLowerInvariant()} requires {Needed} replicas, but only {Got} could be used."
        + (MayTakeEffect ? " The write may still take effect." : "");
}

/// <summary>A failure to meet a quorum before the request's timeout.</summary>
/// <inheritdoc cref="Unavailable" path="/param"/>
public sealed record TimedOut(QuorumKind Kind, int Needed, int Got, bool MayTakeEffect = false) : Outcome
{
    /// <summary>Whether a write gave up waiting for a transaction's lock. It is not sent to clients.</summary>
    internal bool IsLocked { get; init; }

    public override string Sentence =>
        $"Timed out: {Kind.ToString().ToLowerInvariant()} requires {Needed} replicas, but only {Got} responded in time."
        + (MayTakeEffect ? " The write may still take effect." : "");
}

/// <summary>A rejection because the value, or the number or total size of the siblings, exceeds a limit.</summary>
public sealed record TooLarge(string Reason) : Outcome
{
    public override string Sentence => Reason;
}

/// <summary>A rejection because the context is corrupt or belongs to another key or cluster.</summary>
public sealed record BadContext(string Reason) : Outcome
{
    public override string Sentence => Reason;
}

/// <summary>A rejection because the request is invalid. Retrying it unchanged will not help.</summary>
public sealed record BadRequest(string Reason) : Outcome
{
    public override string Sentence => Reason;
}

/// <summary>A rejection by load shedding. The request had no effect; retry later or on another node.</summary>
public sealed record Overloaded(string Reason) : Outcome
{
    public override string Sentence => Reason;
}

/// <summary>A rejection because the node cannot serve yet or its store has failed. Try another node.</summary>
public sealed record NotReady(string Reason) : Outcome
{
    /// <summary>The kind of error, for a rejected change of bucket properties. It is not sent to other nodes.</summary>
    internal ErrorCode Code { get; init; } = ErrorCode.Unavailable;

    /// <summary>The partitions that are still merging rows after an accepted loss. It is not sent either.</summary>
    internal int MergingPartitions { get; init; }

    public override string Sentence => Reason;
}
