using System.Net;
using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Dynamo.Chaos.Tables;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Chaos.Tests;

public class TableChecksTests
{
    [Fact]
    public void An_index_must_hold_exactly_the_current_items_that_have_its_key()
    {
        var (first, second) = (ChaosTable.ItemOf("a", 1), ChaosTable.ItemOf("b", 2));
        var table = new[] { first, second, ChaosTable.KeyOf("unindexed") };

        Assert.Null(IndexCheck.Compare(table, [second, first]));
        Assert.Contains("missed 1", IndexCheck.Compare(table, [first]));
        Assert.Contains("sk=b", IndexCheck.Compare(table, [first, second, second]));
        Assert.Contains("writer=3", IndexCheck.Compare(table, [first, ChaosTable.ItemOf("b", 3)]));
    }

    [Theory]
    [InlineData("u0")]
    [InlineData("p5")]
    public void A_stale_read_of_an_item_is_reported(string key)
    {
        RegisterOperation[] puts = [Put(1, key), Put(2, key)];

        Assert.Empty(ItemClients.Check([.. puts, Get(3, key, value: 2, version: 2)]));
        Assert.Single(ItemClients.Check([.. puts, Get(3, key, value: 1, version: 1)]));
    }

    [Fact]
    public void An_update_that_is_applied_twice_is_reported() => Assert.Contains(
        "another version", Assert.Single(ItemClients.Check([Put(1, "u0"), Get(2, "u0", value: 1, version: 2)])));

    [Fact]
    public void Only_internal_errors_and_lost_responses_have_an_unknown_outcome()
    {
        Assert.Equal(RegisterOutcome.Unknown, OutcomeOf(HttpStatusCode.InternalServerError));
        Assert.Equal(RegisterOutcome.Unknown, SdkConnections.OutcomeOf(new NoResponseException(wasSent: true)));
        Assert.Equal(RegisterOutcome.NotApplied, OutcomeOf(HttpStatusCode.ServiceUnavailable));
        Assert.Equal(RegisterOutcome.NotApplied, Canceled("TransactionConflict"));
        Assert.Equal(RegisterOutcome.ConditionFailed, Canceled("ConditionalCheckFailed"));
        Assert.Null(Canceled("ValidationError"));
        Assert.Null(OutcomeOf(HttpStatusCode.BadRequest));

        static RegisterOutcome? OutcomeOf(HttpStatusCode status) =>
            SdkConnections.OutcomeOf(new AmazonDynamoDBException("") { StatusCode = status });

        static RegisterOutcome? Canceled(string reason) => SdkConnections.OutcomeOf(new TransactionCanceledException("")
        {
            CancellationReasons = [new() { Code = "None" }, new() { Code = reason }],
        });
    }

    private static RegisterOperation Put(long id, string key) => new()
    {
        Id = id,
        Key = key,
        Action = RegisterAction.Put,
        Began = 10 * id,
        Ended = (10 * id) + 1,
        Outcome = RegisterOutcome.Ok,
        Version = id,
    };

    private static RegisterOperation Get(long id, string key, long value, long version) =>
        Put(id, key) with { Action = RegisterAction.Get, Value = value, Version = version };
}
