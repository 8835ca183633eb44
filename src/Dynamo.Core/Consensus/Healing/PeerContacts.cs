namespace Dynamo.Core;

/// <summary>Measures for how long each peer has been reachable or silent, since this process started.</summary>
/// <remarks>It adds up bounded intervals, so neither a clock step nor a suspension counts as silence.</remarks>
internal sealed class PeerContacts(NodeSettings settings)
{
    private Dictionary<NodeId, (bool IsReachable, TimeSpan Since)> _peers = [];
    private Instant? _lastTime;
    private TimeSpan _elapsed;

    public void OnTime(Instant now)
    {
        _elapsed += TimeSpan.FromTicks(Math.Clamp((now - (_lastTime ?? now)).Ticks, 0, 2 * settings.PingEvery.Ticks));
        _lastTime = now;
    }

    public void OnView(ClusterView view) => _peers = view.Peers.ToDictionary(static peer => peer, peer =>
        _peers.TryGetValue(peer, out var known) && known.IsReachable == view.IsReachable(peer)
            ? known
            : (view.IsReachable(peer), _elapsed));

    /// <summary>Returns the time since a peer's reachability changed, or zero for any other node.</summary>
    public TimeSpan DurationOf(NodeId peer) =>
        _peers.TryGetValue(peer, out var known) ? _elapsed - known.Since : TimeSpan.Zero;
}
