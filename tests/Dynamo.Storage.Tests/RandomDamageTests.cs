using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>Damages the files of a crashed store at random, after a random mix of logged and direct writes.</summary>
/// <remarks>
/// The store must match the model or report the damage. With a watermark as old as a power failure can leave it, the
/// store may also lack writes that are newer than the watermark. SQLite's pages have no checksums, so damage to their
/// structure may be reported only by the page check of a backup or a salvage. That does not apply to encrypted pages.
/// <c>DYNAMO_DAMAGE_SEEDS</c> sets the number of seeds.
/// </remarks>
public sealed class RandomDamageTests
{
    private const int Keys = 300, Writes = 40, TrialsPerSeed = 25;

    private enum Outcome { Whole, LacksRecentWrites, Rejected, ReportedByReads, ReportedByPageCheck }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_damaged_store_matches_the_model_or_reports_the_damage(bool isEncrypted)
    {
        var seeds = ulong.TryParse(Environment.GetEnvironmentVariable("DYNAMO_DAMAGE_SEEDS"), out var count) ? count
            : isEncrypted ? 4UL : 8;
        var outcomes = new SortedSet<Outcome>();
        var failures = new List<string>();
        for (var seed = 1UL; seed <= seeds; seed++)
        {
            var random = new Prng(seed);
            using var history = new History(random, isEncrypted);
            for (var trial = 0; trial < TrialsPerSeed; trial++)
            {
                using var folder = new TempFolder(isEncrypted);
                history.Crashed.CopyStoreTo(folder);
                var isPowerFailure = random.Chance(0.4);
                if (isPowerFailure) File.WriteAllBytes(WatermarkFile.PathOf(folder.Database), history.OldWatermark);
                var damage = Damage(folder, random);
                try
                {
                    outcomes.Add(Check(folder, history, isPowerFailure ? history.WritesBeforeOldWatermark : Writes, damage));
                }
                catch (Exception failure)
                {
                    failures.Add($"Seed {seed}, trial {trial}, {damage}, power failure {isPowerFailure}: {failure.Message}");
                }
            }
        }

        Assert.True(failures.Count == 0, string.Join('\n', failures));
        Assert.Superset(new SortedSet<Outcome> { Outcome.Whole, Outcome.LacksRecentWrites, Outcome.Rejected }, outcomes);
    }

    private static string Damage(TempFolder folder, Prng random)
    {
        var files = Directory.GetFiles(folder.Path).Order(StringComparer.Ordinal).Where(f => FileDamage.UsedLength(f) > 0).ToList();
        var file = files[random.Below(files.Count)];
        var used = FileDamage.UsedLength(file);
        // The end of a log is where damage resembles a crash.
        var offset = random.Chance(0.4) ? used - 1 - random.Below(Math.Min(used, 6000)) : random.Below(used);
        var kind = random.Below(3);
        // The start of a page holds its header and its pointers to rows.
        if (file == folder.Database && kind == 0 && random.Chance(0.5))
            offset = (offset / FileDamage.BlockBytes * FileDamage.BlockBytes) + random.Below(32);
        if (kind == 0) FileDamage.FlipBit(file, offset, random.Below(8));
        else if (kind == 1) FileDamage.ZeroBlock(file, offset);
        else FileDamage.Truncate(file, random.Chance(0.2) ? offset = 0 : offset);
        return $"{Path.GetFileName(file)} {(kind == 0 ? "flipped" : kind == 1 ? "zeroed" : "truncated")} at {offset}";
    }

    private static Outcome Check(TempFolder folder, History history, int safeWrites, string damage)
    {
        SqliteEngine engine;
        try
        {
            engine = Open(folder);
        }
        catch (StorageOpenException)
        {
            if (damage.Contains("-redo", StringComparison.Ordinal)) CheckSalvage(folder, history);
            return Outcome.Rejected;
        }

        using (engine)
        {
            var reads = Enumerable.Range(0, Keys).Select(i => Read(engine, TypedKeyOf(i))).ToList();
            var served = Enumerable.Range(0, Keys).Where(i => reads[i].Status is StoreReadStatus.Found or StoreReadStatus.Missing).ToList();
            var stale = served.FindAll(i => !Equals(reads[i].Stored, history.States[Writes][i]));
            var wrong = stale.FindAll(i => !history.States.Skip(safeWrites).Any(state => Equals(state[i], reads[i].Stored)));
            // A damaged page can hide a row, but no read returns an older value in its place.
            if (wrong.Count > 0 && wrong.TrueForAll(i => reads[i].Stored is null) && damage.StartsWith("store.db flipped", StringComparison.Ordinal)
                && HasDamagedPage(folder))
                return Outcome.ReportedByPageCheck;
            Assert.True(wrong.Count == 0, string.Join(' ', wrong.Take(3).Select(i => $"Key {i} is {reads[i].Status}, and lacks a write.")));
            return served.Count < Keys ? Outcome.ReportedByReads : stale.Count > 0 ? Outcome.LacksRecentWrites : Outcome.Whole;
        }
    }

