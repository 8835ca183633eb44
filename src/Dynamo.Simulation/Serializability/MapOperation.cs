using System.Collections.Immutable;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation.Serializability;

/// <summary>One request on any number of keys and its response, as the client saw them.</summary>
/// <remarks>All times are microseconds on one clock. Every put writes <see cref="Transaction"/> as the value.</remarks>
internal sealed record MapOperation
{
    /// <summary>A positive number that is unique in the history.</summary>
    public required long Id { get; init; }

    /// <summary>The id of the first request with the same idempotency token; 0 if this is the first.</summary>
    public long Repeats { get; init; }

    /// <summary>The keys to read or to change, or the items that a range read returned, in its order.</summary>
    public required ImmutableArray<KeyAccess> Accesses { get; init; }

    /// <summary>The bounds of a range read; null for other operations.</summary>
    public RangeBounds? Range { get; init; }

    /// <summary>A time before the request was sent.</summary>
    public required long Began { get; init; }

    /// <summary>A time after the response was received or the client gave up.</summary>
    public long Ended { get; init; }

    /// <summary>The outcome. A transaction that conflicted counts as having failed a condition, on no key.</summary>
    public RegisterOutcome Outcome { get; init; }

    /// <summary>The number that identifies a request together with its repetitions.</summary>
    public long Transaction => Repeats == 0 ? Id : Repeats;

    public bool IsRead => Accesses.All(static access => access.Kind == AccessKind.Get);

    public override string ToString()
    {
        var name = Range is not null ? $"Range read {Id} of {Range}" : IsRead ? $"Read {Id}" : $"Write {Id}";
        var result = Outcome switch
        {
            RegisterOutcome.Ok => "ok",
            RegisterOutcome.ConditionFailed => "canceled",
            RegisterOutcome.NotApplied => "not applied",
            _ => "unknown",
        };
        return $"{name}{(Repeats == 0 ? "" : $", repeating {Repeats}")} [{string.Join(", ", Accesses)}] "
            + $"({Began / 1e6:F6} to {Ended / 1e6:F6} s: {result})";
    }
}

/// <summary>The part of a <see cref="MapOperation"/> that concerns one key.</summary>
internal sealed record KeyAccess(string Key, AccessKind Kind)
{
    public RegisterCondition Condition { get; init; }

    /// <summary>The value that <see cref="RegisterCondition.Unchanged"/> expects, from an earlier response.</summary>
    public long Expected { get; init; }

    /// <summary>The time to live of a put; 0 for none.</summary>
    public long Ttl { get; init; }

    /// <summary>The value that a get returned; 0 if the key was absent.</summary>
    public long Value { get; init; }

    /// <summary>The version that the response reported for the value; 0 if it reported none.</summary>
    public long Version { get; init; }

    /// <summary>The balance that was stored with the value. It matters only to the check of the total.</summary>
    public long Balance { get; init; }

    /// <summary>Whether the response named this key as one whose condition failed.</summary>
    public bool HasFailed { get; init; }

    public override string ToString()
    {
        if (Kind == AccessKind.Get) return $"{Key}={Value}";
        var condition = Condition switch
        {
            RegisterCondition.Absent => " if absent",
            RegisterCondition.Exists => " if present",
            RegisterCondition.Unchanged => $" if {Expected}",
            _ => "",
        };
        return $"{Kind} {Key}{condition}{(Ttl > 0 ? $" for {Ttl / 1e6} s" : "")}{(HasFailed ? " (failed)" : "")}";
    }
}

internal enum AccessKind
{
    Get,
    Put,
    Delete,

    /// <summary>A condition on a key that the transaction does not change.</summary>
    Check,
}

/// <summary>The bounds of a range read, both inclusive, in the ordinal order of the keys.</summary>
internal sealed record RangeBounds(string From, string To, bool IsDescending)
{
    /// <summary>Whether the client read the last page. Otherwise the read covers the keys up to its last item.</summary>
    public bool IsComplete { get; init; }

    public bool Contains(string key) => string.CompareOrdinal(From, key) <= 0 && string.CompareOrdinal(key, To) <= 0;

    /// <summary>Returns whether one key precedes another in the direction of the read.</summary>
    public bool Precedes(string first, string second) =>
        IsDescending ? string.CompareOrdinal(first, second) > 0 : string.CompareOrdinal(first, second) < 0;

    public override string ToString() => IsDescending ? $"{To} down to {From}" : $"{From} to {To}";
}
