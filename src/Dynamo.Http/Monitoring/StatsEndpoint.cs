using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Dynamo.Core;
using Dynamo.Telemetry;

namespace Dynamo.Http;

/// <summary>GET /stats: Riak's statistics where they apply, plus Dynamo's. See docs/reference/stats.md.</summary>
internal static class StatsEndpoint
{
    // Clients select features by this version.
    internal const string RiakVersion = "2.0.9";

    private static readonly string[] Puts = ["put", "delete", "increment"];

    public static async Task Get(HttpRequestContext ctx, MinuteWindow window)
    {
        var type = ContentNegotiation.Best(ctx.Request.Headers.Accept, "application/json", "text/plain");
        if (type is null)
        {
            await HttpResponses.Text(ctx, 406, "Statistics are application/json or text/plain, which the Accept header excludes.").ConfigureAwait(false);
            return;
        }

        var (status, reading) = (await ctx.Node.Status().ConfigureAwait(false), ctx.Node.Reading());
        var body = HttpResponses.JsonBytes(json => Write(json, ctx.Node, status, reading, window.Oldest()), indented: type == "text/plain");
        ctx.Response.Headers.Vary = "Accept";
        await HttpResponses.Bytes(ctx.Http, 200, type, body).ConfigureAwait(false);
    }

    private static void Write(Utf8JsonWriter json, INodePort node, NodeStatus status, NodeReading reading, NodeReading? before)
    {
        json.WriteStartObject();
        var counters = Counters(reading);
        foreach (var (name, count) in counters) json.WriteNumber(name, count);
        foreach (var (name, count) in MinuteWindow.Growth(counters, before is null ? null : Counters(before)))
            if (!counters.ContainsKey(name)) json.WriteNumber(name, count);

        // As in Riak, times are in microseconds and the five statistics cover the last minute.
        WriteDistribution(json, "node_get_fsm_time", reading.TimesOf("get").Since(before?.TimesOf("get")), 1e6);
        WriteDistribution(json, "node_put_fsm_time", reading.TimesOf(Puts).Since(before?.TimesOf(Puts)), 1e6);
        WriteDistribution(json, "index_fsm_time", reading.TimesOf("find").Since(before?.TimesOf("find")), 1e6);
        WriteDistribution(json, "node_get_fsm_siblings", reading.Siblings.Since(before?.Siblings), 1);
        WriteDistribution(json, "node_get_fsm_objsize", reading.BytesRead.Since(before?.BytesRead), 1);

        json.WriteString("riak_kv_version", RiakVersion);
        json.WriteString("riak_core_version", RiakVersion);
        json.WriteString("nodename", node.Self.Name);
        json.WriteStartArray("connected_nodes");
        foreach (var other in status.Nodes)
            if (other.Reachable && other.Node != node.Self) json.WriteStringValue(other.Node.Name);
        json.WriteEndArray();
        json.WriteStartArray("ring_members");
        foreach (var member in node.Ring.Nodes) json.WriteStringValue(member.Name);
        json.WriteEndArray();
        json.WriteNumber("ring_num_partitions", node.Ring.PartitionCount);
        json.WriteNumber("ring_creation_size", node.Founding.PartitionCount);
        var owned = node.Ring.Members.Select(m => $"{{'{m.Node.Name}',{node.Ring.Share(m.Node)}}}");
        json.WriteString("ring_ownership", $"[{string.Join(',', owned)}]");
        json.WriteString("storage_backend", status.Engine);
        json.WriteNumber("riak_kv_vnodes_running", status.Partitions);
        json.WriteNumber("memory_total", Environment.WorkingSet);
        json.WriteNumber("mem_total", GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);
        json.WriteNumber("sys_logical_processors", Environment.ProcessorCount);
        json.WriteString("sys_system_architecture", RuntimeInformation.RuntimeIdentifier);
        json.WriteNumber("sys_wordsize", IntPtr.Size);
        json.WriteString("sys_system_version", $"{RuntimeInformation.FrameworkDescription}; {RuntimeInformation.OSDescription}");

        json.WriteString("cluster_name", node.Founding.ClusterName);
        json.WriteString("runtime", status.Runtime);
        json.WriteString("version", Build.Version);
        json.WriteNumber("keys", status.Keys);
        json.WriteNumber("tombstones", status.Tombstones);
        json.WriteNumber("hints", status.Hints.Values.Sum());
        json.WriteNumber("requests_in_flight", status.RequestsInFlight);
        json.WriteBoolean("storage_healthy", status.StorageError is null);
        json.WriteBoolean("serving", status.Absence.Length == 0);
        json.WriteNumber("ring_version", reading.RingVersion);
        json.WriteBoolean("ring_changing", reading.RingIsChanging);
        json.WriteNumber("transfers_left", reading.TransfersLeft);
        json.WriteNumber("storage_queued_writes", reading.Store.QueuedWrites);
        json.WriteNumber("storage_row_cache_bytes", reading.Store.RowCacheBytes);
        json.WriteNumber("storage_disk_bytes", reading.Store.DiskBytes);
        if (reading.Store.FreeBytes is { } free) json.WriteNumber("storage_disk_free_bytes", free);
        json.WriteEndObject();
    }

