using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Scenarios;
using Dynamo.Chaos.Beds;
using Dynamo.Testing.Load;

namespace Dynamo.Bench.Processes;

/// <summary>One of two linked clusters, with its local clients.</summary>
internal sealed partial class LinkedBenchCluster : IAsyncDisposable
{
    /// <summary>The number of nodes per cluster.</summary>
    public const int Nodes = 3;

    /// <summary>The number of namespaces per cluster. The last one is for its clients.</summary>
    public const int NamespaceCount = Nodes + 1;

    private readonly BenchEnvironment _place;
    private readonly TestbedSlice _bed;

    private LinkedBenchCluster(string name, BenchEnvironment env, TestbedSlice bed, NodeFleet fleet)
    {
        (Name, _place, _bed, Fleet) = (name, env, bed, fleet);
        Http = new HttpClient(bed.HttpHandler());
    }

    /// <summary>The cluster's name.</summary>
    public string Name { get; }

    /// <summary>The nodes.</summary>
    public NodeFleet Fleet { get; }

    /// <summary>An HTTP client in the cluster's client namespace.</summary>
    public HttpClient Http { get; }

    /// <summary>Starts the nodes in the testbed slice with the zero-based index <paramref name="number"/>.</summary>
    public static async Task<LinkedBenchCluster> Start(string name, BenchEnvironment env, NamespaceTestbed bed, int number, CancellationToken cancel)
    {
        var own = env.Within(name);
        var seats = new TestbedSlice(bed, number * NamespaceCount, Nodes);
        return new LinkedBenchCluster(name, own, seats, await NodeFleet.Start(own, Nodes, "sqlite", cancel, bed: seats, name: name));
    }

    /// <summary>Disables siblings for a bucket. Both clusters must use the same setting.</summary>
    public async Task DisableSiblings(string bucket, CancellationToken cancel)
    {
        using var set = new StringContent("""{"props":{"allow_mult":false}}""", Encoding.UTF8, "application/json");
        using var answer = await Http.PutAsync(new Uri($"{Fleet.UrlOf(0)}/buckets/{bucket}/props"), set, cancel);
        answer.EnsureSuccessStatusCode();
    }

    /// <summary>Measures a load from the cluster's local clients.</summary>
    public Task<Sample> Measure(string name, string[] options, CancellationToken cancel) =>
        Load.Measure(_place, name, Fleet, Client, options, cancel, _bed);

    /// <summary>Runs a load and calls <paramref name="onMeasuring"/> when its warm-up ends.</summary>
    public Task<LoadReport> Drive(string[] options, CancellationToken cancel, Func<Task>? onMeasuring = null) =>
        Load.Run(_place, Client, options, cancel, onMeasuring, _bed);

    /// <summary>Counts the load's keys in a bucket. Returns null if a busy node could not finish the listing.</summary>
    public async Task<int?> Count(string bucket, CancellationToken cancel)
    {
        using var answer = await Http.GetAsync(new Uri($"{Fleet.UrlOf(0)}/buckets/{bucket}/keys?keys=stream"), cancel);
        var list = await answer.Content.ReadAsStringAsync(cancel);
        return answer.IsSuccessStatusCode && !list.Contains("{\"error\":", StringComparison.Ordinal) ? NameOfKey.Count(list) : null;
    }

    /// <summary>Returns whether every node reports that it has nothing left to replicate.</summary>
    public async Task<bool> HasReplicatedAll(CancellationToken cancel)
    {
        for (var node = 0; node < Nodes; node++)
        {
            if (await Fleet.Get(node, "/admin/link", cancel) is not { } answer || answer.GetProperty("link") is not { ValueKind: JsonValueKind.Object } link) return false;
            if (link.GetProperty("problem").ValueKind != JsonValueKind.Null) return false;
            if (link.GetProperty("behind_keys").GetInt64() + link.GetProperty("partitions_to_compare").GetInt64() > 0) return false;
        }

        return true;
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await Fleet.DisposeAsync();
    }

    [GeneratedRegex("\"k[0-9]+\"")]
    private static partial Regex NameOfKey { get; }

    private string[] Client => ["client-bench", "--contacts", Fleet.Contacts, "--host", _bed.ClientHost];
}
