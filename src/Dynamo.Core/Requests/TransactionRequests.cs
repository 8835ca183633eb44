using System.Collections.Immutable;
using System.Text;

namespace Dynamo.Core;

/// <summary>A request to check and change several keys of one consistent type, all or nothing.</summary>
/// <remarks>
/// <see cref="Committed"/> and <see cref="Canceled"/> are final for every copy of the request that has the same token.
/// <see cref="Unavailable"/> or <see cref="TimedOut"/> with <c>MayTakeEffect</c> means that the outcome is unknown.
/// After any other outcome this copy was not applied, but an earlier one may be.
/// </remarks>
/// <param name="Actions">The actions, each on a different key.</param>
internal sealed record CommitRequest(ImmutableArray<TransactionAction> Actions) : ClientRequest
{
    /// <summary>The token that makes it safe to send the request again, or null.</summary>
    public TransactionToken? Token { get; init; }

    /// <summary>The timeout, 1 millisecond to 1 hour, or null for the configured default.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>The most actions. It is not serialized, so only the node's own APIs can raise it, by one.</summary>
    public int MaxKeys { get; init; } = TransactionLimits.MaxKeys;

    /// <summary>The most bytes of values. It is not serialized, so only the node's own APIs can raise it.</summary>
    public int MaxBytes { get; init; } = TransactionLimits.MaxBytes;

    /// <summary>Whether a commit may be reported before its intents are applied. It is not serialized.</summary>
    /// <remarks>That suits keys that are read only by requests which interpret intents, unlike listings.</remarks>
    public bool RespondsAtDecision { get; init; }

    /// <summary>The size of the largest value that the keys are expected to have now. It is not serialized.</summary>
    public int ReplacedBytes { get; init; }

    /// <summary>The size of the values, which <see cref="MaxBytes"/> limits.</summary>
    public long Bytes => Actions.Sum(static action => (long)(action.Value?.Body.Length ?? 0));

    /// <summary>Returns the rejection of a malformed or oversized request, otherwise null.</summary>
    public Outcome? Validate()
    {
        if (TransactionLimits.Validate([.. Actions.Select(static action => action.Key)], MaxKeys) is { } rejection)
            return rejection;
        foreach (var action in Actions)
            if (action.FindError() is { } error) return new BadRequest($"The action on {action.Key} is invalid. {error}");
        if (Token?.Validate() is { } invalid) return new BadRequest(invalid.Message);
        return Bytes > MaxBytes ? TransactionLimits.TooManyBytes(Bytes, MaxBytes) : null;
    }
}

/// <summary>The part of a <see cref="CommitRequest"/> that concerns one key.</summary>
/// <param name="Key">The key.</param>
/// <param name="Kind">The change to make.</param>
/// <param name="Condition">The state in which the key must be.</param>
/// <param name="Value">The value of a put, otherwise null.</param>
public sealed record TransactionAction(
    Key Key, ActionKind Kind, WriteCondition Condition = WriteCondition.None, Value? Value = null)
{
    /// <inheritdoc cref="ConsistentWriteRequest.Context"/>
    public ReadOnlyMemory<byte> Context { get; init; }

    /// <inheritdoc cref="PutOptions.Ttl"/>
    public TimeSpan? Ttl { get; init; }

    /// <inheritdoc cref="PutOptions.ExpiresAt"/>
    internal long ExpiresAt { get; init; }

    /// <summary>The change log in which to record the action, or null. It is not serialized.</summary>
    internal LogId? Log { get; init; }

    /// <inheritdoc cref="ConsistentWriteRequest.Era"/>
    internal EraLimit? Era { get; init; }

    /// <summary>Returns the reason why the action is malformed, or null.</summary>
    internal string? FindError() =>
        !Enum.IsDefined(Kind) || !Enum.IsDefined(Condition) ? "Its kind or condition is unknown."
        : Kind == ActionKind.Put != Value is not null ? "A put needs a value, and a delete or check cannot have one."
        : Kind == ActionKind.Check && Condition == WriteCondition.None ? "A check needs a condition."
        : Condition != WriteCondition.Unchanged && !Context.IsEmpty ? "A context needs the condition Unchanged."
        : Context.Length > ContextCodec.MaxTokenBytes ? "Its context is too long. Use the context of a get."
        : Ttl is not null && Value is null ? "Only a put can have a time to live."
        : ((Ttl is { } ttl ? Expiry.Validate(ttl) : null) ?? Value?.Validate())?.Message;
}