    // Adds Riak's per-operation counters, derived from the request histograms, and the peer connection counters.
    private static ImmutableSortedDictionary<string, long> Counters(NodeReading reading) => reading.Counters
        .SetItem("node_get_fsm_rejected_total", reading.CountOf("overloaded", "get"))
        .SetItem("node_put_fsm_rejected_total", reading.CountOf("overloaded", Puts))
        .SetItem("list_fsm_create_total", reading.TimesOf("list").Count)
        .SetItem("index_fsm_create_total", reading.TimesOf("find").Count)
        .SetItem("link_request_messages_sent_total", reading.Link.RequestMessages)
        .SetItem("link_background_messages_sent_total", reading.Link.BackgroundMessages)
        .SetItem("link_request_frames_sent_total", reading.Link.RequestFrames)
        .SetItem("link_background_frames_sent_total", reading.Link.BackgroundFrames);

    // These are estimates from histogram buckets; see docs/reference/stats.md.
    private static void WriteDistribution(Utf8JsonWriter json, string name, HistogramSnapshot values, double scale)
    {
        json.WriteNumber(name + "_mean", Scaled(values.Mean));
        json.WriteNumber(name + "_median", Scaled(values.Quantile(0.5)));
        json.WriteNumber(name + "_95", Scaled(values.Quantile(0.95)));
        json.WriteNumber(name + "_99", Scaled(values.Quantile(0.99)));
        json.WriteNumber(name + "_100", Scaled(values.Quantile(1)));

        long Scaled(double value) => (long)Math.Round(value * scale);
    }
}

/// <summary>GET /metrics: all node metrics in the Prometheus text format, version 0.0.4.</summary>
internal static class MetricsEndpoint
{
    public static Task Get(HttpRequestContext ctx) =>
        HttpResponses.Bytes(ctx.Http, 200, "text/plain; version=0.0.4; charset=utf-8", Encoding.UTF8.GetBytes(Write(ctx.Node.Reading())));

    /// <summary>Formats the metrics of a node and its process.</summary>
    public static string Write(NodeReading node)
    {
        var text = new StringBuilder(32 * 1024);
        WriteHeader(text, "dynamo_build_info", "gauge", "Always 1; the labels identify the cluster, node, runtime and version.");
        text.Append("dynamo_build_info{cluster=\"").Append(Label(node.Cluster)).Append("\",node=\"").Append(Label(node.Node))
            .Append("\",runtime=\"").Append(node.Runtime).Append("\",version=\"").Append(Build.Version).Append("\"} 1\n");
        foreach (var metric in MetricCatalogue.All) Write(text, metric, node);
        foreach (var metric in ProcessMetrics.All) Write(text, metric, node);
        return text.ToString();
    }

    private static void Write(StringBuilder text, Metric metric, NodeReading node)
    {
        WriteHeader(text, metric.Name, metric.Kind switch
        {
            MetricKind.Counter => "counter",
            MetricKind.Gauge => "gauge",
            _ => "histogram",
        }, metric.Help);
        foreach (var sample in metric.Read(node))
        {
            text.Append(metric.Name);
            if (sample.Label.Length > 0) text.Append('{').Append(sample.Label).Append("=\"").Append(Label(sample.Of)).Append("\"}");
            text.Append(' ').Append(Number(sample.Value)).Append('\n');
        }

        foreach (var buckets in metric.ReadBuckets(node)) Write(text, metric.Name, buckets);
    }

