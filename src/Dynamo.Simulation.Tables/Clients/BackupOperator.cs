namespace Dynamo.Simulation.Tables;

/// <summary>Backs up and restores tables. Its tasks end once the cluster has accepted the job.</summary>
/// <remarks>The rest runs in the background, so that the source can change or be deleted meanwhile.</remarks>
internal sealed class BackupOperator(TableCluster cluster, RunJournal journal)
{
    private const string ToTime = "RestoreTableToPointInTime", Exists = "TableAlreadyExistsException";

    /// <summary>Creates a backup, restores it, and deletes it.</summary>
    public async Task BackUp(TableJournal table)
    {
        var (target, began) = (NewName(), cluster.Now);
        var created = await cluster.Insist("CreateBackup", new { TableName = table.Name, BackupName = target });
        var (backup, until) = (new { BackupArn = created.Body.Text("BackupDetails", "BackupArn") }, cluster.Now);
        cluster.Start($"the backup {target}", async () =>
        {
            if (!await AwaitCopy("DescribeBackup", backup, "BackupDescription", "BackupDetails", "BackupStatus"))
                return;
            await cluster.Insist("RestoreTableFromBackup", new { backup.BackupArn, TargetTableName = target }, Exists);
            await Read(table, target, began, until, "a restored backup");
            await cluster.Insist("DeleteBackup", backup, "BackupNotFoundException", "BackupInUseException");
        });
    }

    /// <summary>Restores the latest state of a table, which may have been deleted.</summary>
    public async Task RestoreLatest(TableJournal table)
    {
        var (target, began) = (NewName(), Math.Min(cluster.Now, table.Life.Until));
        var request = new { SourceTableName = table.Name, TargetTableName = target, UseLatestRestorableTime = true };

        // The request is rejected if several deleted tables with this name can be restored.
        var mayBeAmbiguous = !table.Life.IsOn && journal.Tables.Count(other => other.Name == table.Name) > 1;
        var response = await cluster.Insist(ToTime, request, mayBeAmbiguous ? [Exists, ApiResponse.Invalid] : [Exists]);
        if (response.Error == ApiResponse.Invalid) return;
        var situation = table.Life.IsOn ? "a restore of the latest state" : "a restore of a deleted table";
        cluster.Start($"the restore {target}", () => Read(table, target, began, cluster.Now, situation));
    }

    /// <summary>Restores a table to a time in its recovery window, if it has one yet.</summary>
    /// <param name="table">The table.</param>
    /// <param name="period">The preferred times, or null for any, including both ends of the window.</param>
    public async Task RestoreToTime(TableJournal table, (long From, long Until)? period)
    {
        var (target, began) = (NewName(), cluster.Now);
        var window = (await cluster.Insist("DescribeContinuousBackups", Requests.Of(table).Table())).Body
            .Find("ContinuousBackupsDescription", "PointInTimeRecoveryDescription");
        if (window?.Time("EarliestRestorableDateTime") is not { } earliest
            || window?.Time("LatestRestorableDateTime") is not { } latest) return;
        var (first, last) = period ?? (earliest - Second, latest + Second + ((latest - earliest) / 2));
        var time = Math.Clamp((first + cluster.Random.Below((int)(last - first))) / 1000 * 1000, earliest, latest);
        var seconds = (decimal)(Epoch + time) / Second;
        await cluster.Insist(
            ToTime, new { SourceTableName = table.Name, TargetTableName = target, RestoreDateTime = seconds }, Exists);

        // The latest time covers all earlier writes, whatever the clocks say.
        var from = Math.Max(Math.Min(time - cluster.ClockError, began), time == latest ? began : 0);
        var until = Math.Max(from, time + cluster.ClockError);
        var isInOutage = time > journal.Outage.From && time < journal.Outage.Until;
        var situation = isInOutage ? "a restore to a time in an outage" : "a restore to a time";
        cluster.Start($"the restore {target}", () => Read(table, target, from, until, situation));
    }

    private string NewName() => $"copy-{journal.NextId()}";

    private async Task Read(TableJournal table, string target, long from, long until, string situation)
    {
        var copy = new Requests(target, table.Number);
        if (!await AwaitCopy("DescribeTable", copy.Table(), "Table", "TableStatus")) return;
        var (_, items) = await copy.Scan().ReadAll((operation, page) => cluster.Insist(operation, page));
        var values = items.Where(copy.Owns).ToDictionary(Requests.NameOf, static item => Requests.ValueOf(item));
        table.Restores.Add(new RestoreResult(target, from, until, values));
        if (values.Count > 0) journal.Situations.Add(situation);
    }

    private async Task<bool> AwaitCopy(string operation, object request, params string[] status)
    {
        ApiResponse response = null!;
        await cluster.Until(async () =>
        {
            response = await cluster.Insist(operation, request, ApiResponse.NotFound, "BackupNotFoundException");
            return response.Body.Text(status) != "CREATING";
        });
        if (response.Body.Text(status) is "ACTIVE" or "AVAILABLE") return true;
        journal.Report(TableChecker.Copies, $"At {cluster.Now / 1e6:F6} s, {request} returned {response}");
        return false;
    }
}
