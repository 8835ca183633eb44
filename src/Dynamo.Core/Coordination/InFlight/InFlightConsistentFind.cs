using Dynamo.Core.Consensus;

namespace Dynamo.Core.Coordination;

/// <summary>A secondary index query of a consistent bucket. It reads the keys that voters disagree on.</summary>
internal sealed class InFlightConsistentFind(CoordinatingNode node, RequestOrigin origin, FindRequest request)
    : InFlightCalls(node, origin, "find", request.Timeout)
{
    private IndexCoordinator? _search;

    public override bool IsReadOnly => true;

    public override RequestTally Tally => default;

    protected override Instant NextDeadline => Instant.Min(base.NextDeadline, _search?.Deadline ?? Instant.Never);

    public override void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        base.OnMessage(from, message, now, effects);
        _search?.OnMessage(from, message, now, effects);
    }

    public override void OnTime(Instant now, Effects effects)
    {
        base.OnTime(now, effects);
        _search?.OnTime(now, effects);
    }

    public override void OnView(ClusterView view, Instant now, Effects effects)
    {
        _search?.OnView(view, now, effects);
        base.OnView(view, now, effects);
    }

    public override Outcome? Advance(Instant now, Effects effects)
    {
        if (_search is not { } search) return null;

        BeginStep(now, effects);
        while (search.TakeDoubtful() is { } key)
            this.ReadCommitted(key, ConsistentOperation.Read, read => search.OnRead(key, read, Now, Effects));
        return search.Outcome;
    }

    public override string Describe() => Operation;

    protected override void Begin()
    {
        _search = new IndexCoordinator(Origin.Id, request, Node.View!, Node.Settings.ReplicaTimeout, RequestDeadline)
        {
            ReadsDoubtfulKeys = true,
        };
        _search.Start(Now, Effects);
    }
}
