using System.Text.Json.Nodes;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Healing on node processes. In the requests, ' stands for ".</summary>
[Trait("Speed", "Slow")]
public sealed class HealingTests(ITestOutputHelper output)
{
    private const int Nodes = 7, Victims = 4, Items = 300;

    // A call that is in flight at a node when it is killed may fail, and SDKs repeat it about as often.
    private const int MaxAttempts = 10;

    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(20);

    private readonly int[] _ports = FreePorts.Next(Nodes);
    private readonly int[] _values = new int[Items];
    private int _calls, _retries;

    [Fact]
    public async Task Every_item_stays_readable_and_writable_while_four_of_seven_nodes_die_in_turn()
    {
        await using var nodes = new NodeProcesses(output, Nodes, 0, "dynamo.healing.after=30s");
        for (var node = 0; node < Nodes; node++) nodes.Start(node, $"dynamo.dynamodb.port={_ports[node]}");
        await nodes.WhenSettled();
        await Eventually("the table serves", async () =>
        {
            await TryCall("CreateTable", """
                'BillingMode':'PAY_PER_REQUEST','KeySchema':[{'AttributeName':'pk','KeyType':'HASH'}],
                'AttributeDefinitions':[{'AttributeName':'pk','AttributeType':'N'}]
                """);
            return (await TryCall("Scan", "'Select':'COUNT'")).IsOk;
        });
        await Eventually("every group has its voters", async () =>
            (await nodes.Admin(0, "/admin/safety"))?.GetProperty("problems").GetArrayLength() == 0);
        await UseEveryItem();

        // Each victim is the node that maintains the out set.
        for (var victim = 0; victim < Victims; victim++)
        {
            var healing = KillAndHeal(nodes, victim);
            while (!healing.IsCompleted) await UseEveryItem();
            await healing;
            Assert.Equal(Items, (int)(await Call("Scan", "'Select':'COUNT'"))["Count"]!);
        }

        await UseEveryItem();
        output.WriteLine($"{_retries} of {_calls} calls had to be repeated.");
    }

    private static async Task KillAndHeal(NodeProcesses nodes, int victim)
    {
        await nodes.Kill(victim);
        var findings = "";
        try
        {
            await Eventually($"{victim + 1} members are healed", async () =>
            {
                findings = $"{(await nodes.Admin(victim + 1, "/admin/node"))?.GetProperty("findings")}";
                return findings.AsSpan().Count("\"healed\"") > victim;
            });
        }
        catch (TimeoutException timeout)
        {
            Assert.Fail($"{timeout.Message} The findings are {findings}");
        }
    }

    private Task UseEveryItem() =>
        Parallel.ForAsync(0, Items, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (item, cancel) =>
        {
            var key = $"'pk':{{'N':'{item}'}}";
            var read = await Call("GetItem", $"'Key':{{{key}}},'ConsistentRead':true");
            Assert.Equal($"{_values[item]}", (string?)read["Item"]?["v"]?["N"] ?? "0");
            await Call("PutItem", $"'Item':{{{key},'v':{{'N':'{++_values[item]}'}}}}");
            await Task.Delay(Pace, cancel);
        });

    private async Task<JsonNode> Call(string operation, string members)
    {
        for (var attempt = 1; ; attempt++)
        {
            var (isOk, body) = await TryCall(operation, members);
            if (isOk) return JsonNode.Parse(body)!;
            Assert.True(attempt < MaxAttempts, $"{operation} of {members} keeps failing: {body}");
            Interlocked.Increment(ref _retries);
            await Task.Delay(Pace * attempt * attempt);
        }
    }

    private async Task<(bool IsOk, string Body)> TryCall(string operation, string members)
    {
        var port = _ports[Victims + (Interlocked.Increment(ref _calls) % (Nodes - Victims))];
        var body = $"{{'TableName':'items',{members}}}".Replace('\'', '"');
        using var request = TableNode.Request($"http://127.0.0.1:{port}", operation, body);
        try
        {
            using var response = await TableNode.Http.SendAsync(request);
            return (response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (HttpRequestException error)
        {
            return (false, error.Message);
        }
    }
}
