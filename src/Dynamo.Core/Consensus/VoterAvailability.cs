namespace Dynamo.Core;

/// <summary>The voters that a coordinator avoids although the failure detector still reports them as reachable.</summary>
/// <remarks>
/// The failure detector needs seconds, and every write sent to a dead voter in that time has an unknown outcome.
/// An entry expires, because the notice that caused it may have been a late copy.
/// </remarks>
internal sealed class VoterAvailability(NodeSettings settings)
{
    private const int ReplicaTimeoutsToAvoid = 10;

    private readonly Dictionary<NodeId, (Instant Until, bool IsStopping)> _avoided = [];

    /// <summary>Notes that a voter is about to stop, so that it gets no more calls.</summary>
    public void OnStopping(NodeId voter, Instant now) => _avoided[voter] = (ExpiryFrom(now), true);

    /// <summary>Notes that the connection to a voter has closed, so that it is tried after the others.</summary>
    public void OnDisconnected(NodeId voter, Instant now) => _avoided[voter] = (ExpiryFrom(now), IsStopping(voter, now));

    /// <summary>Forgets what was known about a voter's previous process.</summary>
    public void OnRestarted(NodeId voter) => _avoided.Remove(voter);

    public bool IsStopping(NodeId voter, Instant now) => IsAvoided(voter, now) && _avoided[voter].IsStopping;

    public bool IsAvoided(NodeId voter, Instant now) => _avoided.TryGetValue(voter, out var entry) && now < entry.Until;

    private Instant ExpiryFrom(Instant now) => now + (settings.ReplicaTimeout * ReplicaTimeoutsToAvoid);
}
