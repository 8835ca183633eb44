using System.Text;
using System.Text.Json.Nodes;
using Dynamo.Core;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Restores from backups and deleted tables that have lost items.</summary>
public sealed class BackupVerificationTests(SweptNode node) : RecoveryTest(node)
{
    private TableStore Store => Node.Service.Store;

    [Fact]
    public async Task A_backup_counts_exactly_its_own_items()
    {
        var table = await RecoverableTable();
        var arn = await Backup(table);
        await Client.Put(table, "c", "1");

        await Fill(table);

        Assert.Equal("2", (await DescribeBackup(arn)).Text("SourceTableDetails.ItemCount"));
    }

    [Fact]
    public async Task The_stored_digest_never_changes() =>
        Assert.Equal("eb987487cfceaf5e02d799f9a1c919f2", (await Archive(isDeletedTable: false)).Archived!.Digest);

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task A_damaged_backup_fails_to_restore_and_can_be_salvaged(bool isDeletedTable, bool keepsCount)
    {
        var backup = await Archive(isDeletedTable);
        await Damage(backup, keepsCount);
        var restored = await RestoreBackup(backup.BackupArn);

        await Assert.ThrowsAsync<TaskAbandonedException>(() => Fill(restored));

        await Eventually("the table is removed", async () => await Catalog.Read(restored) is null);
        Assert.Equal("DAMAGED", (await DescribeBackup(backup.BackupArn)).Text("BackupDetails.BackupStatus"));
        Assert.Contains($"{backup.BackupArn}/salvage", await Rejection(backup));
        var salvaged = await RestoreBackup($"{backup.BackupArn}/salvage");
        Assert.Equal(keepsCount ? 2 : 1, (await Filled(salvaged)).Length);
        Assert.Equal(["dynamo:unverified"], await Tags(salvaged));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task After_a_loss_the_request_for_a_small_damaged_backup_fails(bool isDeletedTable, bool hasDigest)
    {
        var backup = await Archive(isDeletedTable);
        await PredateLoss(backup, hasDigest);
        await Damage(backup, keepsCount: false);
        await Maintain(backup.Name);

        Assert.Contains("1 of", await Rejection(backup));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_intact_backup_restores_after_a_loss_and_reports_if_it_has_no_digest(bool hasDigest)
    {
        var backup = await Archive(isDeletedTable: false);
        await PredateLoss(backup, hasDigest);

        var restored = await RestoreBackup(backup.BackupArn);

        Assert.Equal(["a=1", "b=1"], await Filled(restored));
        Assert.Equal(hasDigest ? 0 : 1, (await Tags(restored)).Length);
    }

    [Fact]
    public async Task A_write_that_takes_effect_after_the_deletion_is_not_damage()
    {
        var deleted = await Archive(isDeletedTable: true);
        var row = (await Store.Scan(deleted.Bucket, default)).Items[0];
        await Store.CompareAndSet(row.Key, row.Found.Context, null, capture: deleted.Capture);

        Assert.Single(await Filled(await RestoreBackup(deleted.BackupArn)));
        await Maintain(deleted.Name);
        Assert.Equal("1", (await DescribeBackup(deleted.BackupArn)).Text("SourceTableDetails.ItemCount"));
    }

    private async Task<TableDefinition> Archive(bool isDeletedTable)
    {
        var table = await RecoverableTable();
        if (isDeletedTable) await Client.Call("DeleteTable", $"'TableName':'{table}'");
        else await Backup(table);
        await Fill(table);
        await Maintain(table);
        return (await Catalog.ListArchive(table)).Single();
    }

    private async Task Damage(TableDefinition backup, bool keepsCount)
    {
        var rows = (await Store.Scan(backup.Bucket, default)).Items;
        await Store.CompareAndSet(
            rows[0].Key, rows[0].Found.Context, keepsCount ? rows[1].Found.Siblings[0].Value : null);
    }

    // Makes a backup look as if a loss had been accepted since. Those of 0.6.0 have no digest.
    private async Task PredateLoss(TableDefinition backup, bool hasDigest)
    {
        var found = (await Store.Read(backup.StoredKey))!;
        var json = JsonNode.Parse(found.Siblings[0].Value!.Body.Span)!;
        json["archived"]!["generation"] = 7;
        if (!hasDigest) json["archived"]!.AsObject().Remove("digest");
        await Store.CompareAndSet(
            backup.StoredKey, found.Context, new Value { Body = Encoding.UTF8.GetBytes(json.ToJsonString()) });
    }

    private async Task<string> Rejection(TableDefinition backup) => (await Node.Fail(
        RecoveryOperations.RestoreTableFromBackup,
        $"{{'BackupArn':'{backup.BackupArn}','TargetTableName':'{TestCluster.NewTableName()}'}}")).Message;

    private async Task<string[]> Tags(string table) =>
    [
        .. (await Client.Call("ListTagsOfResource", $"'ResourceArn':'{TableDefinition.ArnOf(table)}'"))
            .List("Tags").Select(static tag => tag.Text("Key")),
    ];
}
