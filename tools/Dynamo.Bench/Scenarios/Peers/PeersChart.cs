using System.Globalization;
using Dynamo.Bench.Figures;
using Dynamo.Cli.Paper;
using static Dynamo.Bench.Scenarios.Peers.PeersNames;

namespace Dynamo.Bench.Scenarios.Peers;

/// <summary>The median throughput of the peers scenario as a bar chart, with one panel and scale per workload.</summary>
internal static class PeersChart
{

    private const int Width = 760, Margin = 20, TitleHeight = 44, Left = 170, MaxBar = 510, RowHeight = 22, Gap = 14;
    private const int OurColour = 2, PeerColour = 5;

    private static readonly (string Store, string Label)[] Peers =
        [(Valkey, "Valkey"), (Etcd, "etcd"), (Mongo, "MongoDB")];

    /// <summary>Returns the chart as SVG, without the stores and workloads that were not measured.</summary>
    /// <returns>Null if the report has none of the chart's workloads.</returns>
    public static string? Draw(BenchReport report)
    {
        List<(string Title, List<Bar> Bars)> panels =
        [
            ("Half reads, half writes", Bars(report, Mixed, (Mixed, "Dynamo.Akka"))),
            ("Overwrites", Bars(report, Puts, (Puts, "Dynamo.Akka"))),
            ("Reads", Bars(report, Gets, (GetsOfOne, "Dynamo.Akka, R=1"), (Gets, "Dynamo.Akka, R=2"))),
        ];
        panels.RemoveAll(static panel => panel.Bars.Count == 0);
        if (panels.Count == 0) return null;

        var height = TitleHeight + panels.Sum(static panel => ((panel.Bars.Count + 1) * RowHeight) + Gap);
        var page = new SvgPage(Width, height);
        page.Text(Margin, 28, "Operations per second: 3 durable replicas, 1 KB values, 64 requests in flight", size: 16);
        var top = TitleHeight;
        foreach (var (title, bars) in panels)
        {
            page.Text(Left, top + 14, title, size: 14);
            top += RowHeight;
            var highest = Math.Max(1, bars.Max(static bar => bar.Rate));
            foreach (var (label, rate, colour) in bars)
            {
                var length = rate / highest * MaxBar;
                page.Text(Left - 10, top + 13, label, "end");
                page.Box(Left, top, length, RowHeight - 5, SvgPage.Colour(colour));
                page.Text(Left + length + 6, top + 13, rate.ToString("#,0", CultureInfo.InvariantCulture));
                top += RowHeight;
            }

            top += Gap;
        }

        return page.ToString();
    }

    private static List<Bar> Bars(BenchReport report, string peersRow, params (string Row, string Label)[] ours)
    {
        List<Bar> bars = [];
        foreach (var (row, label) in ours) Add(row, Ours, label, OurColour);
        foreach (var (store, label) in Peers) Add(peersRow, store, label, PeerColour);
        return bars;

        void Add(string row, string store, string label, int colour)
        {
            if (report.MedianOf(SampleName(row, store), Sample.OpsPerSecond) is { } rate)
                bars.Add(new Bar(label, rate, colour));
        }
    }

    private sealed record Bar(string Label, double Rate, int Colour);
}
