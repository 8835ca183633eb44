using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>Spreads the shards of a busy peer over the nodes. Any choice is safe, so they need not agree.</summary>
/// <remarks>The leader also takes each shard that no other node advances, and so meets every lasting error.</remarks>
internal sealed class ShardSharing(LocalReplica local, ulong peer)
{
    private const int StepsUntilTakeover = 3;

    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(10), MinTakeover = TimeSpan.FromSeconds(1);

    // The latest known position of each shard, and the time at which another node had last advanced it.
    private (ShardPosition At, long Since)[] _shards = [];
    private TimeSpan _stepTime;
    private long _busyAt = long.MinValue;

    public bool IsOn =>
        Volatile.Read(ref _busyAt) is not long.MinValue and var at && Time.GetElapsedTime(at) < Lifetime;

    private TimeProvider Time => local.Service.Time;

    /// <summary>Handles <see cref="ReplicaSignal.Busy"/>, on any thread.</summary>
    public void OnBusy() => Volatile.Write(ref _busyAt, Time.GetTimestamp());

    /// <summary>Returns this node's shards for a cursor that was just read, or null for the whole cursor.</summary>
    public ImmutableArray<int>? Choose(ReplicaCursor? cursor)
    {
        var (nodes, now) = (local.Nodes(), Time.GetTimestamp());
        var rank = nodes.IndexOf(local.Service.Node.Self);
        if (cursor is not { Copy: null } || rank < 0) return rank == 0 ? null : [];
        _shards = [.. cursor.Shards.Select((at, i) => _shards.ElementAtOrDefault(i).At == at ? _shards[i] : (at, now))];
        var takeover = MinTakeover + (StepsUntilTakeover * _stepTime);
        return [.. Enumerable.Range(0, _shards.Length).Where(i =>
            i % nodes.Count == rank || (rank == 0 && Time.GetElapsedTime(_shards[i].Since) > takeover))];
    }

    /// <summary>Notes a stored step, and asks for help if applying it, not the link, was the limit.</summary>
    public void OnStep(PullRequest pull, ChangeBatch batch, StepCost cost)
    {
        _stepTime = cost.Pulling + cost.Applying;
        if (pull.Shards is null) _shards = [];
        foreach (var i in pull.Shards ?? []) _shards[i].At = batch.Next.Shards[i];
        if (pull.Cursor is not { Copy: null } from || batch.Next.Copy is not null) return;

        var minItems = local.Store.Limits.MinSharedItems;
        var scale = (double)from.Shards.Length / (pull.Shards?.Length ?? from.Shards.Length);
        var advanced = from.Shards.Zip(batch.Next.Shards).Count(static shard => shard.First != shard.Second);
        var isBusy = cost.Items * scale >= minItems && cost.Applying * scale > cost.Pulling && advanced * scale > 1;
        if ((isBusy || minItems == 0) && local.Nodes() is [var leader, _, ..] && leader == local.Service.Node.Self)
            local.Signal(ReplicaSignal.Busy, peer);
    }
}

/// <summary>The items that a follower's step has received, and the time for fetching and for applying them.</summary>
internal record struct StepCost(int Items, TimeSpan Pulling, TimeSpan Applying);
