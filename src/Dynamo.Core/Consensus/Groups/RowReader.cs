using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A task that requests a group's rows from a node, and accepts only those that the node may offer.</summary>
internal abstract class RowReader(ConsensusNode node, ConsensusGroup group) : ConsensusTask(node)
{
    private const long ExpectedBytes = 1 << 20;

    /// <summary>Whether a request is in flight.</summary>
    protected bool IsWaiting { get; private set; }

    protected ConsensusGroup Group => group;

    public override void Stop()
    {
        base.Stop();
        IsWaiting = false;
        Node.RowRequests.Exit(this);
    }

    public sealed override void OnTimer()
    {
        if (IsWaiting) Complete(null);
        else Continue();
    }

    public sealed override void OnResponse(NodeId from, Message response)
    {
        if (response is RowsReply reply) Complete(reply);
    }

    /// <summary>Sends the next request. It is called again if the node's limit on requests defers it.</summary>
    protected abstract void Continue();

    protected abstract void OnRows(RowsReply reply);

    /// <summary>Handles a timeout, or a response from a node that cannot offer its rows.</summary>
    protected abstract void OnFailure();

    protected void Request(NodeId source, Key? after, ImmutableArray<Key> keys, int failures = 0)
    {
        if (!Node.IsReachable(source))
        {
            Complete(null);
        }
        else if (Node.RowRequests.TryEnter(this))
        {
            IsWaiting = true;
            Node.Send(source, new RowsGet(NewRequest(), group.Id, group.Configuration, after, keys));
            var timeout = Node.TimeoutFor(group.Configuration, keys.IsEmpty ? 0 : ExpectedBytes);
            WakeAfter(timeout * ConsensusNode.TimeoutFactor(failures));
        }
    }

    private void Complete(RowsReply? reply)
    {
        ForgetRequest();
        (IsWaiting, DueAt) = (false, Instant.Never);
        Node.RowRequests.Exit(this);
        var theirs = reply?.Report.Configuration;
        if (theirs?.Epoch > group.Configuration.Epoch) group.Learn(theirs);
        else if (reply is { Report.OffersRows: true } && group.Configuration.Equals(theirs)) OnRows(reply);
        else OnFailure();
    }
}
