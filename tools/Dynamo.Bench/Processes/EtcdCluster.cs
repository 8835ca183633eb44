using Dynamo.Testing;

namespace Dynamo.Bench.Processes;

/// <summary>A local etcd cluster on 127.0.0.1, with default settings except for addresses and directories.</summary>
internal sealed class EtcdCluster : ServerGroup
{
    public const string Program = "etcd";
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);
    private readonly string[] _clientUrls;

    private EtcdCluster(int members) => _clientUrls = FreeUrls(members);

    /// <summary>Whether etcd is on the PATH.</summary>
    public static bool IsInstalled => ChildProcess.IsOnPath(Program);

    /// <summary>The members' client URLs, comma-separated.</summary>
    public string Urls => string.Join(',', _clientUrls);

    /// <summary>Starts the members and waits until each reports that it is healthy.</summary>
    public static Task<EtcdCluster> Start(BenchEnvironment env, int members, CancellationToken cancel)
    {
        var (cluster, peerUrls, folder) = (new EtcdCluster(members), FreeUrls(members), env.EmptyFolder());
        var initialCluster = string.Join(',', peerUrls.Select(static (url, i) => $"{NameOf(i)}={url}"));
        return Started(cluster, () =>
        {
            for (var i = 0; i < members; i++)
            {
                string[] command =
                [
                    Program, "--name", NameOf(i), "--data-dir", Path.Combine(folder, NameOf(i)),
                    "--listen-client-urls", cluster._clientUrls[i], "--advertise-client-urls", cluster._clientUrls[i],
                    "--listen-peer-urls", peerUrls[i], "--initial-advertise-peer-urls", peerUrls[i],
                    "--initial-cluster", initialCluster, "--logger", "zap", "--log-level", "error",
                ];
                cluster.Add(NameOf(i), env, command);
            }

            return cluster.WhenHealthy(env, cancel);
        });
    }

    /// <summary>Returns the index of the member that is the Raft leader.</summary>
    public async Task<int> Leader(CancellationToken cancel)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        foreach (var (member, url) in _clientUrls.Index())
        {
            var metrics = await http.GetStringAsync(new Uri($"{url}/metrics"), cancel);
            if (metrics.Contains("\netcd_server_is_leader 1", StringComparison.Ordinal)) return member;
        }

        throw new BenchException("etcd has no leader.");
    }

    private static string NameOf(int member) => $"etcd{member + 1}";

    private static string[] FreeUrls(int count) =>
        [.. FreePorts.Next(count).Select(static port => $"http://127.0.0.1:{port}")];

    private async Task WhenHealthy(BenchEnvironment env, CancellationToken cancel)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var otherwise = $"etcd is not healthy; its logs are in {env.Logs}";
        foreach (var url in _clientUrls)
            await Until(() => IsHealthy(http, url, cancel), otherwise, cancel, StartTimeout);
    }

    private static async Task<bool> IsHealthy(HttpClient http, string url, CancellationToken cancel)
    {
        try
        {
            using var response = await http.GetAsync(new Uri($"{url}/health"), cancel);
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
