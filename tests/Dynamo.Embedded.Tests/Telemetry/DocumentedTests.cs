using System.Text.Json;
using System.Text.RegularExpressions;

namespace Dynamo.Telemetry.Tests;

/// <summary>The documentation, dashboard and alert rules match the metrics that a running node exports.</summary>
public class DocumentedTests(LiveNode node) : IClassFixture<LiveNode>
{
    private const string Metric = "(?:dynamo|process|dotnet)_[a-z0-9_]+";

    [Fact]
    public void The_documented_metrics_match_the_exported_ones()
    {
        var documented = Rows("docs/reference/metrics.md", "## Prometheus metrics", "\0").Select(static cells => cells[1]).ToList();
        Assert.True(documented.Count > 50, $"only {documented.Count} metrics were found in the document");
        Assert.Equal(node.MetricNames.Order(), documented.Select(static cell => cell.Trim('`')).Order());
    }

    [Fact]
    public void The_document_has_each_metrics_type_and_labels()
    {
        foreach (var cells in Rows("docs/reference/metrics.md", "## Prometheus metrics", "\0"))
        {
            var name = cells[1].Trim('`');
            Assert.Contains($"# TYPE {name} {cells[2]}", node.Metrics);
            var labels = node.Metrics.Where(l => Regex.IsMatch(l, $$"""^{{name}}(_bucket|_sum|_count)?[ {]"""))
                .SelectMany(static l => Regex.Matches(l, """([a-z_]+)="[^"]*"[,}]""").Select(static m => m.Groups[1].Value))
                .Where(static l => l != "le").Distinct().Order();
            // A label may be absent from a healthy node, as that of hints is; none may be undocumented.
            Assert.Empty(labels.Except(Regex.Matches(cells[3], "`([a-z_]+)`").Select(static m => m.Groups[1].Value)));
            Assert.True(cells[4].Length > 4, $"{name} has no description");
        }
    }

    [Fact]
    public void The_writer_reports_its_busy_time()
    {
        const string Series = """dynamo_stage_busy_seconds_total{stage="writer"} """;
        Assert.NotEqual(Series + "0", node.Metrics.Single(line => line.StartsWith(Series, StringComparison.Ordinal)));
    }

    [Fact]
    public void The_documented_stats_match_the_exported_ones()
    {
        var documented = Rows("docs/reference/stats.md", "# Riak-compatible statistics", "\0").SelectMany(static cells => Names(cells[1])).ToList();
        Assert.True(documented.Count > 90, $"only {documented.Count} stats were found in the document");
        Assert.Equal(node.Stats.Order(), documented.Order());
    }

    [Fact]
    public void The_documented_events_match_the_defined_ones()
    {
        var documented = Rows("docs/reference/logs.md", "| Event |", "\0").Select(static cells => Regex.Match(cells[1], "`([a-z_]+)`").Groups[1].Value);
        Assert.Equal(EventNames.All.Order(), documented.Order());
    }

    [Fact]
    public void The_dashboard_queries_only_existing_metrics()
    {
        using var dashboard = JsonDocument.Parse(Repository.Text("config/grafana-dashboard.json"));
        var panels = dashboard.RootElement.GetProperty("panels").EnumerateArray().Where(static p => p.GetProperty("type").GetString() != "row").ToList();
        Assert.True(panels.Count >= 20, $"only {panels.Count} panels");
        foreach (var panel in panels)
        {
            var title = panel.GetProperty("title").GetString()!;
            var queries = panel.GetProperty("targets").EnumerateArray().Select(static t => t.GetProperty("expr").GetString()!).ToList();
            Assert.NotEmpty(queries);
            foreach (var query in queries) AssertKnown(query, title);
        }

        var overlap = panels.Select(static p => p.GetProperty("gridPos").GetRawText()).GroupBy(static g => g).Where(static g => g.Count() > 1);
        Assert.Empty(overlap);
    }

