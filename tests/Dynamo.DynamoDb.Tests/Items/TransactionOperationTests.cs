using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Dynamo.Core;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

public sealed class TransactionOperationTests : ItemTableTest
{
    private readonly string _token = Guid.NewGuid().ToString();

    // Adds 1 to the item "count", and creates the item "order" if it does not exist.
    private string OrderJson =>
        $"{{'ClientRequestToken':'{_token}','TransactItems':["
        + $"{{'Update':{{'TableName':'{Table}','Key':{{'pk':{{'S':'count'}}}},'UpdateExpression':'ADD n :one',"
        + "'ExpressionAttributeValues':{':one':{'N':'1'}}}},"
        + $"{{'Put':{{'TableName':'{Table}','Item':{{'pk':{{'S':'order'}},'n':{{'N':'1'}}}},"
        + "'ConditionExpression':'attribute_not_exists(pk)'}}]}";

    [Fact]
    public async Task A_cancellation_has_a_reason_for_each_action_and_writes_nothing()
    {
        await Db.PutItemAsync(Table, Row("order", ("n", 7)));
        await Db.PutItemAsync(Table, new(Row("text")) { ["n"] = new("seven") });
        var order = Order();
        order.TransactItems[1].Put.ReturnValuesOnConditionCheckFailure = "ALL_OLD";
        order.TransactItems.Add(Add("text", 1));

        var error = await Assert.ThrowsAsync<TransactionCanceledException>(() => Db.TransactWriteItemsAsync(order));

        var codes = error.CancellationReasons.Select(static reason => reason.Code);
        Assert.Equal(["None", "ConditionalCheckFailed", "ValidationError"], codes);
        Assert.Equal("7", error.CancellationReasons[1].Item["n"].N);
        Assert.Null(await ReadN("count"));
    }

    [Fact]
    public async Task A_checked_item_that_changes_before_the_commit_cancels_it()
    {
        var node = new InterceptedNode(Cluster);
        node.Before(static r => r is CommitRequest, () => Db.PutItemAsync(Table, Row("order")));
        var check = OrderJson.Replace("'Put'", "'ConditionCheck'").Replace("'Item'", "'Key'")
            .Replace(",'n':{'N':'1'}", "");

        var error = await node.Fail(TransactionOperations.TransactWriteItems, check);

        Assert.EndsWith("[None, ConditionalCheckFailed]", error.Message);
        Assert.Null(await ReadN("count"));
    }

    [Fact]
    public async Task An_updated_item_that_changes_before_the_commit_is_evaluated_again()
    {
        var node = new InterceptedNode(Cluster);
        node.Before(static r => r is CommitRequest, () => Db.PutItemAsync(Table, Row("count", ("n", 10))));

        await node.Call(TransactionOperations.TransactWriteItems, OrderJson);

        Assert.Equal("11", await ReadN("count"));
    }

    [Fact]
    public async Task Concurrent_transfers_keep_the_total_in_every_snapshot()
    {
        await Db.TransactWriteItemsAsync(new() { TransactItems = [Add("a", 100), Add("b", 0)] });
        TransactGetItem Get(string pk) => new() { Get = new() { TableName = Table, Key = Row(pk) } };
        var both = new TransactGetItemsRequest { TransactItems = [Get("a"), Get("b")] };

        var committed = await Task.WhenAll(Enumerable.Range(0, 9).Select(async i =>
        {
            var client = Cluster.Clients[i % 3];
            var error = await Xunit.Record.ExceptionAsync(() =>
                client.TransactWriteItemsAsync(new() { TransactItems = [Add("a", -1), Add("b", 1)] }));
            if (error is not null)
                Assert.Contains("TransactionConflict", Assert.IsType<TransactionCanceledException>(error).Message);
            var snapshot = await client.TransactGetItemsAsync(both);
            Assert.Equal(100, snapshot.Responses.Sum(static response => int.Parse(response.Item["n"].N)));
            return error is null ? 1 : 0;
        }));

        Assert.NotEqual(0, committed.Sum());
        Assert.Equal($"{committed.Sum()}", await ReadN("b"));
    }

    [Fact]
    public async Task A_transaction_may_have_a_token_and_100_items_of_4_MB_in_all()
    {
        var sizes = Enumerable.Repeat((4 << 20) / 100, 100).ToArray();
        sizes[0] += (4 << 20) - sizes.Sum();
        var puts = sizes.Select((size, i) => $"{{'Put':{{'TableName':'{Table}','Item':{{'pk':{{'S':'{i:00}'}},"
            + $"'v':{{'S':'{new string('x', size - "pk00v".Length)}'}}}}}}}}");
        var json = $"{{'ClientRequestToken':'{_token}','TransactItems':[{string.Join(',', puts)}]}}";
        var gets = sizes.Select((_, i) =>
            $"{{'Get':{{'TableName':'{Table}','Key':{{'pk':{{'S':'{i:00}'}}}},'ProjectionExpression':'pk'}}}}");
        var node = new InterceptedNode(Cluster);

        await node.Call(TransactionOperations.TransactWriteItems, json);
        var read = await node.Call(
            TransactionOperations.TransactGetItems, $"{{'TransactItems':[{string.Join(',', gets)}]}}");
        var error = await node.Fail(TransactionOperations.TransactWriteItems, json.Replace("'99'", "'999'"));

        var responses = read.GetProperty("Responses").EnumerateArray();
        Assert.Equal(100, responses.Count(static response => response.TryGetProperty("Item", out _)));
        Assert.Equal("Transaction request cannot be larger than 4 MB", error.Message);
    }

