using System.Text.Json;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The base class of tests of backups and restores.</summary>
public abstract class RecoveryTest(SweptNode node) : HistoryTest(node)
{
    protected async Task<string> RecoverableTable()
    {
        var (table, _) = await Client.CreateTable();
        await SetRecovery(table, "true");
        await Client.Put(table, "a", "1");
        await Client.Put(table, "b", "1");
        return table;
    }

    protected async Task<JsonElement> SetRecovery(string table, string members) => (await Client.Call(
        "UpdateContinuousBackups",
        $"'TableName':'{table}','PointInTimeRecoverySpecification':{{'PointInTimeRecoveryEnabled':{members}}}"))
        .At("ContinuousBackupsDescription.PointInTimeRecoveryDescription")!.Value;

    // The service skips its wait for the reported time, but the store's clock does not.
    protected async Task<string> LatestTime(string table)
    {
        var time = (await Window(Client, table)).Latest;
        await Eventually("the time has passed", async () => await Now(table) > time);
        return FormattableString.Invariant($"{time}");
    }

    /// <summary>Returns the store's time in seconds since the Unix epoch, without draining the table's log.</summary>
    protected async Task<decimal> Now(string table) =>
        (await Node.Service.Histories.LogOf(await Catalog.Describe(table)).ReadExtent()).Time / 1_000_000m;

    private protected static async Task<(decimal Earliest, decimal Latest)> Window(StreamClient client, string table)
    {
        var window = (await client.Call("DescribeContinuousBackups", $"'TableName':'{table}'"))
            .At("ContinuousBackupsDescription.PointInTimeRecoveryDescription")!.Value;
        return (window.GetProperty("EarliestRestorableDateTime").GetDecimal(),
            window.GetProperty("LatestRestorableDateTime").GetDecimal());
    }

    protected async Task<string> RestoreBackup(string arn)
    {
        var target = TestCluster.NewTableName();
        await Client.Call("RestoreTableFromBackup", $"'BackupArn':'{arn}','TargetTableName':'{target}'");
        return target;
    }

    protected async Task<string[]> Filled(string table)
    {
        await Fill(table);
        return await Client.Items(table);
    }

    protected async Task<string> Restore(string table, string when)
    {
        var target = TestCluster.NewTableName();
        await Client.Call(
            "RestoreTableToPointInTime", $"'SourceTableName':'{table}','TargetTableName':'{target}',{when}");
        return target;
    }

    protected async Task<string> Backup(string table) =>
        (await Client.Call("CreateBackup", $"'TableName':'{table}','BackupName':'nightly'"))
            .Text("BackupDetails.BackupArn");

    protected async Task<JsonElement> DescribeBackup(string arn) =>
        (await Client.Call("DescribeBackup", $"'BackupArn':'{arn}'")).GetProperty("BackupDescription");
}
