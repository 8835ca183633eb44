using System.Collections.Immutable;

namespace Dynamo.Simulation.Tables;

/// <summary>Measures how the traffic of tables grows with the number of nodes and tables.</summary>
internal sealed class ScaleExperiment(ulong seed)
{
    public ImmutableArray<int> Nodes { get; init; } = [6, 25, 100];

    public ImmutableArray<int> Tables { get; init; } = [1, 1_000];

    public PaperReport Run()
    {
        var results = (
            from tables in Tables
            from nodes in Nodes
            select SimulatedRuntime.OnOwnThread(() => new ScaleCluster(seed, nodes, tables).Measure())).ToList();
        var (first, last) = (results[0], results[^1]);
        var kinds = ScaleCluster.Kinds.Select(static kind => kind.Name).ToList();
        var failed = results.Sum(static result => result.Failed);
        return new PaperReport
        {
            Name = "scale",
            Seed = seed,
            Setting =
            [
                $"{ScaleCluster.Partitions} partitions. Each table has a global index and TTL.",
                $"{ScaleCluster.RequestsPerKind} requests of each kind, {ScaleCluster.RequestsPerSecond} per second, "
                    + "go to random nodes and to the tables in turn.",
                "Messages between nodes are counted before batching, and without those of failure detection.",
                $"The idle sweep runs for {ScaleCluster.SweepSeconds} s. With several tables, it runs on "
                    + $"{ScaleCluster.SweepingNodes} nodes and counts for every node.",
                $"Figures are for {string.Join(" / ", Nodes)} nodes.",
            ],
            Columns = ["nodes", "tables", .. kinds, "idle_per_node_second", "busiest_share"],
            Rows = [.. results.Select(RowOf)],
            Comparisons =
            [
                .. kinds.SelectMany((kind, i) => Compare($"messages per {kind}", result => result.PerRequest[i])),
                .. Compare("idle messages per node and second", static result => result.IdlePerNode),
                .. Compare("busiest node's share in %", static result => 100 * result.BusiestShare),
            ],
            Sentence = $"A put takes {first.PerRequest[0]:F1} messages in the smallest cluster and "
                + $"{last.PerRequest[0]:F1} in the largest; {failed} requests failed.",
            Holds = failed == 0,
            Chart = new BarChart(
                $"Messages per request, {Describe(last.Tables)}", "messages",
                [.. Nodes.Select(static n => $"{n} nodes")],
                [.. kinds.Select((kind, i) => (kind, Series(last.Tables, result => result.PerRequest[i])))]),
        };

        ImmutableArray<double> Series(int tables, Func<ScaleResult, double> figure) =>
            [.. results.Where(result => result.Tables == tables).Select(result => Math.Round(figure(result), 1))];

        IEnumerable<PaperComparison> Compare(string name, Func<ScaleResult, double> figure) =>
            from tables in Tables
            let values = Series(tables, figure).Select(static value => $"{value:F1}")
            select new PaperComparison(
                $"{name.Replace('_', ' ')}, {Describe(tables)}", "-", string.Join(" / ", values));
    }

    private static string Describe(int tables) => tables == 1 ? "1 table" : $"{tables:N0} tables";

    private static ImmutableArray<string> RowOf(ScaleResult result) =>
    [
        $"{result.Nodes}", $"{result.Tables}", .. result.PerRequest.Select(static messages => $"{messages:F1}"),
        $"{result.IdlePerNode:F1}", $"{result.BusiestShare:F3}",
    ];
}