    [Fact]
    public async Task Concurrent_repetitions_through_several_nodes_apply_once()
    {
        var nodes = Enumerable.Range(0, 3).Select(i => new InterceptedNode(Cluster, node: i)).ToList();

        await Task.WhenAll(nodes.Select(node => node.Call(TransactionOperations.TransactWriteItems, OrderJson)));

        Assert.Equal("1", await ReadN("count"));
    }

    [Fact]
    public async Task A_token_identifies_its_request_regardless_of_the_order_of_attributes()
    {
        await Db.TransactWriteItemsAsync(Order());
        var reordered = Order();
        reordered.TransactItems[1].Put.Item = reordered.TransactItems[1].Put.Item.Reverse().ToDictionary();
        var different = Order();
        different.TransactItems[0] = Add("count", 2);

        await Cluster.Clients[1].TransactWriteItemsAsync(reordered);
        await Assert.ThrowsAsync<IdempotentParameterMismatchException>(() => Db.TransactWriteItemsAsync(different));

        Assert.Equal("1", await ReadN("count"));
    }

    [Fact]
    public async Task A_repetition_that_reads_the_writes_of_the_original_does_not_fail_its_condition()
    {
        var (original, repetition) = (new InterceptedNode(Cluster), new InterceptedNode(Cluster));
        var committed = new TaskCompletionSource();
        repetition.Once(static r => r is GetRequest { Key.IsSorted: false }, async readToken =>
        {
            var unused = await readToken();
            await original.Call(TransactionOperations.TransactWriteItems, OrderJson);
            committed.SetResult();
            return unused;
        });
        repetition.Before(InterceptedNode.IsItemRead, () => committed.Task);
        repetition.Before(InterceptedNode.IsItemRead, () => committed.Task);

        await repetition.Call(TransactionOperations.TransactWriteItems, OrderJson);

        Assert.Equal("1", await ReadN("count"));
    }

    [Fact]
    public async Task A_repetition_settles_an_unknown_outcome()
    {
        var node = new InterceptedNode(Cluster);
        node.Once(static r => r is CommitRequest, static async execute =>
        {
            await execute();
            return InterceptedNode.Unknown;
        });

        Assert.Equal(500, (await node.Fail(TransactionOperations.TransactWriteItems, OrderJson)).Status);
        await node.Call(TransactionOperations.TransactWriteItems, OrderJson);

        Assert.Equal("1", await ReadN("count"));
    }

    [Fact]
    public async Task A_delayed_copy_cannot_commit_after_a_cancellation_but_a_later_call_can()
    {
        var (delayed, other) = (new InterceptedNode(Cluster), new InterceptedNode(Cluster));
        delayed.Before(static r => r is CommitRequest, async () =>
        {
            await Db.PutItemAsync(Table, Row("order"));
            var cancellation = await other.Fail(TransactionOperations.TransactWriteItems, OrderJson);
            Assert.Equal("TransactionCanceledException", cancellation.Code);
            await Db.DeleteItemAsync(Table, Row("order"));
        });

        var error = await delayed.Fail(TransactionOperations.TransactWriteItems, OrderJson);
        Assert.Equal("TransactionInProgressException", error.Code);
        Assert.Null(await ReadN("count"));

        await other.Call(TransactionOperations.TransactWriteItems, OrderJson);
        Assert.Equal("1", await ReadN("count"));
    }

    [Theory]
    [InlineData(0, "TransactionCanceledException", "[TransactionConflict, None]")]
    [InlineData(2, "TransactionInProgressException", "in progress")]
    public async Task A_lasting_lock_is_a_conflict_unless_a_copy_of_the_request_holds_it(
        int action, string code, string ending)
    {
        var time = new FakeTimeProvider();
        var node = new InterceptedNode(Cluster, time);
        node.Once(static r => r is CommitRequest, _ =>
        {
            time.Advance(InterceptedNode.Timeout * 0.6);
            return Task.FromResult<Outcome>(new Canceled([new(action, Key.Of("any", "key"), CancelReason.Conflict)]));
        });

        var error = await node.Fail(TransactionOperations.TransactWriteItems, OrderJson);

        Assert.Equal(code, error.Code);
        Assert.EndsWith(ending, error.Message);
    }

    private TransactWriteItem Add(string pk, int amount) => new()
    {
        Update = new()
        {
            TableName = Table,
            Key = Row(pk),
            UpdateExpression = "ADD n :amount",
            ExpressionAttributeValues = new() { [":amount"] = N(amount) },
        },
    };

    private TransactWriteItemsRequest Order() => new()
    {
        ClientRequestToken = _token,
        TransactItems =
        [
            Add("count", 1),
            new()
            {
                Put = new()
                {
                    TableName = Table,
                    Item = Row("order", ("n", 1)),
                    ConditionExpression = "attribute_not_exists(pk)",
                },
            },
        ],
    };
}
