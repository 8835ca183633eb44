namespace Dynamo.Core.Consensus;

/// <summary>An operation that a voter has yet to respond to.</summary>
/// <param name="caller">The coordinator's node.</param>
/// <param name="call">The coordinator's message, or null for a round that only brings the voters up to date.</param>
/// <param name="deadline">The time at which the voter gives up.</param>
internal sealed class PendingOperation(NodeId caller, ConsistentCall? call, Instant deadline)
{
    private bool _hasReportedQueued;

    public ConsistentOperation Operation => call?.Operation ?? ConsistentOperation.Read;

    public Instant Deadline => deadline;

    public bool IsBackground => call is null;

    /// <summary>The last era in which the operation may change its key, or none for any.</summary>
    public Ballot LastEra { get; init; }

    /// <summary>The versions that were sent in accepts for this write, any one of which may still be chosen.</summary>
    public Sibling[]? Attempts { get; set; }

    /// <summary>The response to send if the accept in flight succeeds, or null if that leaves it queued.</summary>
    public (CallStatus Status, Record Record)? Result { get; set; }

    /// <inheritdoc cref="ConsistentReply.WasPreempted"/>
    public bool WasPreempted { get; set; }

    /// <summary>Returns whether a ballot is too late for the operation's change.</summary>
    public bool IsOutdatedAt(Ballot ballot) => !LastEra.IsNone && Eras.Of(ballot) > LastEra;

    public void Respond(ConsensusNode node, CallStatus status, Record? record = null, ulong absence = AbsenceStamp.None)
    {
        if (call?.Reply(status, node.Session, record, absence) is not { } reply) return;
        node.Send(caller, WasPreempted ? reply with { WasPreempted = true } : reply);
    }

    public void Respond(ConsensusNode node, RangeRows rows) =>
        node.Send(caller, call!.Reply(CallStatus.Rows, node.Session) with { Rows = rows });

    /// <summary>Notifies the coordinator of an idempotent operation, once, that it should keep waiting.</summary>
    public void ReportQueued(ConsensusNode node)
    {
        if (_hasReportedQueued || Operation.IsWrite) return;
        _hasReportedQueued = true;
        Respond(node, CallStatus.Queued);
    }

    /// <summary>Responds with a rejection, or with an unknown outcome if the write may still be chosen.</summary>
    public void Fail(ConsensusNode node, CallStatus rejection) =>
        Respond(node, Attempts is null ? rejection : CallStatus.Unknown);
}
