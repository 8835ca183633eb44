using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Scenarios;
using Dynamo.Chaos.Beds;
using Dynamo.Testing.Load;

namespace Dynamo.Bench.Processes;

/// <summary>A cluster that is to be linked with another one, and its clients beside it.</summary>
internal sealed partial class LinkedBenchCluster : IAsyncDisposable
{
    /// <summary>The nodes of each.</summary>
    public const int Nodes = 3;

    /// <summary>Namespaces that each needs: the last is the clients'.</summary>
    public const int Seats = Nodes + 1;

    private readonly BenchEnvironment _place;
    private readonly TestbedSlice _bed;

    private LinkedBenchCluster(string name, BenchEnvironment place, TestbedSlice bed, NodeFleet fleet)
    {
        (Name, _place, _bed, Fleet) = (name, place, bed, fleet);
        Http = new HttpClient(bed.HttpHandler());
    }

    /// <summary>The cluster's name.</summary>
    public string Name { get; }

    /// <summary>The nodes.</summary>
    public NodeFleet Fleet { get; }

    /// <summary>Connections of its clients.</summary>
    public HttpClient Http { get; }

    /// <summary>Starts the nodes.</summary>
    /// <param name="name">The cluster's name.</param>
    /// <param name="place">Where; it has folders of its own in there.</param>
    /// <param name="bed">The bed of all places.</param>
    /// <param name="number">Which of the places this is, from 0.</param>
    /// <param name="cancel">Gives up.</param>
    public static async Task<LinkedBenchCluster> Start(string name, BenchEnvironment place, NamespaceTestbed bed, int number, CancellationToken cancel)
    {
        var own = place with { Data = Path.Combine(place.Data, name), Logs = Directory.CreateDirectory(Path.Combine(place.Logs, name)).FullName };
        var seats = new TestbedSlice(bed, number * Seats, Nodes);
        return new LinkedBenchCluster(name, own, seats, await NodeFleet.Start(own, Nodes, "sqlite", cancel, bed: seats, name: name));
    }

    /// <summary>Makes a bucket keep one version of a key: both places must do that, or neither.</summary>
    public async Task KeepOneVersion(string bucket, CancellationToken cancel)
    {
        using var set = new StringContent("""{"props":{"allow_mult":false}}""", Encoding.UTF8, "application/json");
        using var answer = await Http.PutAsync(new Uri($"{Fleet.UrlOf(0)}/buckets/{bucket}/props"), set, cancel);
        answer.EnsureSuccessStatusCode();
    }

    /// <summary>Has its clients drive its nodes.</summary>
    public Task<Sample> Measure(string name, string[] options, CancellationToken cancel) =>
        Load.Measure(_place, name, Fleet, Client, options, cancel, _bed);

    /// <summary>The same, for whoever does something meanwhile.</summary>
    public Task<LoadReport> Drive(string[] options, CancellationToken cancel, Func<Task>? onMeasuring = null) =>
        Load.Run(_place, Client, options, cancel, onMeasuring, _bed);

    /// <summary>How many of a load's keys a bucket has; null when a busy node could not finish the list.</summary>
    public async Task<int?> Count(string bucket, CancellationToken cancel)
    {
        using var answer = await Http.GetAsync(new Uri($"{Fleet.UrlOf(0)}/buckets/{bucket}/keys?keys=stream"), cancel);
        var list = await answer.Content.ReadAsStringAsync(cancel);
        return answer.IsSuccessStatusCode && !list.Contains("{\"error\":", StringComparison.Ordinal) ? NameOfKey.Count(list) : null;
    }

    /// <summary>Whether all nodes say that the other cluster lacks nothing that they know.</summary>
    public async Task<bool> HasBroughtAll(CancellationToken cancel)
    {
        for (var node = 0; node < Nodes; node++)
        {
            if (await Fleet.Ask(node, "/admin/link", cancel) is not { } answer || answer.GetProperty("link") is not { ValueKind: JsonValueKind.Object } link) return false;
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
