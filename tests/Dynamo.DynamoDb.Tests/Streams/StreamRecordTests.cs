using System.Numerics;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Each committed change appears in the stream once, in its item's order.</summary>
public sealed class StreamRecordTests : SharedClusterTest
{
    private StreamClient Client => StreamClient.Of(Cluster);

    [Theory]
    [InlineData("NEW_AND_OLD_IMAGES", "INSERT a - 1", "MODIFY a 1 2", "REMOVE a 2 -")]
    [InlineData("NEW_IMAGE", "INSERT a - 1", "MODIFY a - 2", "REMOVE a - -")]
    [InlineData("OLD_IMAGE", "INSERT a - -", "MODIFY a 1 -", "REMOVE a 2 -")]
    [InlineData("KEYS_ONLY", "INSERT a - -", "MODIFY a - -", "REMOVE a - -")]
    public async Task A_record_has_the_images_of_its_view_type(string viewType, params string[] expected)
    {
        var (table, arn) = await Client.CreateTable(viewType);

        await Client.Put(table, "a", "1");
        await StreamClient.Of(Cluster, node: 1).Put(table, "a", "2");
        await Client.Delete(table, "a");

        Assert.Equal(expected, await StreamClient.Of(Cluster, node: 2).Changes(arn));
    }

    [Fact]
    public async Task A_write_that_is_rejected_or_changes_nothing_has_no_record()
    {
        var (table, arn) = await Client.CreateTable();
        await Client.Put(table, "a", "1");
        var key = $"'TableName':'{table}','Key':{{'pk':{{'S':'a'}}}}";

        await Client.Put(table, "a", "1");
        await Client.Delete(table, "absent");
        await Client.Call("UpdateItem", $"{key},'UpdateExpression':'REMOVE nothing'");
        await Client.Call(
            "TransactWriteItems",
            $"'TransactItems':[{{'ConditionCheck':{{{key},'ConditionExpression':'attribute_exists(v)'}}}}]");
        var failure = await Client.Fail("DeleteItem", $"{key},'ConditionExpression':'attribute_not_exists(v)'");

        Assert.Equal("ConditionalCheckFailedException", failure);
        Assert.Equal(["INSERT a - 1"], await Client.Changes(arn));
    }

    [Fact]
    public async Task Batches_transactions_and_statements_have_a_record_for_each_item()
    {
        var (table, arn) = await Client.CreateTable();
        static string Item(string key, int value) => $"'Item':{{'pk':{{'S':'{key}'}},'v':{{'N':'{value}'}}}}";

        await Client.Call(
            "BatchWriteItem",
            $"'RequestItems':{{'{table}':[{{'PutRequest':{{{Item("a", 1)}}}}},{{'PutRequest':{{{Item("b", 1)}}}}}]}}");
        await Client.Call("TransactWriteItems", $"'TransactItems':[{{'Put':{{'TableName':'{table}',{Item("a", 2)}}}}},"
            + $"{{'Delete':{{'TableName':'{table}','Key':{{'pk':{{'S':'b'}}}}}}}}]");
        await Client.Call(
            "ExecuteStatement",
            $"'Statement':'UPDATE \\\"{table}\\\" SET v = 3 WHERE pk = ?','Parameters':[{{'S':'a'}}]");

        Assert.Equal(
            ["INSERT a - 1", "MODIFY a 1 2", "MODIFY a 2 3", "INSERT b - 1", "REMOVE b 1 -"],
            await Client.Changes(arn));
    }

    [Fact]
    public async Task Combined_updates_of_a_hot_item_form_one_chain()
    {
        const int Updates = 150;
        var (table, arn) = await Client.CreateTable();
        var update = $"'TableName':'{table}','Key':{{'pk':{{'S':'a'}}}},'UpdateExpression':'ADD v :one',"
            + "'ExpressionAttributeValues':{':one':{'N':'1'}}";

        await Task.WhenAll(
            Enumerable.Range(0, Updates).Select(i => StreamClient.Of(Cluster, i % 3).Call("UpdateItem", update)));

        var records = await Client.Records(arn, limit: 7);
        Assert.Equal(
            Enumerable.Range(0, Updates).Select(static i => i == 0 ? "INSERT a - 1" : $"MODIFY a {i} {i + 1}"),
            records.Select(StreamClient.Show));
        var numbers = records.ConvertAll(
            static record => BigInteger.Parse(record.Text("dynamodb.SequenceNumber"), null));
        Assert.Equal(numbers.Distinct().Order(), numbers);
        Assert.Equal(Updates, records.DistinctBy(static record => record.Text("eventID")).Count());
    }

    [Fact]
    public async Task Items_of_400_KB_keep_both_images_and_a_response_stays_near_one_megabyte()
    {
        var (table, arn) = await Client.CreateTable();

        await Task.WhenAll("abcdef".Select(letter => Client.Put(table, "a", new string(letter, 399 * 1024))));

        var images = (await Client.Changes(arn)).Select(static change => change.Split(' ')).ToList();
        Assert.Equal("abcdef", string.Concat(images.Select(static image => image[3][0]).Order()));
        Assert.All(images.Zip(images.Skip(1)), static pair => Assert.True(pair.First[3] == pair.Second[2]));
        var first = await Client.Call(
            "GetRecords", $"'ShardIterator':'{await Client.Iterator(arn, await Client.BusyShard(arn))}'");
        Assert.Single(first.List("Records"));
    }

    [Fact]
    public async Task Only_a_delete_by_time_to_live_has_the_service_identity()
    {
        var (table, arn) = await Client.CreateTable();
        var past = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeSeconds();
        await Client.Call("PutItem", $"'TableName':'{table}','Item':{{'pk':{{'S':'a'}},'t':{{'N':'{past}'}}}}");
        await Client.Put(table, "b", "1");
        await Client.Delete(table, "b");

        await Client.Call("UpdateTimeToLive", SampleRequests.Of("UpdateTimeToLive", table).First()[1..^1]);
        await Eventually(
            "the item expires", async () => (await Client.Call("Scan", $"'TableName':'{table}'")).Text("Count") == "0");

        Assert.Equal(
            [null, "dynamodb.amazonaws.com", null, null],
            (await Client.Records(arn)).Select(static record => record.At("userIdentity.PrincipalId")?.GetString()));
    }

    [Fact]
    public async Task Each_iterator_type_starts_at_its_position()
    {
        var (table, arn) = await Client.CreateTable("NEW_IMAGE");
        foreach (var value in (string[])["1", "2", "3"]) await Client.Put(table, "a", value);
        var shard = await Client.BusyShard(arn);
        var second = (await Client.Records(arn))[1].Text("dynamodb.SequenceNumber");
        await Client.Put(table, "a", "4");
        string[] iterators =
        [
            await Client.Iterator(arn, shard, "AT_SEQUENCE_NUMBER", second),
            await Client.Iterator(arn, shard, "AFTER_SEQUENCE_NUMBER", second),
            await Client.Iterator(arn, shard, "LATEST"),
        ];

        await Client.Put(table, "a", "5");
        await Eventually("the record arrives", async () => (await Client.ReadOn(iterators[2])).Records.Count > 0);

        var read = await Task.WhenAll(iterators.Select(iterator => Client.ReadOn(iterator)));
        Assert.Equal(
            ["2345", "345", "5"],
            read.Select(
                static shard => string.Concat(shard.Records.Select(static r => r.Text("dynamodb.NewImage.v.S")))));
    }
}
