using System.Collections.Concurrent;

namespace Dynamo.DynamoDb;

/// <summary>The steps of one replica on one node. Each repeats by itself, so a slow peer delays no other.</summary>
internal sealed class ReplicaWorker(Replicator job, LocalReplica local, ReplicaSet first)
{
    // After this many writes in quick succession, polling costs less than announcing each.
    private const int MaxAnnouncedStreak = 8;

    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(3), MaxCycle = TimeSpan.FromMinutes(4);
    private static readonly TimeSpan SteadyInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan BusyInterval = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentDictionary<ulong, PeerStatus> _peers = [];
    private readonly Dictionary<ulong, PeerLink> _links = [];
    private readonly SignalSeries _writes = new(local.Service.Time);
    private readonly MarkerRemoval _markers = new(local);
    private volatile ReplicaSet _set = first;
    private long _changedAt = local.Service.Time.GetTimestamp(), _wokenAt = local.Service.Time.GetTimestamp();
    private volatile string[] _keys = [];
    private double _phase;
    private bool _wasLeading;

    private enum Kind
    {
        Status,
        Lifecycle,
        Markers,
        Sync,
        Follow,
        Announce,
    }

    /// <summary>The time between two turns while the replica is idle. It is zero for the only global table.</summary>
    public TimeSpan Cycle { get; private set; }

    public bool Leads => local.Owners.IsLedBy(local.Service.Node);

    /// <summary>Whether the replica's cursors and status have been deleted.</summary>
    public bool IsGone { get; private set; }

    private TimeProvider Time => local.Service.Time;

    private JobRunner Jobs => local.Service.Jobs;

    // This ends well before the peers that were woken become idle again.
    private bool HasNews => Time.GetElapsedTime(Volatile.Read(ref _changedAt)) < local.Store.Limits.IdleAfter / 3;

    private bool IsIdle =>
        Cycle > TimeSpan.Zero && Time.GetElapsedTime(Volatile.Read(ref _wokenAt)) >= local.Store.Limits.IdleAfter;

    /// <summary>Returns the steps for the replicas that a poll has listed.</summary>
    public List<JobStep> Steps(ReplicaSet set, CancellationToken cancel)
    {
        Adopt(set);
        var markers = Step(Kind.Markers, local.Id, async () => UntilTurn(await RemoveMarkers(cancel)));
        List<JobStep> steps =
        [
            Step(Kind.Status, local.Id, StoreStatus),
            Step(Kind.Lifecycle, local.Id, async () => UntilTurn(await Advance(cancel))),
            markers with { RetryAfter = local.Store.Limits.RemoveMarkersEvery },
        ];
        foreach (var peer in set.Peers())
        {
            var link = _links.GetValueOrDefault(peer.Id) ?? (_links[peer.Id] = new PeerLink(local, peer));
            steps.Add(Step(Kind.Sync, peer.Id, () => Sync(peer, link)) with { RetryAfter = SteadyInterval });
            if (set.Local().State == ReplicaState.Joining) continue;
            steps.Add(Step(Kind.Announce, peer.Id, () => Announce(peer, link)));
            var follow = Step(Kind.Follow, peer.Id, () => Follow(link, cancel));
            steps.Add(follow with { Helps = () => link.Follower.Sharing.IsOn });
        }

        _keys = [.. steps.Select(static step => step.Key)];
        return steps;
    }

    /// <summary>Sets the fraction of the cycle at which the replica has its turn.</summary>
    public void SetTurn(double phase, int tables)
    {
        _phase = phase;
        Cycle = new(Math.Clamp(Turn.Ticks * (tables - 1), local.Store.Limits.MinIdleCycle.Ticks, MaxCycle.Ticks));
    }

    /// <summary>Runs each idle step once.</summary>
    public void TakeTurn()
    {
        foreach (var key in _keys) Jobs.Resume(job, key);
    }

    // Signals may have been lost, and another leader's measurements are newer than these.
    public void OnMembersChanged()
    {
        if (!_wasLeading) _peers.Clear();
        _wasLeading = Leads;
        Wake();
    }

    /// <summary>Returns the step that cleans up after a replica that is no longer listed.</summary>
    public JobStep LastStep() => Step(Kind.Status, local.Id, StoreStatus) with { IsUrgent = true };

    public IEnumerable<(string Signal, Action Receive)> Receivers()
    {
        var written = ReplicaSignals.NameOf(ReplicaSignal.Written, local.Id);
        yield return (written, OnWrite);
        yield return (written + ReplicaSignals.Repeated, IfMissed(_writes, OnWrite));
        yield return (ReplicaSignals.NameOf(ReplicaSignal.Needed, local.Id), Wake);
        foreach (var (peer, link) in _links)
        {
            yield return (ReplicaSignals.NameOf(ReplicaSignal.Measure, local.Id), () => Measure(peer, link));
            yield return (ReplicaSignals.NameOf(ReplicaSignal.Busy, peer), link.Follower.Sharing.OnBusy);
            yield return (ReplicaSignals.NameOf(ReplicaSignal.Busy, peer), Wake);

            // These also end the pause for a congested link.
            var announced = ReplicaSignals.NameOf(ReplicaSignal.Announced, peer);
            Action pull = () => Jobs.Wake(job, KeyOf(Kind.Follow, peer));
            var expect = link.Announcements.Add + pull;
            yield return (ReplicaSignals.NameOf(ReplicaSignal.Needed, local.Id), pull);
            yield return (announced, expect);
            yield return (announced + ReplicaSignals.Repeated, IfMissed(link.Announcements, expect));
        }

        static Action IfMissed(SignalSeries series, Action receive) => () =>
        {
            if (series.HasMissedOne) receive();
        };
    }

