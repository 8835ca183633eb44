namespace Dynamo.Core;

/// <summary>A request to write or delete a key of a consistent bucket, if a condition holds.</summary>
/// <remarks>
/// <see cref="Stored"/> means that the write was applied. <see cref="Unavailable"/> or <see cref="TimedOut"/> with
/// <c>MayTakeEffect</c> means that the outcome is unknown, so sending the request again could apply it twice. After any
/// other outcome, including <see cref="ConditionFailed"/>, the write was not applied and never will be.
/// </remarks>
/// <param name="Key">The key, in a bucket that is <see cref="BucketProperties.Consistent"/>.</param>
/// <param name="Value">The new value, or null to delete the key.</param>
/// <param name="Condition">The state in which the key must be.</param>
/// <param name="Options">The timeout, the time to live and <c>ReturnBody</c>. The quorums are ignored.</param>
internal sealed record ConsistentWriteRequest(Key Key, Value? Value, WriteCondition Condition, PutOptions Options)
    : ClientRequest
{
    /// <summary>The context of an earlier get or write, for <see cref="WriteCondition.Unchanged"/>.</summary>
    /// <remarks>An empty context, or that of a <see cref="NotFound"/>, requires the key to be absent.</remarks>
    public ReadOnlyMemory<byte> Context { get; init; }

    /// <summary>The change log in which to record the write, or null.</summary>
    internal Capture? Capture { get; init; }

    /// <summary>The limit for an item's write, or null if it suits any era. It is not serialized.</summary>
    internal EraLimit? Era { get; init; }
}

/// <summary>The condition of a <see cref="ConsistentWriteRequest"/>.</summary>
public enum WriteCondition
{
    /// <summary>No condition: the write replaces whatever is stored.</summary>
    None = 0,

    /// <summary>The key has no value: it was never written, was deleted or has expired.</summary>
    Absent = 1,

    /// <summary>The key has a value.</summary>
    Exists = 2,

    /// <summary>The key is in the state that <see cref="ConsistentWriteRequest.Context"/> describes.</summary>
    Unchanged = 3,
}

/// <summary>A request to reopen the partitions of a consistent type that lost their majority.</summary>
/// <remarks>
/// It is never serialized. The outcome is <see cref="Stored"/> once every partition of the type serves requests.
/// </remarks>
/// <param name="Type">The name of the type.</param>
/// <param name="Timeout">The timeout, or null for the node's default.</param>
/// <param name="OnlyWaits">Whether to fail with <see cref="BadRequest"/> instead of forcing a lost group.</param>
internal sealed record AcceptLossRequest(string Type, TimeSpan? Timeout = null, bool OnlyWaits = false) : ClientRequest;
