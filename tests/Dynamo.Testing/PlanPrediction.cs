using System.Text.Json;

namespace Dynamo.Testing;

/// <summary>The predictions of a membership plan, for comparison with the resulting ring.</summary>
/// <remarks>The comparison deliberately shares no code with the planner.</remarks>
/// <param name="before">The owner of each partition when the plan was made.</param>
/// <param name="plan">The response to POST /admin/cluster/plan.</param>
public sealed class PlanPrediction(string[] before, JsonElement plan)
{
    private const int NVal = 3;

    /// <summary>Partitions that get another owner, as promised.</summary>
    public int PartitionsMoved => plan.GetProperty("partitions_moved").GetInt32();

    /// <summary>Replicas to be copied, as promised.</summary>
    public int ReplicasMoved => plan.GetProperty("replicas_moved").GetInt32();

    /// <summary>Returns one line for each difference between the plan and the resulting ring.</summary>
    /// <param name="after">The owner of each partition now.</param>
    public IReadOnlyList<string> Differences(string[] after)
    {
        var differences = new List<string>();
        var weights = 0;
        foreach (var node in plan.GetProperty("nodes").EnumerateArray()) weights += node.GetProperty("weight_next").GetInt32();
        foreach (var node in plan.GetProperty("nodes").EnumerateArray())
        {
            var name = node.GetProperty("name").GetString()!;
            Same($"{name}'s partitions before", node.GetProperty("partitions").GetInt32(), before.Count(o => o == name));
            var owned = after.Count(o => o == name);
            Same($"{name}'s partitions after", node.GetProperty("partitions_next").GetInt32(), owned);
            var share = (double)after.Length * node.GetProperty("weight_next").GetInt32() / weights;
            if (owned < (int)Math.Floor(share) || owned > (int)Math.Ceiling(share))
                differences.Add($"{name} owns {owned} partitions, and its share is {share:0.00}");
        }

        var named = plan.GetProperty("nodes").EnumerateArray().Select(static n => n.GetProperty("name").GetString()!);
        foreach (var unplanned in after.Distinct().Except(named)) differences.Add($"{unplanned} owns partitions and is not in the plan");
        Same("partitions moved", PartitionsMoved, before.Zip(after).Count(static pair => pair.First != pair.Second));
        CompareReplicas(after, Same, differences);
        return differences;

        void Same(string what, int planned, int actual)
        {
            if (planned != actual) differences.Add($"{what}: planned {planned}, actual {actual}");
        }
    }

    private void CompareReplicas(string[] after, Action<string, int, int> same, List<string> differences)
    {
        var gained = new Dictionary<string, int>();
        var couldSend = new Dictionary<(string From, string To), int>();
        for (var p = 0; p < after.Length; p++)
        {
            var held = Holders(before, p);
            foreach (var receiver in Holders(after, p).Except(held))
            {
                gained[receiver] = gained.GetValueOrDefault(receiver) + 1;
                foreach (var sender in held) couldSend[(sender, receiver)] = couldSend.GetValueOrDefault((sender, receiver)) + 1;
            }
        }

        var planned = new Dictionary<string, int>();
        foreach (var move in plan.GetProperty("moves").EnumerateArray())
        {
            var (from, to) = (move.GetProperty("from").GetString(), move.GetProperty("to").GetString()!);
            var replicas = move.GetProperty("replicas").GetInt32();
            planned[to] = planned.GetValueOrDefault(to) + replicas;
            if (from is not null && couldSend.GetValueOrDefault((from, to)) < replicas)
                differences.Add($"{from} was to give {to} {replicas} replicas and held {couldSend.GetValueOrDefault((from, to))} of what it gained");
        }

        same("replicas moved", ReplicasMoved, gained.Values.Sum());
        foreach (var node in gained.Keys.Union(planned.Keys))
            same($"replicas moved to {node}", planned.GetValueOrDefault(node), gained.GetValueOrDefault(node));
    }

    private static IEnumerable<string> Holders(string[] owners, int partition) => Enumerable
        .Range(partition, owners.Length).Select(p => owners[p % owners.Length]).Distinct().Take(NVal);
}
