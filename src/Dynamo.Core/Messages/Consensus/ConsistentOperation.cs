namespace Dynamo.Core;

/// <summary>A read or a conditional write of one key, as a voter executes it.</summary>
/// <param name="Kind">The kind of operation.</param>
/// <param name="Condition">The condition of a write.</param>
/// <param name="Version">The version that <see cref="WriteCondition.Unchanged"/> expects.</param>
/// <param name="Value">The value to write, or null for a delete or a read.</param>
/// <param name="Ttl">The value's time to live, or null if it never expires.</param>
internal sealed record ConsistentOperation(
    OperationKind Kind, WriteCondition Condition = WriteCondition.None, long Version = 0, Value? Value = null,
    TimeSpan? Ttl = null)
{
    public static readonly ConsistentOperation Read = new(OperationKind.Read);

    public static readonly ConsistentOperation ReadIfAgreed = new(OperationKind.ReadIfAgreed);

    public bool IsWrite => Kind == OperationKind.Write;

    /// <summary>Returns whether the condition holds for the current value, which is null if there is none.</summary>
    public bool IsSatisfiedBy(Sibling? current) => Condition switch
    {
        WriteCondition.Absent => current is null,
        WriteCondition.Exists => current is not null,
        WriteCondition.Unchanged => current is not null && current.Dot.Counter == (ulong)Version,
        _ => true,
    };
}

/// <summary>The kinds of <see cref="ConsistentOperation"/>.</summary>
internal enum OperationKind
{
    /// <summary>A read, which runs a Paxos round if the voters disagree.</summary>
    Read,

    /// <summary>A read that is rejected if the voters disagree, to avoid preempting the usual proposer.</summary>
    ReadIfAgreed,

    Write,
}

/// <summary>The identity of one attempt to forward a write, which a voter executes or rejects at most once.</summary>
/// <param name="Session">The voter's process, or 0 if the coordinator has yet to learn it.</param>
/// <param name="Coordinator">A random id of the coordinator's process.</param>
/// <param name="Sequence">The number of the attempt among those from that coordinator to that voter.</param>
internal readonly record struct WriteTicket(ulong Session, ulong Coordinator, ulong Sequence);
