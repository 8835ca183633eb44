using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Dynamo.Chaos.Checkers;
using Dynamo.Chaos.Faults;

namespace Dynamo.Chaos.Tables;

/// <summary>Restores the table to times throughout the run and inside its faults, and checks each result.</summary>
/// <param name="sdk">The connections.</param>
/// <param name="fleet">The nodes, whose clocks may be skewed.</param>
/// <param name="now">The clock of the histories, in microseconds.</param>
internal sealed class RestoreCheck(SdkConnections sdk, Fleet fleet, Func<long> now)
{
    private const int Restores = 10, ReportedRestores = 3;

    // The nodes follow the wall clock, which may be adjusted during a run, and the histories do not.
    private static readonly TimeSpan Drift = TimeSpan.FromMilliseconds(100);

    // Each query stores a checkpoint, and frequent ones would leave the restores little to decide.
    private static readonly TimeSpan QueryEvery = TimeSpan.FromSeconds(20);

    private readonly List<Moment> _moments = [];
    private readonly List<Target> _reported = [];

    /// <summary>Enables point-in-time recovery, and returns a recent time once one is restorable.</summary>
    /// <exception cref="ChaosException">A request keeps failing.</exception>
    public static async Task<DateTime> Enable(SdkConnections sdk, string table, CancellationToken cancel)
    {
        var request = new UpdateContinuousBackupsRequest
        {
            TableName = table,
            PointInTimeRecoverySpecification = new() { PointInTimeRecoveryEnabled = true },
        };
        await sdk.Repeat(0, client => client.UpdateContinuousBackupsAsync(request), "recovery is not enabled", cancel);
        var time = DateTime.MinValue;
        await Fleet.Until(
            () => IsRestorable(sdk, 0, table, time = WholeSecond(DateTime.UtcNow.AddSeconds(-1))),
            "no time is restorable", cancel);
        return time;
    }

    /// <summary>Starts a restore unless its target exists, and returns whether the target is complete.</summary>
    public static async Task<bool> TryRestore(SdkConnections sdk, int node, RestoreTableToPointInTimeRequest request)
    {
        var (_, table, _) = await sdk.Send(node, async client =>
        {
            try
            {
                return (await client.DescribeTableAsync(request.TargetTableName)).Table;
            }
            catch (ResourceNotFoundException)
            {
                return (await client.RestoreTableToPointInTimeAsync(request)).TableDescription;
            }
        });
        return table?.TableStatus == TableStatus.ACTIVE;
    }

    /// <summary>Notes the times to which the table may be restored.</summary>
    public Task Run(CancellationToken stop) => Task.WhenAll(NoteSeconds(stop), NoteReportedTimes(stop));

    /// <summary>Restores the idle table, and returns the violations.</summary>
    public async Task<IReadOnlyList<string>> Finish(
        RestorePoint histories, IReadOnlyList<FaultWindow> faults, Action<string> log, CancellationToken cancel)
    {
        // The most writes are waiting to be published in the last second of a fault.
        Target[] targets =
        [
            .. faults.Select(static fault => new Target(
                WholeSecond(DateTime.UnixEpoch.AddMicroseconds(fault.Healing)), $"during {fault.Kind}")),
            .. Spread(_reported, ReportedRestores),
            .. Spread(_moments, Restores).Select(static moment => new Target(moment.Time, "periodic")),
        ];
        List<string> findings = [];
        try
        {
            foreach (var (i, target) in targets.Index()) await Check(target, i + 1);
        }
        catch (ChaosException timeout)
        {
            findings.Add(timeout.Message);
        }

        return findings;

        async Task Check(Target target, int number)
        {
            var (name, node) = ($"restored{number}", number % sdk.Count);
            await Restore(node, name, target.Time, cancel);
            var indexes = new IndexCheck(sdk, name, [node]);
            var table = await indexes.ReadTable(cancel);
            log($"restore    {name} is of {target.Time.ToLocalTime():HH:mm:ss} ({target.Reason})");
            var offsets = _moments.Where(moment => moment.Time <= target.Time + ClockSkewFault.MaxOffset)
                .SelectMany(static moment => moment.Offsets).Append(TimeSpan.Zero).ToList();
            var completeUntil = Math.Max(target.QueriedAt, ClockAt(target.Time - offsets.Max() - Drift));
            findings.AddRange(histories.Check(table, completeUntil, ClockAt(target.Time - offsets.Min() + Drift))
                .Select(violation => $"{name} ({target.Reason}) {violation}."));
            findings.AddRange((await indexes.Run(log, cancel)).Select(difference => $"{name}: {difference}"));
        }
    }

    private static IEnumerable<T> Spread<T>(List<T> all, int count) =>
        all.Count <= count ? all : Enumerable.Range(1, count).Select(i => all[(i * all.Count / count) - 1]);

    private long ClockAt(DateTime time)
    {
        var nearest = _moments.MinBy(moment => (moment.Time - time).Duration())!;
        return nearest.Clock + (long)(time - nearest.Time).TotalMicroseconds;
    }

    private async Task NoteSeconds(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), CancellationToken.None);
            var (wall, clock) = (DateTime.UtcNow, now());
            var time = WholeSecond(wall);
            _moments.Add(new Moment(time, clock - (long)(wall - time).TotalMicroseconds, [.. fleet.ClockOffsets]));
        }
    }

    private async Task NoteReportedTimes(CancellationToken stop)
    {
        for (var node = 0; !stop.IsCancellationRequested; node = (node + 1) % sdk.Count)
        {
            await Task.Delay(QueryEvery, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var queriedAt = now();
            if ((await ReadWindow(sdk, node, ChaosTable.Name))?.LatestRestorableDateTime is { } latest)
                _reported.Add(new Target(latest, "reported as the latest time", queriedAt));
        }
    }

    // The SDK sends whole seconds.
    private static DateTime WholeSecond(DateTime time) => time.AddTicks(-(time.Ticks % TimeSpan.TicksPerSecond));

    private static async Task<bool> IsRestorable(SdkConnections sdk, int node, string table, DateTime time) =>
        await ReadWindow(sdk, node, table) is { } window
        && window.EarliestRestorableDateTime <= time && time <= window.LatestRestorableDateTime;

    private static async Task<PointInTimeRecoveryDescription?> ReadWindow(SdkConnections sdk, int node, string table)
    {
        var request = new DescribeContinuousBackupsRequest { TableName = table };
        var (_, response, _) = await sdk.Send(node, client => client.DescribeContinuousBackupsAsync(request));
        return response?.ContinuousBackupsDescription.PointInTimeRecoveryDescription;
    }

    private async Task Restore(int node, string name, DateTime time, CancellationToken cancel)
    {
        await Fleet.Until(
            () => IsRestorable(sdk, node, ChaosTable.Name, time),
            $"{time.ToLocalTime():HH:mm:ss} is not among the restorable times", cancel);
        var request = new RestoreTableToPointInTimeRequest
        {
            SourceTableName = ChaosTable.Name,
            TargetTableName = name,
            RestoreDateTime = time,
        };
        await Fleet.Until(() => TryRestore(sdk, node, request), $"{name} is still not active", cancel);
    }

    /// <summary>A time on the wall clock and in the histories, and the offsets of the nodes' clocks.</summary>
    private sealed record Moment(DateTime Time, long Clock, TimeSpan[] Offsets);

    /// <summary>A time to restore. If a node has reported it, no skew excuses a write before the query.</summary>
    private sealed record Target(DateTime Time, string Reason, long QueriedAt = 0);
}
