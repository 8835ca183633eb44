using static Dynamo.DynamoDb.Tests.VectorTables;

namespace Dynamo.DynamoDb.Tests;

public sealed class VectorRestoreTests(SweptNode node) : RecoveryTest(node)
{
    private const string Latest = "'UseLatestRestorableTime':true", Vector = "[{'N':'3'},{'N':'4'}]";

    [Fact]
    public async Task A_restored_table_has_the_indexes_that_no_override_leaves_out()
    {
        var table = await RecoverableTable();
        await Client.Call("PutItem", $"'TableName':'{table}','Item':{{'pk':{{'S':'c'}},'e':{{'L':{Vector}}}}}");
        await Client.Call("UpdateTable", $"'TableName':'{table}',{AddIndex}");
        var early = await Assert.ThrowsAnyAsync<Exception>(() => Client.Call("SearchVectors", Search(table)));
        Assert.Contains("Cannot search backfilling vector index: EUCLIDEAN", early.Message);
        Assert.Single((await DescribeBackup(await Backup(table))).List("SourceTableFeatureDetails.VectorIndexes"));

        foreach (var members in (string[])[Latest, $"{Latest},'VectorIndexOverride':[{IndexJson}]"])
        {
            var restored = await Restore(table, members);
            await Fill(restored);
            var found = await Client.Call("SearchVectors", Search(restored));
            Assert.Equal("c", Assert.Single(found.List("SearchResults")).Text("Item.pk.S"));
        }

        Assert.Empty((await Catalog.Describe(await Restore(table, $"{Latest},'VectorIndexOverride':[]"))).Indexes);
        var changed = $"{Latest},'VectorIndexOverride':[{IndexJson.Replace('2', '3')}]";
        Assert.Contains("not match", (await Assert.ThrowsAnyAsync<Exception>(() => Restore(table, changed))).Message);
    }

    private static string Search(string table) =>
        $"'TableName':'{table}','IndexName':'EUCLIDEAN','TopK':5,'SearchVector':{Vector}";
}
