using System.Text.Json;
using Dynamo.Core;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Writes that wait for the same item are combined into one compare-and-set.</summary>
public sealed class HotItemTests : ItemTableTest
{
    private readonly FakeTimeProvider _time = new();
    private readonly TaskCompletionSource _release = new();
    private InterceptedNode _node = null!;

    private string Target => $"'TableName':'{Table}','Key':{{'pk':{{'S':'a'}}}}";

    [Fact]
    public async Task Queued_writes_need_no_read_and_share_one_write_and_each_gets_its_own_result()
    {
        await HoldFirstIncrement();
        var (second, failed, third) = (Add(), Add("n = :one"), Add());
        var deleted = _node.Call(ItemOperations.DeleteItem, $"{{{Target},'ReturnValues':'ALL_OLD'}}");
        var recreated = Add("attribute_not_exists(n)");
        _release.SetResult();

        Assert.Equal(["2", "3", "3", "1"], (await Task.WhenAll(second, third, deleted, recreated)).Select(NumberOf));
        Assert.Equal("ConditionalCheckFailedException", await CodeOf(failed));
        Assert.Equal("1", await ReadN("a"));
        Assert.Equal((1, 2), (_node.Requests.Count(InterceptedNode.IsItemRead), _node.Requests.Count(IsWrite)));
    }

    [Fact]
    public async Task A_conflict_evaluates_a_failed_condition_again()
    {
        await HoldFirstIncrement();
        var calls = Task.WhenAll(Add(), Add("n = :one"));
        _node.Before(IsWrite, () => Db.DeleteItemAsync(Table, Row("a")));
        _release.SetResult();

        Assert.Equal(["1", "2"], (await calls).Select(NumberOf));
    }

    [Fact]
    public async Task A_condition_does_not_fail_on_the_result_of_the_previous_turn()
    {
        _node = new InterceptedNode(Cluster, _time);
        Task<JsonElement>? late = null;
        _node.Once(IsWrite, async execute =>
        {
            var stored = await execute();
            await Db.UpdateItemAsync(Increment(Table, "a"));
            late = Add("n > :one");
            return stored;
        });

        await Add();

        Assert.Equal("3", NumberOf(await late!));
    }

    [Theory]
    [InlineData(true, "3")]
    [InlineData(false, "1")]
    public async Task An_unknown_outcome_applies_to_every_combined_write(bool takesEffect, string stored)
    {
        await HoldFirstIncrement();
        Task[] calls = [Add(), Add("n = :one"), Add()];
        _node.Once(IsWrite, async execute =>
        {
            if (takesEffect) await execute();
            return InterceptedNode.Unknown;
        });
        _release.SetResult();

        foreach (var call in calls) Assert.Equal("InternalServerError", await CodeOf(call));
        Assert.Equal(stored, await ReadN("a"));
    }

    [Fact]
    public async Task A_write_is_not_evaluated_on_a_read_that_began_before_it_arrived()
    {
        _node = new InterceptedNode(Cluster, _time);
        Task<JsonElement>? late = null;
        _node.Once(InterceptedNode.IsItemRead, async execute =>
        {
            var absent = await execute();
            await Db.UpdateItemAsync(Increment(Table, "a"));
            late = Add("n = :one");
            return absent;
        });

        Assert.Equal("ConditionalCheckFailedException", await CodeOf(Add("n = :one")));
        Assert.Equal("2", NumberOf(await late!));
    }

    [Fact]
    public async Task A_value_that_the_cluster_rejects_fails_only_its_own_write()
    {
        await HoldFirstIncrement();
        var small = Add();
        var large = _node.Call(
            ItemOperations.PutItem,
            $"{{'TableName':'{Table}','Item':{{'pk':{{'S':'a'}},'v':{{'S':'{new string('x', 2000)}'}}}}}}");
        for (var i = 0; i < 2; i++)
        {
            _node.Once(
                static request => request is ConsistentWriteRequest { Value.Body.Length: > 2000 },
                static _ => Task.FromResult<Outcome>(new TooLarge("The value is too large.")));
        }

        _release.SetResult();

        Assert.Equal("2", NumberOf(await small));
        Assert.Equal("ValidationException", await CodeOf(large));
    }

    [Fact]
    public async Task Combined_writes_that_run_out_of_time_have_no_effect()
    {
        await HoldFirstIncrement();
        Task[] calls = [Add(), Add()];
        _node.Once(IsWrite, _ =>
        {
            _time.Advance(InterceptedNode.Timeout * 0.9);
            return Task.FromResult<Outcome>(new ConditionFailed(KeyExists: true));
        });
        _release.SetResult();

        foreach (var call in calls) Assert.Equal("ThrottlingException", await CodeOf(call));
        Assert.Equal("2", NumberOf(await Add()));
    }

    private static bool IsWrite(ClientRequest request) => request is ConsistentWriteRequest;

    private static string NumberOf(JsonElement response) =>
        response.GetProperty("Attributes").GetProperty("n").GetProperty("N").GetString()!;

    private static async Task<string> CodeOf(Task call) => (await Assert.ThrowsAsync<ApiException>(() => call)).Code;

    // The clock stands still, so later calls find the definition in the cache and are queued before they return.
    private Task HoldFirstIncrement()
    {
        _node = new InterceptedNode(Cluster, _time);
        var held = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _node.Before(IsWrite, () =>
        {
            held.SetResult();
            return _release.Task;
        });
        return Task.WhenAny(held.Task, Add()).Unwrap();
    }

    private Task<JsonElement> Add(string? condition = null) => _node.Call(
        ItemOperations.UpdateItem,
        $"{{{Target},'UpdateExpression':'ADD n :one','ExpressionAttributeValues':{{':one':{{'N':'1'}}}},"
        + (condition is null ? "" : $"'ConditionExpression':'{condition}',") + "'ReturnValues':'ALL_NEW'}");
}
