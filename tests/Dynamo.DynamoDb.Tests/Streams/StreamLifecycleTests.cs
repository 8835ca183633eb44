namespace Dynamo.DynamoDb.Tests;

/// <summary>Enabling, disabling, trimming and replacing a stream.</summary>
public sealed class StreamLifecycleTests(SweptNode node) : HistoryTest(node)
{
    [Fact]
    public async Task A_stream_on_an_existing_table_has_every_later_write_even_while_it_is_enabling()
    {
        var (table, _) = await Client.CreateTable(viewType: null);
        await Client.Put(table, "a", "1");

        var arn = await Client.SetStream(table, "NEW_AND_OLD_IMAGES");
        await Client.Put(table, "a", "2");

        Assert.Equal("ENABLING", (await Client.Describe(arn)).Text("StreamStatus"));
        Assert.Equal(["MODIFY a 1 2"], await Client.Changes(arn));
        await Complete(table);
        Assert.Equal("ENABLED", (await Client.Describe(arn)).Text("StreamStatus"));
    }

    [Fact]
    public async Task A_disabled_stream_ends_after_its_last_write_and_the_next_begins_later()
    {
        var (table, first) = await Client.CreateTable();
        await Client.Put(table, "a", "1");
        var enable =
            $"'TableName':'{table}','StreamSpecification':{{'StreamEnabled':true,'StreamViewType':'KEYS_ONLY'}}";
        Assert.Equal("ValidationException", await Client.Fail("UpdateTable", enable));

        await Client.SetStream(table, null);
        await Client.Put(table, "a", "2");
        Assert.Null((await Client.Call("DescribeTable", $"'TableName':'{table}'")).At("Table.StreamSpecification"));
        var second = await Client.SetStream(table, "OLD_IMAGE");
        await Client.Put(table, "a", "3");

        Assert.Equal(["INSERT a - 1"], await Client.Changes(first));
        Assert.Equal(["MODIFY a 2 -"], await Client.Changes(second));
        Assert.Equal("DISABLED", (await Client.Describe(first)).Text("StreamStatus"));
        Assert.Null((await Client.ReadOn(await Client.Iterator(first, await Client.BusyShard(first)))).Next);
    }

    [Fact]
    public async Task The_stream_of_a_deleted_table_stays_readable_until_its_retention_ends()
    {
        var (table, arn) = await Client.CreateTable();
        await Client.Put(table, "a", "1");
        var deleted = await Catalog.Describe(table);

        await Client.Call("DeleteTable", $"'TableName':'{table}'");
        await Client.CreateTable(viewType: null, table);
        await Maintain(table);

        Assert.Equal(["INSERT a - 1"], await Client.Changes(arn));
        Assert.Contains(await Catalog.ListDeleted(), listed => listed.Id == deleted.Id);
        await Maintain(table, streamRetention: TimeSpan.FromSeconds(-1));
        Assert.Equal("ResourceNotFoundException", await Client.Fail("DescribeStream", $"'StreamArn':'{arn}'"));
        Assert.Empty(await Catalog.ListArchive(table));
        Assert.Equal(0, (await Drain(deleted)).Bytes);
    }

    [Fact]
    public async Task Expired_records_are_trimmed_and_their_space_is_freed()
    {
        var (table, arn) = await Client.CreateTable();
        await Client.Put(table, "a", "1");
        var shard = await Client.BusyShard(arn);
        var stalled = await Client.Iterator(arn, shard);
        var sequence = (await Client.Records(arn))[0].Text("dynamodb.SequenceNumber");
        await Maintain(table);
        Assert.NotEqual(0, await LogBytes(table));

        await Maintain(table, streamRetention: TimeSpan.Zero);

        Assert.Equal(0, await LogBytes(table));
        Assert.Equal("TrimmedDataAccessException", await Client.Fail("GetRecords", $"'ShardIterator':'{stalled}'"));
        Assert.Equal(
            "TrimmedDataAccessException",
            await Client.Fail(
                "GetShardIterator", StreamClient.IteratorRequest(arn, shard, "AT_SEQUENCE_NUMBER", sequence)));
        await Client.Put(table, "a", "2");
        Assert.Equal(["MODIFY a 1 2"], await Client.Changes(arn));

        // A consumer that had read everything has missed nothing.
        var resumed = await Client.ReadOn(await Client.Iterator(arn, shard, "AFTER_SEQUENCE_NUMBER", sequence));
        Assert.Equal(["MODIFY a 1 2"], resumed.Records.Select(StreamClient.Show));
    }

    [Fact]
    public async Task A_consumer_that_has_read_past_the_end_of_a_disabled_stream_finds_it_ended()
    {
        var (table, arn) = await Client.CreateTable();
        var (shard, sequence) = ("", "");
        Node.Before(static request => request is Core.ConsistentWriteRequest, async () =>
        {
            await Client.Put(table, "a", "1");
            shard = await Client.BusyShard(arn);
            sequence = (await Client.Records(arn))[0].Text("dynamodb.SequenceNumber");
        });

        await Client.SetStream(table, null);

        Assert.Null((await Client.ReadOn(await Client.Iterator(arn, shard, "AFTER_SEQUENCE_NUMBER", sequence))).Next);
    }

    [Fact]
    public async Task After_an_accepted_loss_the_table_has_a_new_stream_and_old_iterators_fail()
    {
        var (table, old) = await Client.CreateTable();
        await Client.Put(table, "a", "1");
        var iterator = await Client.Iterator(old, await Client.BusyShard(old));
        var before = await Catalog.Describe(table);

        await Outdate(table);

        Assert.Equal("ResourceNotFoundException", await Client.Fail("GetRecords", $"'ShardIterator':'{iterator}'"));
        var arn = (await Client.Call("DescribeTable", $"'TableName':'{table}'")).Text("Table.LatestStreamArn");
        await Client.Put(table, "a", "2");
        Assert.NotEqual(old, arn);
        Assert.Equal(["MODIFY a 1 2"], await Client.Changes(arn));
        await Maintain(table);
        Assert.Equal(0, (await Drain(before)).Bytes);
    }
}
