using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>The result of a <see cref="CommitRequest"/> that has been applied, exactly once.</summary>
/// <param name="Writes">The new context and version of each action's key. Those of a check are empty.</param>
public sealed record Committed(ImmutableArray<Stored> Writes) : Outcome
{
    public override bool IsSuccess => true;

    public override string Sentence => "Committed.";
}

/// <summary>The result of a <see cref="CommitRequest"/> that has not been applied, and never will be.</summary>
/// <param name="Failures">The actions that failed, in order. There is at least one.</param>
public sealed record Canceled(ImmutableArray<ActionFailure> Failures) : Outcome
{
    /// <summary>Whether every condition that could be checked held, so that the same actions may succeed later.</summary>
    public bool IsConflict => Failures.All(static failure => failure.Reason == CancelReason.Conflict);

    public override string Sentence => $"Nothing was written: {string.Join("; ", Failures.Take(3))}"
        + (Failures.Length > 3 ? $"; and {Failures.Length - 3} more." : ".");
}

/// <summary>The reason why one action has canceled its transaction.</summary>
/// <param name="Index">The action's position in the request.</param>
/// <param name="Key">The action's key.</param>
/// <param name="Reason">The reason.</param>
public readonly record struct ActionFailure(int Index, Key Key, CancelReason Reason)
{
    public override string ToString() => Reason switch
    {
        CancelReason.Conflict => $"{Key} is locked by another transaction",
        CancelReason.KeyExists => $"{Key} has a value that the condition does not allow",
        _ => $"the condition requires a value, and {Key} has none",
    };
}

/// <summary>The reasons of an <see cref="ActionFailure"/>. The numbers are stored and sent.</summary>
public enum CancelReason
{
    /// <summary>Another transaction has locked the key.</summary>
    Conflict,

    /// <summary>The condition failed, and the key has a value.</summary>
    KeyExists,

    /// <summary>The condition failed, and the key has no value.</summary>
    KeyAbsent,
}

/// <summary>A rejection because the token of a <see cref="CommitRequest"/> belongs to a different request.</summary>
public sealed record TokenReused : Outcome
{
    public override string Sentence =>
        "The idempotency token has been used for a different transaction. Give each transaction its own token.";
}

/// <summary>The response to a <see cref="ReadTogetherRequest"/>.</summary>
/// <param name="Values">The <see cref="Found"/> or <see cref="NotFound"/> of each key, in the request's order.</param>
public sealed record KeySnapshot(ImmutableArray<Outcome> Values) : Outcome
{
    public override bool IsSuccess => true;

    public override string Sentence => $"{Values.Length} keys.";
}
