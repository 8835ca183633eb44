using Dynamo.DynamoDb;
using static Dynamo.Simulation.Tables.OffsiteLedger;

namespace Dynamo.Simulation.Tables;

/// <summary>Restores a destroyed cluster's backups in a new one, which may carelessly start its own first.</summary>
internal sealed class OffsiteRecovery(
    TableCluster cluster, SimulatedBucket bucket, OffsiteLedger ledger, RunJournal journal)
{
    private const int Restores = 3;

    private readonly OffsiteOperator _operator = new(cluster, journal);
    private readonly IObjectStore _store = bucket.Connect(time: null).Open(bucket.Settings.Location);

    public async Task Run()
    {
        // The uploads and deletions that were in flight end.
        await cluster.Delay(3 * Second);
        var (ids, stored) = (await Timeline.ListIds(_store, default), bucket.Objects.ToList());
        if (cluster.Random.Chance(0.3))
        {
            await _operator.Start();
            await cluster.Delay(20 * Second);
            await cluster.Insist("StopOffsite", new { });
        }

        if (stored.Except(bucket.Objects).FirstOrDefault().Key is { } changed)
            journal.Report(CheckerName, $"The new cluster has changed or deleted {changed}.");
        List<(Timeline Timeline, OffsiteCommit Commit)> points = [];
        foreach (var id in ids)
        {
            var timeline = await Timeline.Open(_store, id, keys: null, default);
            var verifier = await OffsiteVerifier.Run(timeline);
            journal.Report(CheckerName, verifier.Damage.Min);
            points.AddRange(verifier.Intact.Select(commit => (timeline, commit)));
        }

        if (!points.Exists(static point => point.Commit.Kind == PointKind.Complete))
            journal.Report(CheckerName, "No complete restore point is left.");
        for (var i = 0; i <= Restores && journal.Verdict.IsClean; i++)
        {
            var time = i == 0 ? DateTimeOffset.MaxValue : ledger.PickTime();
            var (timeline, commit) = points.MinBy(point => (point.Commit.Time - time).Duration());
            await Restore(timeline, commit, damaged: i == Restores ? Damage(timeline, commit) : null);
        }
    }

    private string Damage(Timeline timeline, OffsiteCommit commit)
    {
        var (first, last) = ($"{timeline.Id}/data/", $"{timeline.Id}/{commit.Manifest()}");
        var key = cluster.Pick([.. bucket.Objects.Keys.Where(key => bucket.Objects[key].Content.Length > 0)
            .Where(static key => !key.EndsWith(Timeline.Copy, StringComparison.Ordinal))
            .Where(key => string.CompareOrdinal(key, first) > 0 && string.CompareOrdinal(key, last) <= 0)]);
        if (cluster.Random.Chance(0.3)) bucket.Objects.Remove($"timelines/{timeline.Id}");
        if (cluster.Random.Chance(0.7)) bucket.Objects.Remove(key + Timeline.Copy);
        if (cluster.Random.Chance(0.3)) bucket.Archived.Add(key);
        else if (cluster.Random.Chance(0.5)) bucket.Objects.Remove(key);
        else bucket.Objects[key].Content[^1] ^= 1;
        return key;
    }

    private async Task Restore(Timeline timeline, OffsiteCommit wanted, string? damaged)
    {
        var (ended, error) = await _operator.Restore(timeline.Id, wanted.Time);
        var salvages = damaged is not null && error?.Contains("--skip-damaged", StringComparison.Ordinal) == true;
        if (salvages)
        {
            journal.Situations.Add("a restore from a damaged backup");
            (ended, error) = await _operator.Salvage(ended!);
            journal.Report(CheckerName, error);
        }

        var tables = await _operator.Tables();

        if (error is null)
        {
            var commit = ended!.Commit;
            var time = (commit.Time.ToUnixTimeMilliseconds() * 1000) - Epoch - cluster.ClockError - 1000;
            string[] named = [.. tables, .. ended.Skipped, .. ended.Damaged ?? []];
            if (!named.Contains(Idle) || tables.Count != ended.Tables)
                journal.Report(CheckerName, $"The restore of {commit} has only {string.Join(", ", tables)}.");
            await ledger.Check(cluster, tables, time, bucket.Objects[$"{timeline.Id}/{commit.Name()}"].At);
        }
        else if (damaged is not null && error.Contains(damaged, StringComparison.Ordinal) && tables is [])
        {
            journal.Situations.Add("a restore from a damaged backup");
            if ((await OffsiteVerifier.Run(timeline)).Intact.Contains(await PointAt(timeline, wanted.Time)))
                journal.Report(CheckerName, $"The verification has missed that {damaged} is damaged.");
        }
        else if (ended is not null || !await IsEmpty(timeline, wanted.Time))
        {
            journal.Report(CheckerName, $"The restore of {wanted} has failed: {error}");
        }

        await _operator.DeleteTables();
    }

    // Skewed clocks can give a later round an earlier time.
    private static async Task<OffsiteCommit> PointAt(Timeline timeline, DateTimeOffset time) =>
        OffsitePoint.Among(await timeline.ListCommits()).Last(point => point.Time <= time);

    private static async Task<bool> IsEmpty(Timeline timeline, DateTimeOffset time)
    {
        var commit = await PointAt(timeline, time);
        return (await OffsitePoint.Read(timeline, commit)).Round.Tables.Values.All(static table => table.Base is null);
    }
}
