using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Dynamo.Chaos.Faults;

namespace Dynamo.Chaos.Tables;

/// <summary>Restores the table to ten times of the run, and checks each result.</summary>
/// <param name="sdk">The connections.</param>
/// <param name="fleet">The nodes, whose clocks may be skewed.</param>
/// <param name="now">The clock of the histories, in microseconds.</param>
internal sealed class RestoreCheck(SdkConnections sdk, Fleet fleet, Func<long> now)
{
    private const int Restores = 10;

    // The nodes follow the wall clock, which may be adjusted during a run, and the histories do not.
    private static readonly TimeSpan Drift = TimeSpan.FromMilliseconds(100);

    private readonly List<Moment> _moments = [];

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

    /// <summary>Notes each second of the load, as a time to which the table may be restored.</summary>
    public async Task Run(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), CancellationToken.None);
            var (wall, clock) = (DateTime.UtcNow, now());
            var time = WholeSecond(wall);
            _moments.Add(new Moment(time, clock - (long)(wall - time).TotalMicroseconds, -fleet.ClockOffsets.Min()));
        }
    }

    /// <summary>Restores the idle table, and returns the violations.</summary>
    public async Task<IReadOnlyList<string>> Finish(
        RestorePoint histories, Action<string> log, CancellationToken cancel)
    {
        List<string> findings = [];
        try
        {
            for (var i = 1; i <= Restores; i++) await Check(_moments[(i * _moments.Count / Restores) - 1], i);
        }
        catch (ChaosException timeout)
        {
            findings.Add(timeout.Message);
        }

        return findings;

        async Task Check(Moment moment, int number)
        {
            var (name, node) = ($"restored{number}", number % sdk.Count);
            await Restore(node, name, moment.Time, cancel);
            var indexes = new IndexCheck(sdk, name, [node]);
            var table = await indexes.ReadTable(cancel);
            var behind = _moments.Where(m => m.Time <= moment.Time + ClockSkewFault.MaxOffset)
                .Select(static m => m.Behind).Append(TimeSpan.Zero).Max();
            log($"restore    {name} is of {moment.Time.ToLocalTime():HH:mm:ss}, and omits transfers of the last "
                + $"{histories.Omitted(table, moment.Clock) / 1e6:0.00} s");
            findings.AddRange(histories.Check(table, moment.Clock, (long)(Drift + behind).TotalMicroseconds)
                .Select(violation => $"{name} {violation}."));
            findings.AddRange((await indexes.Run(log, cancel)).Select(difference => $"{name}: {difference}"));
        }
    }

    // The SDK sends whole seconds.
    private static DateTime WholeSecond(DateTime time) => time.AddTicks(-(time.Ticks % TimeSpan.TicksPerSecond));

    private static async Task<bool> IsRestorable(SdkConnections sdk, int node, string table, DateTime time)
    {
        var request = new DescribeContinuousBackupsRequest { TableName = table };
        var (_, response, _) = await sdk.Send(node, client => client.DescribeContinuousBackupsAsync(request));
        return response?.ContinuousBackupsDescription.PointInTimeRecoveryDescription is { } range
            && range.EarliestRestorableDateTime <= time && time <= range.LatestRestorableDateTime;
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

    /// <summary>A time on the wall clock and in the histories, and how far the slowest node was behind.</summary>
    private sealed record Moment(DateTime Time, long Clock, TimeSpan Behind);
}
