using System.Collections.Concurrent;

namespace Dynamo.DynamoDb;

/// <summary>Pulls a peer's changes into the local replica. Several nodes may do so at once.</summary>
internal sealed class Follower(LocalReplica local, Replica peer)
{
    // Unlike a response, a request must arrive within a fixed time.
    private const int MaxWantedBytes = 16 << 10;

    // The pause between two requests is this fraction of the time for which the peer has been idle.
    private const int IdleDivisor = 16, MaxRelayWaits = 5;
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(100), MaxPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SkipRelayWaitsFor = TimeSpan.FromSeconds(30);

    private readonly StoredCursor _cursor = new(local, peer.Id);
    private ulong _process;
    private long _changedAt = local.Service.Time.GetTimestamp();
    private long? _relayWaitFailedAt;
    private StepCost _cost;

    public ShardSharing Sharing { get; } = new(local, peer.Id);

    /// <summary>Whether the latest step has found no change.</summary>
    public bool IsAtEnd { get; private set; }

    private TimeProvider Time => local.Service.Time;

    private ImageWriter Writer => field ??= new(local, peer, _cursor);

    /// <summary>Applies the next batch of changes, and returns the time to wait before the following one.</summary>
    public async Task<TimeSpan> Step(CancellationToken cancel)
    {
        // A rejected key can be in any shard, and its write is safe only if that shard's position is unchanged.
        var rejected = Writer.TakeRejected();
        var isShared = Sharing.IsOn && rejected is null;

        // The process stays unknown unless this step succeeds, so the cursor is read and verified after any failure.
        var process = isShared ? 0 : _process;
        (_process, IsAtEnd) = (0, false);
        try
        {
            if (process == 0) await _cursor.Load();
            _cursor.Shards = isShared ? Sharing.Choose(_cursor.Value) : null;
            var set = (await local.Get()).Replicas!;
            var isFirstCopy = await local.FirstCopy.IsUnfinished(set);
            if (_cursor.Shards is [] || (isFirstCopy && !local.FirstCopy.TryTake(set, peer.Id))) return MaxPause / 2;
            var pull = new PullRequest(peer.Region, _cursor.Value, process)
            {
                Rejected = rejected,
                Shards = _cursor.Shards,
                TakesOffers = !isFirstCopy && set.MergesBySetting(),
            };
            return await Pull(pull, cancel);
        }
        catch
        {
            local.FirstCopy.Release(peer.Id);
            throw;
        }
    }

    private async Task<TimeSpan> Pull(PullRequest pull, CancellationToken cancel)
    {
        _cost = default;
        var batch = await Fetch(pull);

        // A copy waits until the sharing has ended, because its source must first check all shards for a rollback.
        if (pull.Shards is not null && batch.Next.Copy is not null) return MaxPause;
        if (!await Apply(batch, cancel)) return MinPause;
        if (batch.Offers is not null && !await FetchOffered(batch, cancel)) return MinPause;
        IsAtEnd = _cursor.IsAt(batch.Next);
        if (!IsAtEnd)
        {
            if (!await _cursor.Advance(batch.Next)) return MinPause;
            _changedAt = Time.GetTimestamp();

            // A peer that makes offers can also read single shards.
            if (pull.TakesOffers) Sharing.OnStep(pull, batch, _cost);
        }

        if (pull.Shards is null) _process = batch.Process;
        var idle = Time.GetElapsedTime(_changedAt).Ticks;
        return TimeSpan.FromTicks(batch.HasMore ? 0 : Math.Clamp(idle / IdleDivisor, MinPause.Ticks, MaxPause.Ticks));
    }

    private async Task<ChangeBatch> Fetch(PullRequest pull)
    {
        var startedAt = Time.GetTimestamp();
        var batch = await local.Call<ChangeBatch>(peer, pull);
        _cost.Pulling += Time.GetElapsedTime(startedAt);
        return batch;
    }

    private async Task<bool> Apply(ChangeBatch batch, CancellationToken cancel)
    {
        var startedAt = Time.GetTimestamp();
        var isApplied = await Writer.Apply(batch, cancel);
        _cost.Applying += Time.GetElapsedTime(startedAt);
        _cost.Items += batch.Images.Length;
        return isApplied;
    }

    // Returns false if the batch is outdated.
    private async Task<bool> FetchOffered(ChangeBatch offering, CancellationToken cancel)
    {
        var table = await local.Get();
        var missing = await Missing(Offers.Decode(table.Bucket, offering.Offers), cancel);

        // A relayed write is probably on its way from its writer, so it is not fetched while such writes arrive.
        for (var waits = 0; waits < MaxRelayWaits && offering.Next.Copy is null && missing.Exists(IsRelayed); waits++)
        {
            if (_relayWaitFailedAt is { } failedAt && Time.GetElapsedTime(failedAt) < SkipRelayWaitsFor) break;
            var before = missing.Count;
            await Task.Delay(MaxPause, Time, cancel);
            missing = await Missing(missing, cancel);
            if (missing.Count == before) _relayWaitFailedAt = Time.GetTimestamp();
        }

        while (missing.Count > 0)
        {
            var bytes = 0;
            var names = missing.Select(static offer => new ReadOnlyMemory<byte>(offer.Key.Name.ToArray()))
                .Take(PullRequest.MaxWanted).TakeWhile((name, i) => (bytes += name.Length) <= MaxWantedBytes || i == 0);
            var fetch = new PullRequest(peer.Region, offering.Next, offering.Process) { Wanted = [.. names] };
            var batch = await Fetch(fetch);
            if (batch.Served < 1 || !await Apply(batch, cancel)) return false;
            missing.RemoveRange(0, batch.Served);
        }

        return true;

        bool IsRelayed((Key Key, Stamp Stamp) offer) =>
            offer.Stamp.Replica != peer.Id && table.Replicas!.Follows(offer.Stamp.Replica);
    }

    private async Task<List<(Key Key, Stamp Stamp)>> Missing(
        List<(Key Key, Stamp Stamp)> offers, CancellationToken cancel)
    {
        ConcurrentQueue<(Key, Stamp)> missing = [];
        await TableStore.ForEach(offers, async offer =>
        {
            var found = await local.Store.Read(offer.Key);
            if (found is null || offer.Stamp.Beats(ItemRow.Of(found).Stamp)) missing.Enqueue(offer);
        }, cancel);
        return [.. missing];
    }
}
