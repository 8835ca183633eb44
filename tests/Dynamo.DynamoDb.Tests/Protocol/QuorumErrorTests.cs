using Dynamo.Core;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Errors do not name Riak's quorum parameters, which the DynamoDB API does not have.</summary>
public sealed class QuorumErrorTests
{
    private const string QuorumParameter = @"(?i)\b(p[rw]|dw|n_val)\b";

    [Fact]
    public async Task No_operation_names_a_quorum_parameter_when_a_majority_is_down()
    {
        await using var cluster = await TestCluster.StartAsync();
        var table = $"'TableName':'{await cluster.CreateTable()}'";
        const string Key = "{'pk':{'S':'a'}}";
        (string Operation, string Body)[] calls =
        [
            ("GetItem", $"{table},'Key':{Key}"),
            ("PutItem", $"{table},'Item':{Key}"),
            ("Scan", table),
            ("TransactGetItems", $"'TransactItems':[{{'Get':{{{table},'Key':{Key}}}}}]"),
            ("TransactWriteItems", $"'TransactItems':[{{'Put':{{{table},'Item':{Key}}}}}]"),
            ("ListTables", ""),
            ("DeleteTable", table),
        ];
        cluster.Embedded.Kill("node2");
        cluster.Embedded.Kill("node3");
        var node = cluster.Embedded["node1"];
        await Eventually(() => !node.CanReach(new NodeId("node2")) && !node.CanReach(new NodeId("node3")));

        await Task.WhenAll(calls.Select(async call =>
        {
            var body = $"{{{call.Body}}}".Replace('\'', '"');
            using var request = TestCluster.Request(node.DynamoDbUrl, call.Operation, body);
            using var response = await TestCluster.Http.SendAsync(request);
            Assert.InRange((int)response.StatusCode, 500, 503);
            Assert.DoesNotMatch(QuorumParameter, await response.Content.ReadAsStringAsync());
        }));
    }

    [Theory]
    [InlineData(QuorumKind.PR, false)]
    [InlineData(QuorumKind.PW, false)]
    [InlineData(QuorumKind.PW, true)]
    public void A_failed_quorum_is_described_without_its_parameter(QuorumKind quorum, bool mayTakeEffect)
    {
        Outcome[] failures = [new Unavailable(quorum, 2, 1, mayTakeEffect), new TimedOut(quorum, 2, 1, mayTakeEffect)];
        foreach (var failure in failures)
        {
            Assert.Matches(QuorumParameter, failure.Message);
            Assert.DoesNotMatch(QuorumParameter, ApiException.From(failure).Message);
        }
    }
}
