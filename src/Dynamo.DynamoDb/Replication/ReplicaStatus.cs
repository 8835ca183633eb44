using System.Collections.Immutable;
using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>The stored measurements of a replica, for operators and for trimming. No safety rule uses them.</summary>
/// <param name="At">The time at which they were stored.</param>
/// <param name="Peers">The progress of each peer.</param>
/// <param name="Markers">See <see cref="MarkerRemoval.Pending"/>.</param>
/// <param name="Error">The error that holds up the replica's creation or deletion, or null.</param>
internal sealed record ReplicaStatus(DateTimeOffset At, ImmutableArray<PeerStatus> Peers, int Markers, string? Error)
{
    private static readonly TimeSpan MaxRetention = TimeSpan.FromHours(24), StaleAfter = TimeSpan.FromMinutes(1);

    /// <inheritdoc cref="ReplicaWorker.Cycle"/>
    public TimeSpan Cycle { get; init; }

    public static Key KeyOf(ReplicaSet set) => LocalReplica.KeyOf(set.Self, set.Self);

    public static async Task<ReplicaStatus?> Read(TableStore store, ReplicaSet set) =>
        LocalReplica.Decode<ReplicaStatus>(await store.Read(KeyOf(set)));

    /// <summary>Returns the age up to which the peers need a table's log. A peer that misses a page copies.</summary>
    public static async Task<TimeSpan> RetentionOf(TableStore store, TableDefinition table, DateTimeOffset now)
    {
        if (table.Replicas is not { Detached: null } set || set.Peers() is not [_, ..] peers) return TimeSpan.Zero;
        var status = await Read(store, set);
        var age = peers.Max(peer =>
            status?.Of(peer.Id) is { } known ? now - (known.BehindSince ?? known.At) + StaleAfter : MaxRetention);
        return age < MaxRetention ? age : MaxRetention;
    }

    /// <summary>Returns the state of a table's replication, or null if it has no replica elsewhere.</summary>
    public static async Task<ReplicationSummary?> Summarize(TableStore store, TableDefinition table, DateTimeOffset now)
    {
        if (table.Replicas is not { } set) return null;
        var local = set.Local();
        if (set.Detached is not null) return new(table.Region, "DETACHED", 0, table.WhyReadOnly(), []);
        if (set.Peers().Count == 0) return null;
        ReplicaStatus? status = null;
        string? error;
        try
        {
            status = await CurrentLag.Read(store, table);
            error = status is null ? "Replication has not started. Every node needs dynamo.dynamodb.peers."
                : now - status.At > StaleAfter + status.Cycle
                    ? $"No node has reported since {status.At:u}. Every node needs dynamo.dynamodb.peers."
                : status.Error;
        }
        catch (ApiException failure)
        {
            error = $"The status cannot be read. {failure.Message}";
        }

        var peers = set.Peers().OrderBy(static peer => peer.Region, StringComparer.Ordinal).Select(peer =>
            status?.Of(peer.Id)?.Summarize(peer, store.Node.Ring.PartitionCount) ?? new(peer.Region, peer.Status()));
        return new(local.Region, local.Status(), status?.Markers ?? 0, error, [.. peers]);
    }

    public PeerStatus? Of(ulong peer) => Peers.FirstOrDefault(known => known.Id == peer);
}

/// <summary>The progress of a peer in the local replica's log.</summary>
/// <param name="Id">The peer's id.</param>
/// <param name="At">The time of the measurement.</param>
internal sealed record PeerStatus(ulong Id, DateTimeOffset At)
{
    /// <summary>The cursor that the peer has last confirmed, or null.</summary>
    public ReplicaCursor? Cursor { get; init; }

    public DateTimeOffset? ContactAt { get; init; }

    /// <summary>The time of the oldest published change that the peer lacks, or null if it lacks none.</summary>
    public DateTimeOffset? BehindSince { get; init; }

    public long BytesBehind { get; init; }

