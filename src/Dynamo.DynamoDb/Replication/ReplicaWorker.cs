using System.Collections.Concurrent;

namespace Dynamo.DynamoDb;

/// <summary>The background work of one replica. Each job has its own loop, so a slow peer delays no other.</summary>
/// <param name="local">The replica.</param>
/// <param name="leads">Returns whether this node is still the one to do the work.</param>
/// <param name="cancel">Stops the work.</param>
internal sealed class ReplicaWorker(LocalReplica local, Func<bool> leads, CancellationToken cancel)
{
    private static readonly TimeSpan SteadyInterval = TimeSpan.FromSeconds(2), RetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan BusyInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LogAfter = TimeSpan.FromSeconds(10), LogEvery = TimeSpan.FromMinutes(10);

    private readonly HashSet<(Job, ulong)> _started = [];
    private readonly ConcurrentDictionary<(Job Job, ulong Replica), string?> _errors = [];
    private readonly ConcurrentDictionary<ulong, PeerStatus> _peers = [];
    private readonly MarkerRemoval _markers = new(local);
    private volatile ReplicaSet? _set;
    private volatile bool _isStopped;

    private enum Job
    {
        Supervise,
        Lifecycle,
        Markers,
        Sync,
        Follow,
    }

    private TimeProvider Time => local.Service.Time;

    /// <summary>Runs until the replica is gone or another node takes over. It throws nothing.</summary>
    public Task Run() => Repeat(Job.Supervise, local.Id, Supervise);

    private async Task<TimeSpan> Supervise()
    {
        if (await ReadReplicas().ConfigureAwait(false) is not { } set) return TimeSpan.Zero;
        _set = set;
        var row = await local.Store.Read(ReplicaStatus.KeyOf(set)).ConfigureAwait(false);
        var stored = LocalReplica.Decode<ReplicaStatus>(row);
        Start(Job.Lifecycle, local.Id, Advance);
        Start(Job.Markers, local.Id, RemoveMarkers);
        foreach (var peer in set.Peers())
        {
            _peers.TryAdd(peer.Id, stored?.Of(peer.Id) ?? new PeerStatus(peer.Id, Time.GetUtcNow()));
            Start(Job.Sync, peer.Id, () => Sync(peer));
            if (set.Local().State == ReplicaState.Joining) continue;
            var follower = new Follower(local, peer);
            Start(Job.Follow, peer.Id, () => follower.Step(cancel));
        }

        var status = new ReplicaStatus(
            Time.GetUtcNow(), [.. set.Peers().Select(StatusOf)], _markers.Pending, ErrorOf(Job.Lifecycle, local.Id));
        var value = new Value { Body = TableCodec.Serialize(status) };
        await local.Store.CompareAndSet(ReplicaStatus.KeyOf(set), row?.Context ?? default, value).ConfigureAwait(false);
        return set.Local().State == ReplicaState.Joining ? BusyInterval : SteadyInterval;
    }

    // Returns null, and deletes the cursors and the status, once the replica is gone.
    private async Task<ReplicaSet?> ReadReplicas()
    {
        try
        {
            return (await local.Read().ConfigureAwait(false)).Replicas;
        }
        catch (ApiException error) when (error.Code == LocalReplica.GoneCode)
        {
            _isStopped = true;
            foreach (var key in (_set?.Members ?? []).Select(member => LocalReplica.KeyOf(local.Id, member.Id)))
            {
                if (await local.Store.Read(key).ConfigureAwait(false) is { } row)
                    await local.Store.CompareAndSet(key, row.Context, null).ConfigureAwait(false);
            }

            return null;
        }
    }

    private async Task<TimeSpan> Advance()
    {
        if (ReplicaLifecycle.IsDue(_set!)) await new ReplicaLifecycle(local).Step(cancel).ConfigureAwait(false);
        return BusyInterval;
    }

    private async Task<TimeSpan> RemoveMarkers() =>
        !ReplicaLifecycle.IsDue(_set!) && await _markers.Run(cancel).ConfigureAwait(false)
            ? TimeSpan.Zero
            : local.Store.Limits.RemoveMarkersEvery;

    private async Task<TimeSpan> Sync(Replica peer)
    {
        _peers[peer.Id] = await _peers[peer.Id].Refresh(local, peer).ConfigureAwait(false);
        return SteadyInterval;
    }

    private PeerStatus StatusOf(Replica peer) => _peers[peer.Id] is var known && known.Error is null
        ? known with { Error = ErrorOf(Job.Follow, peer.Id) ?? ErrorOf(Job.Sync, peer.Id) }
        : known;

    private string? ErrorOf(Job job, ulong replica) => _errors.GetValueOrDefault((job, replica));

    private void Start(Job job, ulong replica, Func<Task<TimeSpan>> step)
    {
        if (_started.Add((job, replica))) _ = Repeat(job, replica, step);
    }

    // A step returns the time until the next one.
    private async Task Repeat(Job job, ulong replica, Func<Task<TimeSpan>> step)
    {
        var (succeededAt, logAt) = (Time.GetTimestamp(), LogAfter);
        while (Continues() && (replica == local.Id || _set!.Follows(replica)))
        {
            var pause = job == Job.Markers ? local.Store.Limits.RemoveMarkersEvery : RetryInterval;
            try
            {
                pause = await step().ConfigureAwait(false);
                _errors[(job, replica)] = null;
            }
            catch (Exception error)
            {
                _errors[(job, replica)] = error.Message;
            }

            // Restarts cause brief errors, so only lasting ones are logged.
            var fault = ErrorOf(job, replica)
                ?? (job == Job.Sync ? _peers[replica].Error ?? _peers[replica].RemoteError : null);
            if (fault is null)
            {
                (succeededAt, logAt) = (Time.GetTimestamp(), pause + LogAfter);
            }
            else if (Time.GetElapsedTime(succeededAt) >= logAt && Continues())
            {
                logAt += LogEvery;
                local.Service.Warn($"The replication of {local.Name} is held up: {fault}");
            }

            await Task.Delay(pause, Time, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // Once one loop has stopped, all do, and a new worker starts them again.
    private bool Continues()
    {
        if (cancel.IsCancellationRequested || !leads()) _isStopped = true;
        return !_isStopped;
    }
}
