using Dynamo.Testing;

namespace Dynamo.Bench.Processes;

/// <summary>MongoDB servers on 127.0.0.1, which the load generator forms into a replica set.</summary>
internal sealed class MongoCluster : ServerGroup
{
    public const string Program = "mongod", ReplicaSet = "bench";

    /// <summary>Starts the servers without waiting for them.</summary>
    public MongoCluster(BenchEnvironment env, int members)
    {
        var (folder, ports) = (env.EmptyFolder(), FreePorts.Next(members));
        Hosts = string.Join(',', ports.Select(static port => $"127.0.0.1:{port}"));
        foreach (var (i, port) in ports.Index())
        {
            var name = $"mongod{i + 1}";
            Add(name, env,
            [
                Program, "--replSet", ReplicaSet, "--bind_ip", "127.0.0.1", "--port", $"{port}", "--nounixsocket",
                "--dbpath", Directory.CreateDirectory(Path.Combine(folder, name)).FullName,
                // A log line for each slow request would cost CPU time and count as bytes written.
                "--quiet", "--slowms", "60000",
            ]);
        }
    }

    /// <summary>The servers' addresses, comma-separated.</summary>
    public string Hosts { get; }
}