/// <summary>The kinds of <see cref="TransactionAction"/>. The numbers are part of the wire format.</summary>
public enum ActionKind
{
    Put,
    Delete,

    /// <summary>A condition on a key that the transaction does not change.</summary>
    Check,
}

/// <summary>An idempotency token: the identity of a <see cref="CommitRequest"/> within its bucket type.</summary>
/// <remarks>
/// A name with rising sequence numbers is a session, whose commits share one transaction record and so take fewer
/// rounds. A session runs one commit at a time, and only the outcome of its latest one is remembered.
/// </remarks>
/// <param name="Name">The name, 1 to <see cref="TransactionLimits.MaxTokenBytes"/> bytes of UTF-8.</param>
/// <param name="Sequence">The number of the commit in its session, or 0 if the name is used only once.</param>
internal sealed record TransactionToken(string Name, long Sequence = 0)
{
    /// <summary>Returns the key of the transaction record. Commits are fastest on its first owner.</summary>
    public Key RecordKey(string type) => Key.OfReserved(type, Encoding.UTF8.GetBytes(Name));

    public DynamoError? Validate()
    {
        var utf8 = Encoding.UTF8.GetBytes(Name);
        return utf8.Length is 0 or > TransactionLimits.MaxTokenBytes ? DynamoError.Invalid(
                $"The idempotency token has {utf8.Length} bytes; it needs 1 to {TransactionLimits.MaxTokenBytes}.")
            : Encoding.UTF8.GetString(utf8) != Name ? DynamoError.Invalid("The idempotency token is not valid text.")
            : Sequence < 0 ? DynamoError.Invalid($"The token's sequence number is {Sequence}; it cannot be negative.")
            : null;
    }
}

/// <summary>A request to read several keys of one consistent type at one instant.</summary>
/// <param name="Keys">The keys, which must differ.</param>
internal sealed record ReadTogetherRequest(ImmutableArray<Key> Keys) : ClientRequest
{
    /// <summary>The timeout, 1 millisecond to 1 hour, or null for the configured default.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <inheritdoc cref="CommitRequest.MaxBytes"/>
    public int MaxBytes { get; init; } = TransactionLimits.MaxBytes;

    /// <inheritdoc cref="CommitRequest.Validate"/>
    public Outcome? Validate() => TransactionLimits.Validate(Keys);
}

/// <summary>The limits of transactions.</summary>
internal static class TransactionLimits
{
    public const int MaxKeys = 100;

    /// <summary>The most bytes of values that one request writes or reads.</summary>
    public const int MaxBytes = 4 << 20;

    public const int MaxTokenBytes = 128;

    /// <summary>The time for which the outcome of a token is remembered.</summary>
    public static readonly TimeSpan TokenLifetime = TimeSpan.FromMinutes(10);

    /// <summary>Returns the rejection of keys that cannot be in one transaction, otherwise null.</summary>
    public static Outcome? Validate(ImmutableArray<Key> keys, int maxKeys = MaxKeys)
    {
        if (keys.IsEmpty) return new BadRequest($"The transaction has no keys; it needs 1 to {maxKeys}.");
        if (keys.Length > maxKeys)
            return new TooLarge($"The transaction has {keys.Length} keys; at most {maxKeys} are allowed.");
        for (var i = 0; i < keys.Length; i++)
        {
            var key = keys[i];
            if (key.IsData || !TypedBucket.IsTyped(key.Bucket) || SortedBucket.IsReserved(key.Bucket))
                return new BadRequest($"{key} cannot be in a transaction. Use a plain value in a consistent bucket type.");
            if (key.ValidateSorted() is { } error) return new BadRequest(error.Message);
            if (!TypedBucket.TypePart(key.Bucket).SequenceEqual(TypedBucket.TypePart(keys[0].Bucket)))
                return new BadRequest($"{keys[0]} and {key} have different bucket types; a transaction has only one.");
            if (keys.IndexOf(key) < i) return new BadRequest($"{key} occurs twice; a transaction names each key once.");
        }

        return null;
    }

    public static TooLarge TooManyBytes(long bytes, int maxBytes = MaxBytes) =>
        new($"The transaction's values have {bytes} bytes; at most {maxBytes} are allowed.");
}
