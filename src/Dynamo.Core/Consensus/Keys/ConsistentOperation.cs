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

/// <summary>An operation that a voter has yet to respond to.</summary>
/// <param name="caller">The coordinator's node.</param>
/// <param name="call">The coordinator's message, or null for a round that only brings the voters up to date.</param>
/// <param name="deadline">The time at which the voter gives up.</param>
internal sealed class PendingOperation(NodeId caller, ConsistentCall? call, Instant deadline)
{
    public ConsistentOperation Operation => call?.Operation ?? ConsistentOperation.Read;

    public Instant Deadline => deadline;

    public bool IsBackground => call is null;

    /// <summary>The versions that were sent in accepts for this write, any one of which may still be chosen.</summary>
    public List<Sibling>? Attempts { get; set; }

    /// <summary>The response to send if the accept in flight succeeds, or null if that leaves it queued.</summary>
    public (CallStatus Status, Record Record)? Result { get; set; }

    public void Respond(ConsensusNode node, CallStatus status, Record? record = null)
    {
        if (call is not null) node.Send(caller, call.Reply(status, node.Session, record));
    }

    /// <summary>Responds with a rejection, or with an unknown outcome if the write may still be chosen.</summary>
    public void Fail(ConsensusNode node, CallStatus rejection) =>
        Respond(node, Attempts is null ? rejection : CallStatus.Unknown);
}
