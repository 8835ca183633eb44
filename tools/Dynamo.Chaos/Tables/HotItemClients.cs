using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Chaos.Tables;

/// <summary>Clients that add to one item through every node at once, so that the nodes combine their updates.</summary>
/// <remarks>
/// An update adds 1 to the total and 1 to its client's own count. The unknown outcomes of other clients therefore
/// cannot hide an update that was applied twice.
/// </remarks>
internal sealed class HotItemClients(SdkConnections sdk, Func<long> now)
{
    public const string Total = "hits";
    private const int ClientsPerNode = 5, BurstEveryMilliseconds = 250;

    private readonly List<Increment> _history = [];

    /// <summary>The updates that have ended. Read it only while no request is in flight.</summary>
    public IReadOnlyList<Increment> History => _history;

    private IEnumerable<int> Clients => Enumerable.Range(0, ClientsPerNode * sdk.Count);

    /// <summary>Returns the first violation, or null. Each client's increments must be in their order.</summary>
    public static string? Check(IReadOnlyList<Increment> history)
    {
        foreach (var client in history.GroupBy(static increment => increment.Client))
        {
            long last = 0, possible = 0;
            foreach (var increment in client)
            {
                if (increment.Outcome is RegisterOutcome.Ok or RegisterOutcome.Unknown) possible++;
                if (increment.Outcome != RegisterOutcome.Ok) continue;
                if (increment.Own <= last) return $"An update of the hot item was lost before {increment}.";
                if (increment.Own > possible) return $"The hot item has more updates than it can have in {increment}.";
                last = increment.Own;
            }
        }

        var applied = history.Where(static i => i.Outcome == RegisterOutcome.Ok).OrderBy(static i => i.Total).ToList();
        var latestStart = long.MinValue;
        foreach (var (earlier, later) in applied.Zip(applied.Skip(1)))
        {
            latestStart = Math.Max(latestStart, earlier.Began);
            if (earlier.Total == later.Total || later.Ended < latestStart)
                return $"The totals of the hot item are not linearizable at {later}.";
        }

        return null;
    }

    public Task Run(CancellationToken stop) => Task.WhenAll(Clients.Select(async client =>
    {
        while (!stop.IsCancellationRequested)
        {
            var untilBurst = BurstEveryMilliseconds - (int)(Environment.TickCount64 % BurstEveryMilliseconds);
            await Task.Delay(untilBurst, CancellationToken.None);
            await Add(client);
        }
    }));

    /// <summary>Makes a last update for each client, and returns the violations.</summary>
    /// <exception cref="ChaosException">A request keeps failing.</exception>
    public async Task<IReadOnlyList<string>> Finish(Action<string> log, CancellationToken cancel)
    {
        foreach (var client in Clients)
            await Fleet.Until(() => Add(client), "without faults, an update of the hot item still fails", cancel);
        log($"hot item   total {_history[^1].Total} after " + string.Join(", ", _history
            .CountBy(static increment => increment.Outcome).Select(static count => $"{count.Value} {count.Key}")));
        return Check(_history) is { } violation ? [violation] : [];
    }

    private async Task<bool> Add(int client)
    {
        var own = $"client{client}";
        var request = new UpdateItemRequest(ChaosTable.Name, ChaosTable.KeyOf("hot"), null, ReturnValue.UPDATED_NEW)
        {
            UpdateExpression = $"ADD {Total} :one, {own} :one",
            ExpressionAttributeValues = new() { [":one"] = ChaosTable.Number(1) },
        };
        var began = now();
        var (outcome, response, _) = await sdk.Send(client % sdk.Count, db => db.UpdateItemAsync(request));
        var increment = new Increment(
            client, outcome, ChaosTable.NumberOf(response?.Attributes, own),
            ChaosTable.NumberOf(response?.Attributes, Total), began, now());
        lock (_history) _history.Add(increment);
        return outcome == RegisterOutcome.Ok;
    }

    /// <summary>One update, with the client's own count and the total that it returned.</summary>
    internal sealed record Increment(int Client, RegisterOutcome Outcome, long Own, long Total, long Began, long Ended);
}
