using System.Collections.Concurrent;

namespace Dynamo.DynamoDb;

/// <summary>The steps of one replica on one node. Each repeats by itself, so a slow peer delays no other.</summary>
internal sealed class ReplicaWorker(Replicator job, LocalReplica local, ReplicaSet first)
{
    private static readonly TimeSpan SteadyInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan BusyInterval = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentDictionary<ulong, PeerStatus> _peers = [];
    private readonly Dictionary<ulong, Follower> _followers = [];
    private readonly MarkerRemoval _markers = new(local);
    private volatile ReplicaSet _set = first;
    private long _changedAt = local.Service.Time.GetTimestamp();

    private enum Kind
    {
        Status,
        Lifecycle,
        Markers,
        Sync,
        Follow,
    }

    public ReplicaPace Pace { get; } = new(local.Store, key => local.Service.Jobs.Wake(job, key));

    public bool Leads => local.Nodes() is [var leader, ..] && leader == local.Service.Node.Self;

    /// <summary>Whether the replica's cursors and status have been deleted.</summary>
    public bool IsGone { get; private set; }

    private TimeProvider Time => local.Service.Time;

    private JobRunner Jobs => local.Service.Jobs;

    // This ends well before the peers that were woken become idle again.
    private bool HasNews => Time.GetElapsedTime(Volatile.Read(ref _changedAt)) < local.Store.Limits.IdleAfter / 3;

    /// <summary>Returns the steps for the replicas that a poll has listed.</summary>
    public IEnumerable<JobStep> Steps(ReplicaSet set, CancellationToken cancel)
    {
        Adopt(set);
        yield return Step(Kind.Status, local.Id, StoreStatus);
        yield return Step(Kind.Lifecycle, local.Id, () => Advance(cancel));
        var markers = Step(Kind.Markers, local.Id, () => RemoveMarkers(cancel));
        yield return markers with { RetryAfter = local.Store.Limits.RemoveMarkersEvery };
        foreach (var peer in set.Peers())
        {
            yield return Step(Kind.Sync, peer.Id, () => Sync(peer)) with { RetryAfter = SteadyInterval };
            if (set.Local().State == ReplicaState.Joining) continue;
            var follower = _followers.GetValueOrDefault(peer.Id) ?? (_followers[peer.Id] = new Follower(local, peer));
            yield return Step(Kind.Follow, peer.Id, () => Follow(peer, follower, cancel), follower.Sharing);
        }
    }

    /// <summary>Returns the step that cleans up after a replica that is no longer listed.</summary>
    public JobStep LastStep() => Step(Kind.Status, local.Id, StoreStatus) with { IsUrgent = true };

    public IEnumerable<(string Signal, Action Receive)> Receivers()
    {
        yield return (ReplicaSignals.NameOf(ReplicaSignal.Written, local.Id), OnChange);
        yield return (ReplicaSignals.NameOf(ReplicaSignal.Needed, local.Id), Pace.Wake);
        foreach (var (peer, follower) in _followers)
        {
            yield return (ReplicaSignals.NameOf(ReplicaSignal.Busy, peer), follower.Sharing.OnBusy);
            yield return (ReplicaSignals.NameOf(ReplicaSignal.Busy, peer), Pace.Wake);

            // A follower that backs off is not resting, so the pace does not wake it.
            var key = KeyOf(Kind.Follow, peer);
            yield return (ReplicaSignals.NameOf(ReplicaSignal.Needed, local.Id), () => Jobs.Wake(job, key));
        }
    }

    private string KeyOf(Kind kind, ulong replica) => $"{local.Id:x} {kind} {replica:x}";

    private string? ErrorOf(Kind kind, ulong replica) => Jobs.ErrorOf(job, KeyOf(kind, replica));

    private JobStep Step(Kind kind, ulong replica, Func<Task<TimeSpan>> run, ShardSharing? sharing = null)
    {
        var key = KeyOf(kind, replica);
        return new JobStep(null, key, local.Name, async () =>
        {
            // Another node's measurements will be newer than these.
            if (!Leads) _peers.Clear();
            try
            {
                var normal = IsAssigned() ? await run() : TimeSpan.Zero;
                var pause = Pace.PauseOf(key, normal, IsAssigned);

                // In an idle replica's turn, the status is stored after the measurements.
                return kind == Kind.Status && pause > normal ? pause + SteadyInterval : pause;
            }
            catch
            {
                Pace.Wake();
                throw;
            }
        });

        bool IsAssigned() => (Leads || sharing?.IsOn == true) && (replica == local.Id || _set.Follows(replica));
    }

