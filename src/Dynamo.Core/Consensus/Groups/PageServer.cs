namespace Dynamo.Core;

/// <summary>Responds to other voters' requests for a group's rows, within the <see cref="BackgroundBudget"/>.</summary>
internal sealed class PageServer(ConsensusNode node, ConsensusGroup group) : ConsensusTask(node)
{
    private readonly List<(NodeId From, RequestId Id, Message Request)> _queue = [];

    /// <summary>Returns whether a request bypasses the budget.</summary>
    /// <remarks>A client waits for a single key, and for a copy during which the group cannot vote.</remarks>
    public static bool IsUrgent(ConsensusGroup group, Message request) =>
        request is RowsGet { Keys.Length: 1 } || !group.VotesWhileSyncing;

    public void OnRequest(NodeId from, RequestId id, Message request)
    {
        if (IsUrgent(group, request))
        {
            Respond(from, request);
        }
        else if (!_queue.Exists(queued => queued.From == from && queued.Id == id))
        {
            _queue.Add((from, id, request));
            OnTimer();
        }
    }

    public override void OnTimer()
    {
        if (_queue.Count == 0 || !Node.Budget.TryEnter(this)) return;
        var (from, _, request) = _queue[0];
        if (!TryPrefetch(() => FetchPlans.ResponseTo(request))) return;
        _queue.RemoveAt(0);
        Respond(from, request);
        if (_queue.Count > 0) WakeAt(Node.Now);
    }

    private void Respond(NodeId to, Message request)
    {
        var response = request is PageGet page ? group.Rows.Respond(page) : group.Rows.Respond((RowsGet)request);
        if (response is not null) group.SendWhenDurable(to, response);
    }
}