    /// <summary>The lag of the opposite direction, as the peer has reported it, or null.</summary>
    public double? InboundLagSeconds { get; init; }

    public string? Error { get; init; }

    /// <summary>A fault that the peer's report shows, or null. It is not reported back to the peer.</summary>
    public string? RemoteError { get; init; }

    /// <summary>The number of consecutive exchanges that have failed.</summary>
    public int Failures { get; init; }

    /// <summary>The time of the first of them, or null. An idle table's last contact can be minutes earlier.</summary>
    public DateTimeOffset? FailingSince { get; init; }

    public bool MayBeLost() => At - (FailingSince ?? ContactAt) > TimeSpan.FromMinutes(5);

    public double LagSeconds() => Math.Max(0, (At - (BehindSince ?? At)).TotalSeconds);

    /// <summary>Exchanges reports with a peer, and measures its lag even if that fails.</summary>
    public async Task<PeerStatus> Refresh(LocalReplica local, Replica peer, bool isIdle)
    {
        PeerStatus next;
        try
        {
            var report = await local.Sync(peer, isIdle: isIdle);
            var now = local.Service.Time.GetUtcNow();
            next = this with { Cursor = report.Cursor, InboundLagSeconds = report.LagSeconds, ContactAt = now };
            next = next with { Error = null, RemoteError = FaultOf(peer, report, local.Service.MaxValueBytes) };
            next = next with { Failures = 0, FailingSince = null };
        }
        catch (ApiException error)
        {
            next = this with { InboundLagSeconds = null, Error = error.Message, Failures = Failures + 1 };
            next = next with { FailingSince = FailingSince ?? local.Service.Time.GetUtcNow() };
        }

        try
        {
            return await next.Measure(local.Log, local.Service.Time.GetUtcNow());
        }
        catch (ApiException error)
        {
            return next with { Error = next.Error ?? error.Message };
        }
    }

    public PeerSummary Summarize(Replica peer, int partitions) => new(peer.Region, peer.Status())
    {
        LagSeconds = LagSeconds(),
        InboundLagSeconds = InboundLagSeconds,
        BytesBehind = BytesBehind,
        CopyProgress = Cursor is null ? 0 : Cursor.Copy?.Partition / (double)partitions,
        LastContact = ContactAt,
        Error = Error ?? RemoteError,
    };

    /// <summary>Measures the lag from the cursor that the peer has last confirmed.</summary>
    public async Task<PeerStatus> Measure(TableLog log, DateTimeOffset now)
    {
        var extent = await log.ReadExtent();
        List<DateTimeOffset?> oldest = [Cursor is { Copy: null } ? null : BehindSince ?? now];
        var bytes = 0L;
        foreach (var (shard, (at, start, end)) in (Cursor?.Shards ?? []).Zip(extent.Starts, extent.Ends).Index())
        {
            if (at.Page >= end.Page) continue;
            bytes += (end.Bytes - start.Bytes) / Math.Max(1, end.Page - start.Page) * (end.Page - at.Page);
            oldest.Add((await log.Read(shard, at.Page, 1)).Pages is [var page]
                ? DateTimeOffset.UnixEpoch + TimeSpan.FromMicroseconds(page.Entries[0].Change.Time)
                : BehindSince ?? now);
        }

        return this with { At = now, BehindSince = oldest.Min(), BytesBehind = bytes };
    }

    // Every item fits into the default limit, so limits above it may differ.
    private static string? FaultOf(Replica peer, ReplicaReport report, int maxValueBytes) =>
        report.Error is { } error ? $"{peer.Region} reports: {error}"
        : report.MaxValueBytes < Math.Min(maxValueBytes, NodeSettings.Standard.MaxValueBytes)
            ? $"{peer.Region} stores values of at most {report.MaxValueBytes} bytes, and this region {maxValueBytes}, "
                + "so a large item would stop replication. Set the same max-value-bytes in both."
        : null;
}