    private void Adopt(ReplicaSet set)
    {
        var old = _set;
        _set = set;
        if (!old.Members.SequenceEqual(set.Members) || old.SettingsVersion != set.SettingsVersion
            || !VersionsOf(old).SequenceEqual(VersionsOf(set))) OnChange();
        if (ReplicaLifecycle.IsDue(set) && !ReplicaLifecycle.IsDue(old))
            Jobs.Wake(job, KeyOf(Kind.Lifecycle, local.Id));

        // An older node sends no signals.
        if ((ReplicaLifecycle.IsDue(set) || !set.MergesBySetting()) && Leads) Pace.Wake();

        static IEnumerable<Stamp> VersionsOf(ReplicaSet set) => (set.Overrides ?? []).Select(static own => own.Version);
    }

    private void OnChange()
    {
        var hadNews = HasNews;
        Volatile.Write(ref _changedAt, Time.GetTimestamp());
        Pace.Wake();
        if (hadNews) return;
        foreach (var peer in _set.Peers()) Jobs.Wake(job, KeyOf(Kind.Sync, peer.Id));
    }

    private async Task<TimeSpan> StoreStatus()
    {
        if (await ReadReplicas() is not { } set) return SteadyInterval;
        if (!set.Members.SequenceEqual(_set.Members)) Jobs.Wake();
        Adopt(set);
        var row = await local.Store.Read(ReplicaStatus.KeyOf(set));
        var stored = LocalReplica.Decode<ReplicaStatus>(row);
        var peers = set.Peers().Select(peer => StatusOf(peer, stored))
            .Select(known => known with { Error = known.Error ?? ErrorOf(Kind.Follow, known.Id) });
        var status =
            new ReplicaStatus(Time.GetUtcNow(), [.. peers], _markers.Pending, ErrorOf(Kind.Lifecycle, local.Id));
        var value = new Value { Body = TableCodec.Serialize(status with { Cycle = Pace.Cycle }) };
        await local.Store.CompareAndSet(ReplicaStatus.KeyOf(set), row?.Context ?? default, value);
        return set.Local().State == ReplicaState.Joining ? BusyInterval : SteadyInterval;
    }

    // Returns null, and deletes the cursors and the status, once the replica is gone.
    private async Task<ReplicaSet?> ReadReplicas()
    {
        try
        {
            return (await local.Read()).Replicas;
        }
        catch (ApiException error) when (error.Code == LocalReplica.GoneCode)
        {
            foreach (var key in _set.Members.Select(member => LocalReplica.KeyOf(local.Id, member.Id)))
            {
                if (await local.Store.Read(key) is { } row)
                    await local.Store.CompareAndSet(key, row.Context, null);
            }

            IsGone = true;
            Jobs.Wake();
            return null;
        }
    }

    private async Task<TimeSpan> Advance(CancellationToken cancel)
    {
        if (!ReplicaLifecycle.IsDue(_set)) return SteadyInterval;
        await new ReplicaLifecycle(local).Step(cancel);
        return BusyInterval;
    }

    private async Task<TimeSpan> RemoveMarkers(CancellationToken cancel) =>
        !ReplicaLifecycle.IsDue(_set) && await _markers.Run(cancel)
            ? TimeSpan.Zero
            : local.Store.Limits.RemoveMarkersEvery;

    private async Task<TimeSpan> Follow(Replica peer, Follower follower, CancellationToken cancel)
    {
        var startedAt = Time.GetTimestamp();
        var pause = await follower.Step(cancel);
        if (follower.IsAtEnd) return pause + Pace.BackoffOf(KeyOf(Kind.Follow, peer.Id), startedAt);
        if (Leads) Pace.Wake();
        return pause;
    }

    private async Task<TimeSpan> Sync(Replica peer)
    {
        var known = _peers.GetValueOrDefault(peer.Id)
            ?? StatusOf(peer, await ReplicaStatus.Read(local.Store, _set));
        var startedAt = Time.GetTimestamp();
        var isIdle = !HasNews && known.BehindSince is null && _set.MergesBySetting();
        PeerStatus next;
        try
        {
            next = _peers[peer.Id] = await known.Refresh(local, peer, isIdle);
        }
        catch (Exception error)
        {
            _peers[peer.Id] = known with { Error = error.Message };
            throw;
        }

        if (next.BehindSince is not null) Pace.Wake();
        if (next.Failures == 2 || (next.RemoteError is not null && known.RemoteError is null)) job.CheckAll();
        return (next.Error ?? next.RemoteError) is { } fault ? throw ApiException.Unavailable(fault)
            : SteadyInterval + Pace.BackoffOf(KeyOf(Kind.Sync, peer.Id), startedAt);
    }

    private PeerStatus StatusOf(Replica peer, ReplicaStatus? stored) =>
        _peers.GetOrAdd(peer.Id, stored?.Of(peer.Id) ?? new PeerStatus(peer.Id, Time.GetUtcNow()));
}
