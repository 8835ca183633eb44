using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios.Peers;

/// <summary>A running cluster of three replicas, together with its load generator.</summary>
internal sealed class PeerStore : IAsyncDisposable
{
    private const int Replicas = 3;
    private const string Bucket = "bench";
    private const int MaxSeconds = 86_400, MinTrialSeconds = 2;
    private readonly BenchEnvironment _env;
    private readonly LoadSession _session;
    private readonly Func<ValueTask> _stopServers;

    // The ways in which the client can route requests, as load options.
    private string[] _routes = [""];
    private string _route = "";

    private PeerStore(BenchEnvironment env, string name, ServerGroup servers, Func<ValueTask> stop, string[] client)
    {
        (_env, Name, Servers, _stopServers) = (env, name, servers, stop);
        _session = new LoadSession(env, name, servers, ["peers", .. client]);
    }

    /// <summary>The store's name in samples.</summary>
    public string Name { get; }

    /// <summary>The server processes.</summary>
    public ServerGroup Servers { get; }

    /// <summary>Whether the store is a build of Dynamo.Akka.</summary>
    public bool IsDynamo => Servers is NodeFleet;

    /// <summary>Starts one of <see cref="PeersNames.Stores"/>. Any other name starts a build.</summary>
    public static async Task<PeerStore> Start(BenchEnvironment parent, string name, CancellationToken cancel)
    {
        var env = parent.Within(name);
        switch (name)
        {
            case PeersNames.Etcd:
                var etcd = await EtcdCluster.Start(env, Replicas, cancel);
                return new(env, name, etcd, etcd.DisposeAsync, ["--etcd", etcd.Urls])
                {
                    _routes = ["--to leader", "--to all"],
                };
            case PeersNames.Mongo:
                var mongo = new MongoCluster(env, Replicas);
                string[] replicaSet = ["--mongodb", mongo.Hosts, "--replica-set", MongoCluster.ReplicaSet];
                return new(env, name, mongo, mongo.DisposeAsync, replicaSet);
            case PeersNames.Valkey:
                var valkey = new ValkeyCluster(env, Replicas);
                return new(env, name, valkey, valkey.DisposeAsync, ["--valkey", valkey.Primary]);
            default:
                return await StartNodes(env, name, cancel);
        }
    }

    /// <summary>Inserts new keys without measuring. The options set the value size and the concurrency.</summary>
    /// <exception cref="BenchException">A request failed or a process exited.</exception>
    public Task Fill(long keys, string options, CancellationToken cancel) =>
        Unmeasured($"{options} --mix put --insert true --retry true --count {keys}", MaxSeconds, cancel);

    /// <summary>Runs a load without measuring, once per route, and keeps the fastest route for later loads.</summary>
    /// <exception cref="BenchException">A request failed or a process exited.</exception>
    public async Task WarmUp(string options, TimeSpan time, CancellationToken cancel)
    {
        var seconds = Math.Max(Math.Min(MinTrialSeconds, _env.WarmUp), (int)time.TotalSeconds / _routes.Length);
        List<(string Route, double Rate)> trials = [];
        foreach (var route in _routes)
        {
            _route = route;
            trials.Add((route, (await Unmeasured(options, seconds, cancel)).Figures[Sample.OpsPerSecond]));
        }

        _route = trials.MaxBy(static trial => trial.Rate).Route;
    }

    /// <summary>Measures a load for the run's measurement time.</summary>
    public Task<Sample> Measure(string sample, string options, CancellationToken cancel) =>
        _session.Measure(sample, $"{options} {_route}", cancel);

    public async ValueTask DisposeAsync()
    {
        await _session.DisposeAsync();
        await _stopServers();
    }

    private static async Task<PeerStore> StartNodes(BenchEnvironment env, string name, CancellationToken cancel)
    {
        var fleet = await NodeFleet.Start(env, Replicas, "sqlite", cancel, name: name);
        try
        {
            // Like the other stores, keep only the last value that was written.
            await fleet.SetBucketProperties(Bucket, """{"allow_mult":false}""", cancel);
            return new(env, name, fleet, fleet.DisposeAsync, ["--contacts", fleet.Contacts, "--bucket", Bucket]);
        }
        catch
        {
            await fleet.DisposeAsync();
            throw;
        }
    }

    private async Task<Sample> Unmeasured(string options, int seconds, CancellationToken cancel)
    {
        var sample = await _session.Run(Name, $"{options} {_route}", seconds, cancel);
        if (sample.Errors.Count == 0) return sample;
        var errors = string.Join(", ", sample.Errors.Select(static e => $"{e.Value} {e.Key}"));
        throw new BenchException($"Preparing {Name} failed with {errors}; the logs are in {_env.Logs}.");
    }
}
