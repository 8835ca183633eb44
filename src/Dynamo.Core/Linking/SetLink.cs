namespace Dynamo.Core;

/// <summary>A link that a node's settings ask for: it is made once, and from then on it is the operator's as any other.</summary>
/// <remarks>So a link that was paused or removed stays so when nodes start again with the same settings.</remarks>
/// <param name="name">What the other cluster is called here.</param>
/// <param name="id">The link's number.</param>
/// <param name="address">Where the other cluster is.</param>
internal sealed class SetLink(string name, ulong id, string address)
{
    // Members take turns, since a second commit of the same would only be one more change for all to agree on.
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(3);
    private Instant _possibleSince = Instant.Never;

    /// <summary>Makes it if it can be made now.</summary>
    /// <param name="ring">What this node knows of its cluster.</param>
    /// <param name="there">The other cluster and its format level, as a node there has told; null when none has.</param>
    /// <param name="now">The time.</param>
    /// <param name="effects">Receives what is to be done.</param>
    /// <returns>Null when the cluster has it, or has had it; else why not, one sentence, or "" when it is another member's turn.</returns>
    public string? GoOn(RingKeeper ring, (Founding Founding, int FormatLevel)? there, Instant now, Effects effects)
    {
        var history = ring.Membership.History;
        if (history.Commits.Any(commit => commit.Changes.Any(change => change is MembershipChange.Link link && link.With.Id == id))) return null;
        if (ring.View is not { SelfIndex: >= 0 } view) return "This node is no member yet.";
        if (there is not var (founding, level)) return $"No node of {name} answers.";
        if (Obstacle(ring, view, founding, level) is { Length: > 0 } obstacle)
        {
            _possibleSince = Instant.Never;
            return obstacle;
        }

        _possibleSince = Instant.Min(_possibleSince, now);
        if (now < _possibleSince + (Turn * view.SelfIndex)) return "";
        var change = new MembershipChange.Link(new ClusterLink(name, founding.ClusterId, id, address), new ChangeOrigin(view.Self, "settings", now));
        var refusal = ring.Stage(change, force: false);
        if (refusal.Length == 0) refusal = ring.Commit(ring.Plan(), effects);
        ring.Membership.Staged.Clear();
        return refusal.Length == 0 ? null : refusal;
    }

    private string Obstacle(RingKeeper ring, ClusterView view, Founding there, int level) =>
        level < ClusterLink.Level ? $"Not all nodes of {name} are known to run a version that knows of links."
        : Agreement.ComparePartitions(view.Ring.PartitionCount, name, there.PartitionCount) is { Length: > 0 } differ ? differ
        // One that is away may know that the link was made, and has ended.
        : view.Everybody.Any(node => !view.IsReachable(node)) ? "Not every member can be reached."
        : !ring.Membership.Staged.Changes.IsEmpty ? $"Changes of the membership are staged at {view.Self}: commit or clear them first."
        : "";
}
