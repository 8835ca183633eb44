namespace Dynamo.DynamoDb;

/// <summary>Verifies the newest restore point as often as bases are taken, and then deletes what has expired.</summary>
internal static class OffsiteRetention
{
    public static async Task Run(DynamoDbService service, TableStore store, CancellationToken cancel)
    {
        var (offsite, now) = (service.Offsite, service.Time.GetUtcNow());
        if (await offsite.ReadState() is not { Error: null, Point.Kind: PointKind.Complete } state
            || (state is { UnverifiedRound: 0, Damage: null }
                && (now - state.VerifiedAt)?.Duration() < offsite.Settings.BaseEvery)) return;
        var timeline = await offsite.OpenOwn(state, cancel);
        if (state.Damage is not null && !await HasNewBases(timeline, state)) return;
        if ((await OffsiteVerifier.Run(timeline, [state.Point])).Damage.Min is { } damage)
        {
            damage += " New bases are being uploaded.";
            await state.Change(store, old => old with { Damage = damage, DamagedRound = old.Commit!.Round + 1 });
            service.Warn($"An off-site backup is damaged. {damage}");
            return;
        }

        // A verification takes long, and a deletion that is denied must not make it repeat.
        var verified = await state.Change(store, old => old with
        {
            Damage = null,
            ExpiryError = null,
            VerifiedAt = now,
            UnverifiedRound = old.UnverifiedRound < state.Point.Round ? 0 : old.UnverifiedRound,
        });
        if (offsite.Settings.Retention is not { } own || verified.Retention is not { } stored
            || (await store.Read(OffsiteRestoreState.Key) is { } restore
                && !StoredJson.Decode<OffsiteRestoreState>(restore).HasEnded())) return;
        await offsite.CheckGeneration(verified);
        var retention = own > stored ? own : stored;
        try
        {
            // After an outage or a jump of the clocks, every earlier point is old, so a minimum number stays.
            var minRounds = (long)(retention / store.Limits.OffsiteRoundEvery / 2);
            await Expire(timeline, state.Point, retention, minRounds);
            await OffsiteImage.Expire(timeline, retention, now);
        }
        catch (ObjectStoreException error) when (error.Fault != ObjectFault.Unavailable)
        {
            await state.Change(store, old => old with { ExpiryError = $"Old backups do not expire. {error.Message}" });
            throw;
        }
    }

    private static async Task<bool> HasNewBases(Timeline timeline, OffsiteState state) =>
        state.Point!.Round > state.DamagedRound + 1 && (await OffsitePoint.Read(timeline, state.Point))
            .Round.Tables.Values.All(table => table.Base!.Round >= state.DamagedRound);

    // A later round refers only to newer objects, and to those that the first retained one refers to.
    private static async Task Expire(Timeline timeline, OffsiteCommit verified, TimeSpan retention, long minRounds)
    {
        var commits = await timeline.ListCommits();
        var first = OffsitePoint.Among(commits).FindLast(commit =>
            commit.Kind == PointKind.Complete && commit.Round <= verified.Round - minRounds
            && verified.Time - commit.Time >= retention);
        if (first is null) return;
        var round = (await OffsitePoint.Read(timeline, first)).Round;
        var bases = round.Tables
            .SelectMany(static table => table.Value.Bases().Select(kept => Timeline.GroupOf(kept.Round, table.Key)))
            .ToHashSet();
        await timeline.ExpireCommitsBefore(first.Round);
        var floor = Timeline.GroupOf(round.Floor, "");
        await foreach (var name in timeline.List("data/"))
        {
            if (string.CompareOrdinal(name, floor) >= 0) break;
            if (name != round.Manifest.Snapshot && !bases.Contains(name[..(name.LastIndexOf('-') + 1)]))
                await timeline.Delete(name);
        }
    }
}