    // Only logged writes can be lost, so every key must be at least as new as its last direct write.
    private static void CheckSalvage(TempFolder folder, History history)
    {
        Assert.NotEmpty(folder.Salvage()!.Lost);
        using var engine = Open(folder);
        for (var i = 0; i < Keys; i++)
        {
            var found = engine.Read(P0, TypedKeyOf(i)).Stored;
            Assert.True(
                history.States.Skip(history.LastDirectWrite[i]).Any(state => Equals(state[i], found)),
                $"The salvage gave key {i} a value from before its last direct write.");
        }
    }

    private static bool HasDamagedPage(TempFolder folder)
    {
        using var database = new Connection(folder.Database, folder.Options, readOnly: true);
        return database.FindDamagedPage() is not null;
    }

    private static SqliteEngine Open(TempFolder folder) =>
        SqliteEngine.Open(folder.Options with { RowCacheBytes = 0, Sync = SyncMode.Process });

    // A voter confirms a missing row in the same way.
    private static StoreRead Read(SqliteEngine engine, Key key) =>
        engine.Read(P0, key) is { Status: not StoreReadStatus.Missing } read ? read : ((INodeStore)engine).ConfirmMissing(P0, key);

    /// <summary>The files that a crash leaves after random writes, and the model's state after each write.</summary>
    private sealed class History : IDisposable
    {
        public History(Prng random, bool isEncrypted)
        {
            using var folder = new TempFolder(isEncrypted);
            var options = folder.Options with { RedoLogBytes = 400 << 10, FlushAfterIdle = TimeSpan.FromDays(1) };
            WritesBeforeOldWatermark = Writes - 1 - random.Below(8);
            // The first writes are checkpointed by a clean stop, so that the database file has rows to damage.
            using (var first = SqliteEngine.Open(options))
                while (States.Count <= Writes / 4) Write(first, random);
            using var engine = SqliteEngine.Open(options);
            while (States.Count <= WritesBeforeOldWatermark) Write(engine, random);
            using (var earlier = folder.AfterCrashOf(engine)) OldWatermark = File.ReadAllBytes(WatermarkFile.PathOf(earlier.Database));
            while (States.Count <= Writes) Write(engine, random);
            Crashed = folder.AfterCrashOf(engine);
        }

        public TempFolder Crashed { get; }

        public byte[] OldWatermark { get; }

        public int WritesBeforeOldWatermark { get; }

        public List<StoredRecord?[]> States { get; } = [new StoredRecord?[Keys]];

        /// <summary>For each key, the number of the last write that went directly to the database, or 0.</summary>
        public int[] LastDirectWrite { get; } = new int[Keys];

        public void Dispose() => Crashed.Dispose();

        private void Write(SqliteEngine engine, Prng random)
        {
            var (number, state, isDirect) = (States.Count, States[^1].ToArray(), random.Chance(0.25));
            var changes = new List<StoreChange>();
            // Half of the changes go to a few keys, which therefore have several records in the log.
            var keys = Enumerable.Range(0, 1 + random.Below(30)).Select(_ => random.Below(random.Chance(0.5) ? 10 : Keys));
            foreach (var i in keys.Distinct())
            {
                var length = isDirect && changes.Count == 0 ? 5000 : random.Below(700);
                state[i] = isDirect && length < 200 ? null : Stored((ulong)number, $"{number}".PadLeft(length, '.'));
                // A promise repeats the value, so the log stores a back reference.
                if (!isDirect && length % 2 == 0 && States[^1][i] is { } previous)
                    state[i] = previous with { Generation = (ulong)number };
                changes.Add(state[i] is { } stored ? Put(TypedKeyOf(i), stored) : Remove(TypedKeyOf(i)));
                if (isDirect) LastDirectWrite[i] = number;
            }

            // A removal takes its batch off the redo log, even if there is no such row.
            if (isDirect) changes.Add(Remove(TypedKeyOf(Keys)));
            engine.Store([.. changes]);
            States.Add(state);
        }
    }
}
