namespace Dynamo.DynamoDb;

/// <summary>Verifies the newest restore point as often as bases are taken, and then deletes what has expired.</summary>
internal static class OffsiteRetention
{
    public static async Task Run(DynamoDbService service, CancellationToken cancel)
    {
        var (offsite, now) = (service.Offsite, service.Time.GetUtcNow());
        if (await offsite.ReadState() is not { Error: null, Point.Kind: PointKind.Complete } state
            || (state is { UnverifiedRound: 0, Damage: null }
                && (now - state.VerifiedAt)?.Duration() < offsite.Settings.BaseEvery)) return;
        await Interruption.Run(
            service.Time, offsite.WhyStopped(state), token => VerifyAndExpire(service, state, now, token), cancel);
    }

    private static async Task VerifyAndExpire(
        DynamoDbService service, OffsiteState state, DateTimeOffset now, CancellationToken cancel)
    {
        var (offsite, store, newest) = (service.Offsite, service.Store, state.Point!);
        var timeline = await offsite.OpenOwn(state, cancel);
        if (state.Damage is not null && !await HasNewBases(timeline, state)) return;
        if ((await OffsiteVerifier.Run(timeline, [newest])).Damage.Min is { } damage)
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
            UnverifiedRound = old.UnverifiedRound < newest.Round ? 0 : old.UnverifiedRound,
        });
        await timeline.RepairCopies((await OffsitePoint.Read(timeline, newest)).Round.Manifest.Snapshot);
        if (offsite.Settings.Retention is not { } own || verified.Retention is not { } stored
            || (await store.Read(OffsiteRestoreState.Key) is { } restore
                && !StoredJson.Decode<OffsiteRestoreState>(restore).HasEnded())) return;
        await offsite.CheckGeneration(verified);
        var retention = own > stored ? own : stored;
        try
        {
            var points = OffsitePoint.Among(await timeline.ListCommits());
            if (FirstRetained(service, points, newest, retention) is { } first
                && await RestoreHold.Find(timeline, first.Round) is null)
            {
                Invariant.Holds(first.Round < newest.Round, "Retention keeps the verified restore point.");
                var round = (await OffsitePoint.Read(timeline, first)).Round;
                await timeline.RetainFrom(first.Round);
                await DeleteBefore(timeline, round);
            }

            // A restore that ends, or a hold that it leaves behind, delays retention by less than this.
            if (FirstRetained(service, points, newest, retention + (3 * RestoreHold.Lifetime)) is { } overdue
                && await RestoreHold.Find(timeline, overdue.Round) is { } hold)
            {
                var message = $"Old backups do not expire. Finish or cancel the restore that writes the object {hold}.";
                await state.Change(store, old => old with { ExpiryError = message });
            }

            await OffsiteImage.Expire(timeline, retention, now);
        }
        catch (ObjectStoreException error) when (error.Fault != ObjectFault.Unavailable)
        {
            await state.Change(store, old => old with { ExpiryError = $"Old backups do not expire. {error.Message}" });
            throw;
        }
    }

    // After an outage or a jump of the clocks, every earlier point is old, so a gap counts only like an idle period.
    private static OffsiteCommit? FirstRetained(
        DynamoDbService service, List<OffsiteCommit> points, OffsiteCommit verified, TimeSpan retention)
    {
        var maxGap = Archiver.MaxIdleTime(service) + (2 * service.Store.Limits.OffsiteRoundEvery);
        var (covered, later) = (TimeSpan.Zero, verified);
        foreach (var point in points.Where(point => point.Round < verified.Round).Reverse())
        {
            covered += new TimeSpan(Math.Clamp((later.Time - point.Time).Ticks, 0, maxGap.Ticks));
            if (point.Kind == PointKind.Complete && covered >= retention && verified.Time - point.Time >= retention)
                return point;
            later = point;
        }

        return null;
    }

    private static async Task<bool> HasNewBases(Timeline timeline, OffsiteState state) =>
        state.Point!.Round > state.DamagedRound + 1 && (await OffsitePoint.Read(timeline, state.Point))
            .Round.Tables.Values.All(table => table.Base!.Round >= state.DamagedRound);

    /// <summary>Deletes everything that only the restore points before a round need.</summary>
    /// <remarks>A later round refers only to newer objects, and to those that this one refers to.</remarks>
    public static async Task DeleteBefore(Timeline timeline, OffsiteRound round)
    {
        Invariant.Holds(round.Floor <= round.Manifest.Round, "A restore point keeps its own round.");
        var bases = round.Tables
            .SelectMany(static table => table.Value.Bases().Select(kept => Timeline.GroupOf(kept.Round, table.Key)))
            .ToHashSet();
        string?[] snapshots = [round.Manifest.Snapshot, round.Manifest.Snapshot + Timeline.Copy];

        // The commits go first, so that none remains whose objects are missing.
        await timeline.DeleteBefore(OffsiteCommit.PrefixOf(null), round.Manifest.Round + 1);
        await timeline.DeleteBefore(RestoreHold.Prefix, round.Manifest.Round + 1);
        await timeline.DeleteBefore(
            "data/", round.Floor,
            name => snapshots.Contains(name) || bases.Contains(name[..(name.LastIndexOf('-') + 1)]));
    }
}
