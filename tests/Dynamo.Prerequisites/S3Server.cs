using System.Collections.Concurrent;
using Dynamo.Testing;
using static Dynamo.Tests.Wait;

namespace Dynamo.Prerequisites;

/// <summary>A MinIO server on loopback, with its data in a temporary directory.</summary>
public sealed class S3Server : IDisposable
{
    public const string KeyId = "test-s3-key", Secret = "test-s3-secret";

    private static readonly Lazy<Task<string>> Program = new(Install);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dynamo-s3-");
    private readonly ConcurrentQueue<string> _output = new();
    private readonly LaunchedProcess _process;

    private S3Server(string program, string[] buckets)
    {
        var data = _directory.CreateSubdirectory("data");
        foreach (var bucket in buckets) data.CreateSubdirectory(bucket);
        var certificates = Path.Combine(_directory.FullName, "certificates");
        _process = new LaunchedProcess(
            [program, "server", "--quiet", "--address", Endpoint.Authority, "--certs-dir", certificates, data.FullName],
            _output.Enqueue,
            environment: new Dictionary<string, string>
            {
                ["MINIO_ROOT_USER"] = KeyId,
                ["MINIO_ROOT_PASSWORD"] = Secret,
                ["MINIO_UPDATE"] = "off",
                ["MINIO_BROWSER"] = "off",
                ["MINIO_CI_CD"] = "on",
            });
    }

    public Uri Endpoint { get; } = new($"http://127.0.0.1:{FreePorts.Next(1)[0]}");

    /// <summary>The settings of a node that uses this server.</summary>
    public IReadOnlyList<string> NodeSettings =>
    [
        $"dynamo.s3.endpoint=\"{Endpoint}\"",
        $"dynamo.s3.access-key.id={KeyId}",
        $"dynamo.s3.access-key.secret={Secret}",
    ];

    /// <summary>The environment variables of a command that uses this server.</summary>
    public IReadOnlyDictionary<string, string> Variables => new Dictionary<string, string>
    {
        ["DYNAMO_S3_ENDPOINT"] = Endpoint.ToString(),
        ["DYNAMO_S3_ACCESS_KEY_ID"] = KeyId,
        ["DYNAMO_S3_SECRET"] = Secret,
    };

    /// <summary>Starts a server with empty buckets, and waits until it accepts writes.</summary>
    public static async Task<S3Server> StartAsync(params string[] buckets)
    {
        var server = new S3Server(await Program.Value, buckets);
        try
        {
            await Eventually("MinIO is ready", server.IsReady);
            return server;
        }
        catch
        {
            server.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        _process.Dispose();
        _directory.Delete(recursive: true);
    }

    // Test projects run in parallel, so each installs separately, and the program is renamed into place.
    private static async Task<string> Install()
    {
        if (SkipReasons.OnPath("minio")) return "minio";
        var program = Path.Combine(TestCache.Directory("programs"), "minio");
        if (File.Exists(program)) return program;
        var (prefix, output) = ($"{program}-{Environment.ProcessId}", new ConcurrentQueue<string>());
        using var installer = new LaunchedProcess(
            ["micromamba", "create", "-y", "-p", prefix, "--override-channels", "-c", "conda-forge", "minio-server"],
            output.Enqueue);
        if (await installer.Exited != 0)
            throw new InvalidOperationException($"MinIO cannot be installed:\n{string.Join('\n', output)}");
        File.Move(Path.Combine(prefix, "bin", "minio"), program, overwrite: true);
        Directory.Delete(prefix, recursive: true);
        return program;
    }

    private async Task<bool> IsReady()
    {
        if (_process.HasExited) throw new InvalidOperationException($"MinIO exited:\n{string.Join('\n', _output)}");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        try
        {
            using var response = await http.GetAsync(new Uri(Endpoint, "minio/health/cluster"));
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
