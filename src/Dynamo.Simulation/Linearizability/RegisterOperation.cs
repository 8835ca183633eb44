namespace Dynamo.Simulation.Linearizability;

/// <summary>One request on a linearizable key and its response, as the client saw them.</summary>
/// <remarks>All times are microseconds on one clock. Every put writes its own <see cref="Id"/> as the value.</remarks>
internal sealed record RegisterOperation
{
    /// <summary>A positive number that is unique in the history.</summary>
    public required long Id { get; init; }

    public required string Key { get; init; }

    public required RegisterAction Action { get; init; }

    public RegisterCondition Condition { get; init; }

    /// <summary>The value that <see cref="RegisterCondition.Unchanged"/> expects, from an earlier response.</summary>
    public long Expected { get; init; }

    /// <summary>The time to live of a put; 0 for none.</summary>
    public long Ttl { get; init; }

    /// <summary>A time before the request was sent.</summary>
    public required long Began { get; init; }

    /// <summary>A time after the response was received or the client gave up.</summary>
    public long Ended { get; init; }

    public RegisterOutcome Outcome { get; init; }

    /// <summary>The value that a get returned; 0 if the key was absent.</summary>
    public long Value { get; init; }

    /// <summary>The version that a successful put or get reported for its value.</summary>
    public long Version { get; init; }

    public override string ToString()
    {
        var condition = Condition switch
        {
            RegisterCondition.Absent => " if absent",
            RegisterCondition.Exists => " if present",
            RegisterCondition.Unchanged => $" if the value is {Expected}",
            _ => "",
        };
        var result = (Outcome, Action) switch
        {
            (RegisterOutcome.Ok, RegisterAction.Get) when Value == 0 => "not found",
            (RegisterOutcome.Ok, RegisterAction.Get) => $"value {Value}, version {Version:x}",
            (RegisterOutcome.Ok, RegisterAction.Put) => $"applied, version {Version:x}",
            (RegisterOutcome.Ok, _) => "applied",
            (RegisterOutcome.ConditionFailed, _) => "condition failed",
            (RegisterOutcome.NotApplied, _) => "not applied",
            _ => "unknown",
        };
        return $"{Action} {Id} of {Key}{condition}{(Ttl > 0 ? $" with a TTL of {Ttl / 1e6} s" : "")} "
            + $"({Began / 1e6:F6} to {Ended / 1e6:F6} s: {result})";
    }
}

internal enum RegisterAction
{
    Get,
    Put,
    Delete,
}

internal enum RegisterCondition
{
    None,
    Absent,
    Exists,
    Unchanged,
}

internal enum RegisterOutcome
{
    /// <summary>The write may take effect once, at any time after it began, or never.</summary>
    Unknown,

    /// <summary>The get returned a result, or the write was applied.</summary>
    Ok,

    /// <summary>The write was not applied, because its condition was false at some time during the request.</summary>
    ConditionFailed,

    /// <summary>The request failed and never takes effect.</summary>
    NotApplied,
}
