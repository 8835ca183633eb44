namespace Dynamo.Core;

/// <summary>A link declared in a node's settings, which is created once and then managed like any other.</summary>
/// <remarks>A link that an operator paused or removed therefore stays that way after a restart.</remarks>
/// <param name="name">The local name of the remote cluster.</param>
/// <param name="id">The link id.</param>
/// <param name="address">The remote cluster's address.</param>
internal sealed class ConfiguredLink(string name, ulong id, string address)
{
    // Members try in turn, to avoid committing the same membership change several times.
    private static readonly TimeSpan DelayPerMember = TimeSpan.FromSeconds(3);
    private Instant _possibleSince = Instant.Never;

    /// <summary>Attempts to create the link.</summary>
    /// <param name="ring">The local membership state.</param>
    /// <param name="remote">The remote bootstrap configuration and protocol level, or null if unknown.</param>
    /// <param name="now">The current time.</param>
    /// <param name="effects">Receives the effects.</param>
    /// <returns>Null if the link was ever created, "" until this node's turn, or else an error message.</returns>
    public string? TryCreate(ClusterViewManager ring, (Founding Founding, int FormatLevel)? remote, Instant now, Effects effects)
    {
        var history = ring.Membership.History;
        if (history.Commits.Any(commit => commit.Changes.Any(change => change is MembershipChange.Link link && link.With.Id == id))) return null;
        if (ring.View is not { SelfIndex: >= 0 } view) return "This node is not a member yet.";
        if (remote is not var (founding, level)) return $"No node of {name} is responding.";
        if (Obstacle(ring, view, founding, level) is { Length: > 0 } obstacle)
        {
            _possibleSince = Instant.Never;
            return obstacle;
        }

        _possibleSince = Instant.Min(_possibleSince, now);
        if (now < _possibleSince + (DelayPerMember * view.SelfIndex)) return "";
        var change = new MembershipChange.Link(new ClusterLink(name, founding.ClusterId, id, address), new ChangeOrigin(view.Self, "settings", now));
        var error = ring.Stage(change, force: false);
        if (error.Length == 0) error = ring.Commit(ring.Plan(), effects);
        ring.Membership.Staged.Clear();
        return error.Length == 0 ? null : error;
    }

    private string Obstacle(ClusterViewManager ring, ClusterView view, Founding remote, int level) =>
        level < ClusterLink.Level ? $"Not all nodes of {name} are known to run a version that supports links."
        : LinkCompatibility.ComparePartitions(view.Ring.PartitionCount, name, remote.PartitionCount) is { Length: > 0 } mismatch ? mismatch
        // An unreachable member may know that the link was already created and then removed.
        : view.Everybody.Any(node => !view.IsReachable(node)) ? "Not every member can be reached."
        : !ring.Membership.Staged.Changes.IsEmpty ? $"Membership changes are staged on {view.Self}: commit or clear them first."
        : "";
}