    private string KeyOf(Kind kind, ulong replica) => $"{local.Id:x} {kind} {replica:x}";

    private string? ErrorOf(Kind kind, ulong replica) => Jobs.ErrorOf(job, KeyOf(kind, replica));

    private JobStep Step(Kind kind, ulong replica, Func<Task<StepPause>> run)
    {
        return new JobStep(TaskKinds.Replication, KeyOf(kind, replica), local.Name, Run) { Owners = local.Owners };

        async Task<StepPause> Run()
        {
            try
            {
                return replica == local.Id || _set.Follows(replica) ? await run() : new(TimeSpan.Zero, MaxCycle);
            }
            catch
            {
                // The peer reports this error too, so it must not stay idle.
                if (kind == Kind.Follow) OnChange();
                else Wake();
                throw;
            }
        }
    }

    // Idle replicas take turns, so that many cost as much as one.
    private StepPause UntilTurn(TimeSpan pause)
    {
        var cycle = Cycle;
        if (!IsIdle || cycle == TimeSpan.Zero) return pause;
        var elapsedShare = (((Time.GetElapsedTime(0) + pause) / cycle) + _phase) % 1;
        return new StepPause(pause, cycle * (1 - elapsedShare));
    }

    private void Wake()
    {
        Volatile.Write(ref _wokenAt, Time.GetTimestamp());
        TakeTurn();
    }

    // Unlike a wake-up, this costs one exchange, so that monitoring does not keep the written tables busy.
    private void Measure(ulong peer, PeerLink link)
    {
        link.IsStatusAwaited = true;
        Jobs.Resume(job, KeyOf(Kind.Sync, peer));
    }

    private void OnWrite()
    {
        _writes.Add();
        if (_writes.Streak >= MaxAnnouncedStreak || !_set.AnnouncesWrites()) OnChange();
        else foreach (var peer in _set.Peers()) Jobs.Resume(job, KeyOf(Kind.Announce, peer.Id));
    }

    // A failure wakes the replica, whose exchanges then wake the peer, so the call is not repeated.
    private async Task<StepPause> Announce(Replica peer, PeerLink link)
    {
        var (before, writes) = (link.Announced, _writes.Count);
        link.Announced = writes;
        if (before != writes && _writes.Streak <= MaxAnnouncedStreak && _set.AnnouncesWrites())
            await local.Call<bool>(peer, new AnnounceRequest(peer.Region));
        return new StepPause(TimeSpan.Zero, MaxCycle);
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
        if ((ReplicaLifecycle.IsDue(set) || !set.MergesBySetting()) && Leads) Wake();

        static IEnumerable<Stamp> VersionsOf(ReplicaSet set) => (set.Overrides ?? []).Select(static own => own.Version);
    }

    private void OnChange()
    {
        var hadNews = HasNews;
        Volatile.Write(ref _changedAt, Time.GetTimestamp());
        Wake();
        if (hadNews) return;
        foreach (var peer in _set.Peers()) Jobs.Wake(job, KeyOf(Kind.Sync, peer.Id));
    }

    private async Task<StepPause> StoreStatus()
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
        var value = new Value { Body = TableCodec.Serialize(status with { Cycle = Cycle }) };
        await local.Store.CompareAndSet(ReplicaStatus.KeyOf(set), row?.Context ?? default, value);
        var pause = UntilTurn(set.Local().State == ReplicaState.Joining ? BusyInterval : SteadyInterval);

        // In an idle replica's turn, the status is stored after the measurements.
        return pause.Idle > TimeSpan.Zero ? pause with { Idle = pause.Idle + SteadyInterval } : pause;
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

    private async Task<StepPause> Follow(PeerLink link, CancellationToken cancel)
    {
        var (startedAt, announced) = (Time.GetTimestamp(), link.Announcements.Count);
        var pause = await link.Follower.Step(cancel);
        var isSingle = link.Announcements.Streak == 1;
        if (!link.Follower.IsAtEnd)
        {
            // These are probably the changes of the announced write, so one later check is enough.
            var isComplete = isSingle && link.Pulled != announced && pause > TimeSpan.Zero && IsIdle;
            link.Pulled = announced;
            return new StepPause(pause, isComplete ? SteadyInterval : TimeSpan.Zero);
        }

        // A write is announced before it commits, so it can reach the log after the first pull.
        var congestion = link.Pulls.PauseAfter(Time.GetElapsedTime(startedAt), Cycle);
        var usual = UntilTurn(pause + congestion);
        var expectsMore = link.Announcements.IsWithin(local.Store.Limits.IdleAfter)
            && (link.Pulled != announced || !isSingle);
        var first = ReplicaSignals.AnnounceEvery + congestion;
        return expectsMore ? new StepPause(first, usual.Min + usual.Idle - first, BacksOff: true) : usual;
    }

    private async Task<StepPause> Sync(Replica peer, PeerLink link)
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

        if (link.IsStatusAwaited)
        {
            link.IsStatusAwaited = false;
            Jobs.Wake(job, KeyOf(Kind.Status, local.Id));
        }

        if (next.BehindSince is not null) Wake();
        if (next.Failures == 2 || (next.RemoteError is not null && known.RemoteError is null)) job.CheckAll();
        return (next.Error ?? next.RemoteError) is { } fault ? throw ApiException.Unavailable(fault)
            : UntilTurn(SteadyInterval + link.Syncs.PauseAfter(Time.GetElapsedTime(startedAt), Cycle));
    }

    private PeerStatus StatusOf(Replica peer, ReplicaStatus? stored) =>
        _peers.GetOrAdd(peer.Id, stored?.Of(peer.Id) ?? new PeerStatus(peer.Id, Time.GetUtcNow()));
}