    private static void Write(StringBuilder text, string name, Buckets buckets)
    {
        var labels = string.Join(',', buckets.Labels.Select(static l => $"{l.Name}=\"{Label(l.Value)}\""));
        var before = labels.Length == 0 ? "" : labels + ",";
        var values = buckets.Values;
        var count = 0L;
        for (var i = 0; i <= values.Bounds.Length; i++)
        {
            count += values.Counts[i];
            var bound = i == values.Bounds.Length ? "+Inf" : Number(values.Bounds[i]);
            text.Append(name).Append("_bucket{").Append(before).Append("le=\"").Append(bound).Append("\"} ").Append(count.ToString(CultureInfo.InvariantCulture)).Append('\n');
        }

        var braces = labels.Length == 0 ? "" : $"{{{labels}}}";
        text.Append(name).Append("_sum").Append(braces).Append(' ').Append(Number(values.Sum)).Append('\n');
        text.Append(name).Append("_count").Append(braces).Append(' ').Append(count.ToString(CultureInfo.InvariantCulture)).Append('\n');
    }

    private static void WriteHeader(StringBuilder text, string name, string type, string help) =>
        text.Append("# HELP ").Append(name).Append(' ').Append(help).Append('\n')
            .Append("# TYPE ").Append(name).Append(' ').Append(type).Append('\n');

    // Integers are written without a fraction or an exponent.
    private static string Number(double value) => value.ToString(
        value == Math.Floor(value) && Math.Abs(value) < 1e15 ? "F0" : "0.#########", CultureInfo.InvariantCulture);

    private static string Label(string text) =>
        text.Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\n");
}

/// <summary>A sliding window of metric snapshots, for Riak's per-minute statistics.</summary>
/// <remarks>Samples are five seconds apart, so the window spans 60 to 65 seconds, or less just after startup.</remarks>
internal sealed class MinuteWindow : IAsyncDisposable
{
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(5), Window = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly Queue<(DateTimeOffset At, NodeReading Reading)> _samples = new();
    private readonly INodePort _node;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;

    public MinuteWindow(INodePort node, TimeProvider time)
    {
        _node = node;
        _time = time;
        _timer = time.CreateTimer(_ => Sample(), null, TimeSpan.Zero, SampleInterval);
    }

    /// <summary>Returns the oldest snapshot in the window, or null before the first sample.</summary>
    public NodeReading? Oldest()
    {
        lock (_lock) return _samples.TryPeek(out var oldest) ? oldest.Reading : null;
    }

    /// <summary>Returns each counter's increase, under its name without the <c>_total</c> suffix.</summary>
    public static IEnumerable<(string Name, long Count)> Growth(
        ImmutableSortedDictionary<string, long> counters, ImmutableSortedDictionary<string, long>? before)
    {
        const string suffix = "_total";
        foreach (var (name, count) in counters)
            if (name.EndsWith(suffix, StringComparison.Ordinal))
                yield return (name[..^suffix.Length], Math.Max(0, count - (before?.GetValueOrDefault(name) ?? count)));
    }

    public ValueTask DisposeAsync() => _timer.DisposeAsync();

    // Adds a sample and drops those that have left the window.
    private void Sample()
    {
        try
        {
            var (now, reading) = (_time.GetUtcNow(), _node.Reading());
            lock (_lock)
            {
                _samples.Enqueue((now, reading));
                while (_samples.Count > 1 && now - _samples.ElementAt(1).At >= Window) _samples.Dequeue();
            }
        }
        catch (Exception)
        {
            // The next sample is in five seconds, and /stats reports the error itself.
        }
    }
}

/// <summary>Liveness and readiness probes. They need no token.</summary>
internal static class HealthEndpoints
{
    /// <summary>Responds with 200 whenever the process is responsive.</summary>
    public static Task Live(HttpRequestContext ctx) => HttpResponses.Text(ctx, 200, "The process works.");

    /// <summary>Responds with 200 if the node accepts requests, otherwise with 503 and the reason.</summary>
    public static async Task Ready(HttpRequestContext ctx)
    {
        var reason = await NotReadyReason(ctx.Node).ConfigureAwait(false);
        await HttpResponses.Text(ctx, reason.Length == 0 ? 200 : 503, reason.Length == 0 ? $"{ctx.Node.Self} takes requests." : reason).ConfigureAwait(false);
    }

    /// <summary>Returns the reason why the node is not ready, or "" if it is ready.</summary>
    public static async Task<string> NotReadyReason(INodePort node)
    {
        try
        {
            return await node.WhyNot().ConfigureAwait(false);
        }
        catch (Exception ex) when (ex is InvalidOperationException or ObjectDisposedException)
        {
            return $"{node.Self} is down.";
        }
    }
}
