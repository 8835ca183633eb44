namespace Dynamo.DynamoDb;

/// <summary>Brings the stored status of an idle replica up to date for an operator.</summary>
/// <remarks>
/// The status can be minutes old. If the log has grown since, the peer either has those changes, as it does after an
/// announcement, or their signals were lost. Only an exchange with the peer tells which.
/// </remarks>
internal static class CurrentLag
{
    private const int MaxPolls = 20;

    // A replica that is not idle measures and stores its status more often.
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(5), PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Returns the status, in which a change that a peer has not confirmed counts as lag.</summary>
    public static async Task<ReplicaStatus?> Read(TableStore store, TableDefinition table)
    {
        var (stored, now) = (await ReplicaStatus.Read(store, table.Replicas!), store.Time.GetUtcNow());
        if (stored is null || !stored.Peers.Any(IsOld)) return stored;

        // The inbound lag is the peer's measurement, which is no more recent.
        List<PeerStatus> peers = [];
        foreach (var peer in stored.Peers)
        {
            peers.Add(IsOld(peer)
                ? await (peer with { InboundLagSeconds = null }).Measure(new TableLog(store, table), now)
                : peer);
        }

        var hasNewLag = peers.Zip(stored.Peers)
            .Any(static peer => peer is { First.BehindSince: not null, Second.BehindSince: null });
        return (hasNewLag ? await Exchange(store, table, stored) : null) ?? stored with { Peers = [.. peers] };

        bool IsOld(PeerStatus peer) => now - peer.At > MaxAge;
    }

    // Returns null unless the leading node measures every peer again within two seconds.
    private static async Task<ReplicaStatus?> Exchange(TableStore store, TableDefinition table, ReplicaStatus old)
    {
        var isKnown = store.Node.View()?.FormatLevel >= ReplicaSignals.MeasureLevel;
        store.Signals.Send(table, isKnown ? ReplicaSignal.Measure : ReplicaSignal.Needed);
        for (var i = 0; i < MaxPolls; i++)
        {
            await Task.Delay(PollInterval, store.Time);
            if (await ReplicaStatus.Read(store, table.Replicas!) is { } status
                && status.Peers.All(peer => peer.At != old.Of(peer.Id)?.At)) return status;
        }

        return null;
    }
}