    [Fact]
    public void Alerts_query_existing_metrics_and_each_has_a_runbook()
    {
        var rules = Regex.Split(Repository.Text("config/prometheus-alerts.yml"), @"^      - alert: ", RegexOptions.Multiline)[1..];
        Assert.True(rules.Length >= 12, $"only {rules.Length} rules");
        var sections = Repository.Text("docs/operations/alerts.md");
        foreach (var rule in rules)
        {
            var name = rule.Split('\n')[0].Trim();
            var query = Regex.Match(rule, @"expr: (?:>-)?\s*(.+)").Groups[1].Value;
            AssertKnown(query.Replace("up{", "process_start_time_seconds{", StringComparison.Ordinal), name);
            Assert.Matches(@"summary: "".{10,}""", rule);
            // Readers take $value in a summary for the current value, so it must not be a prediction.
            if (rule.Contains("$value", StringComparison.Ordinal)) Assert.DoesNotMatch(@"(^|\bor )\(?predict_linear", query);
            var anchor = Regex.Match(rule, @"runbook: docs/operations/alerts\.md#(alert-[a-z-]+)").Groups[1].Value;
            Assert.Contains($"<a id=\"{anchor}\"></a>\n## {name}\n", sections, StringComparison.Ordinal);
        }

        Assert.Equal(rules.Length, Regex.Count(sections, "^## ", RegexOptions.Multiline));
        var linked = Regex.Matches(Repository.Text("docs/reference/metrics.md") + Repository.Text("docs/reference/logs.md"), @"alerts\.md#(alert-[a-z-]+)");
        Assert.All(linked, link => Assert.Contains($"id=\"{link.Groups[1].Value}\"", sections, StringComparison.Ordinal));
    }

    [Fact]
    public void Histograms_are_cumulative_and_have_a_count_and_a_sum()
    {
        foreach (var name in node.MetricNames.Where(name => node.Metrics.Contains($"# TYPE {name} histogram")))
        {
            foreach (var series in node.Metrics.Where(l => l.StartsWith(name + "_bucket{", StringComparison.Ordinal))
                         .GroupBy(static l => Regex.Replace(l[..l.IndexOf(' ')], """,?le="[^"]*"|_bucket""", "").Replace("{}", "", StringComparison.Ordinal)))
            {
                var counts = series.Select(static l => long.Parse(l.Split(' ')[1])).ToList();
                Assert.Equal(counts.Order(), counts);
                Assert.Contains("le=\"+Inf\"", series.Last(), StringComparison.Ordinal);
                Assert.Contains($"{series.Key.Replace(name, name + "_count", StringComparison.Ordinal)} {counts[^1]}", node.Metrics);
                Assert.Contains(node.Metrics, l => l.StartsWith(series.Key.Replace(name, name + "_sum", StringComparison.Ordinal) + " ", StringComparison.Ordinal));
            }
        }

        Assert.Contains("""dynamo_request_duration_seconds_count{operation="get",outcome="found"} 1""", node.Metrics);
        Assert.Contains("""dynamo_request_duration_seconds_count{operation="get",outcome="not_found"} 1""", node.Metrics);
        Assert.Contains("""dynamo_get_siblings_bucket{le="1"} 0""", node.Metrics);
        Assert.Contains("""dynamo_get_siblings_bucket{le="2"} 1""", node.Metrics);
        Assert.Contains("dynamo_get_bytes_sum 9", node.Metrics);
        Assert.Contains("dynamo_put_bytes_sum 9", node.Metrics);
    }

    private void AssertKnown(string query, string where)
    {
        // Strip the label selectors in braces.
        var names = Regex.Matches(Regex.Replace(query, @"\{[^}]*\}", ""), Metric).Select(static m => m.Value).ToList();
        Assert.True(names.Count > 0, $"{where} queries no metric: {query}");
        foreach (var name in names)
        {
            var histogram = Regex.Match(name, "^(.*)_(bucket|sum|count)$") is { Success: true } part
                && node.Metrics.Contains($"# TYPE {part.Groups[1].Value} histogram");
            Assert.True(histogram || node.MetricNames.Contains(name), $"{where} queries {name}, which no node exports");
        }
    }

    // Returns the cells of each table row between two headings whose first cell is a name in backticks.
    private static IEnumerable<string[]> Rows(string path, string from, string to) => Repository.Lines(path)
        .SkipWhile(l => !l.StartsWith(from, StringComparison.Ordinal)).TakeWhile(l => !l.StartsWith(to, StringComparison.Ordinal))
        .Where(static l => l.StartsWith("| `", StringComparison.Ordinal))
        .Select(static l => l.Split('|').Select(static c => c.Trim()).ToArray());

    // `a`, `b_{x,y}` names a, b_x and b_y.
    private static IEnumerable<string> Names(string cell)
    {
        foreach (Match name in Regex.Matches(cell, "`([^`]+)`"))
        {
            var braces = Regex.Match(name.Groups[1].Value, @"^(.*)\{(.*)\}$");
            if (!braces.Success) yield return name.Groups[1].Value;
            else
                foreach (var ending in braces.Groups[2].Value.Split(',')) yield return braces.Groups[1].Value + ending;
        }
    }
}
