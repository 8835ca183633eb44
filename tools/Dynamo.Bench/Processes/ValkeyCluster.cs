using Dynamo.Testing;

namespace Dynamo.Bench.Processes;

/// <summary>A Valkey primary and its replicas on 127.0.0.1, which sync every write to an append-only file.</summary>
internal sealed class ValkeyCluster : ServerGroup
{
    public const string Program = "valkey-server";

    /// <summary>Starts the servers without waiting for them.</summary>
    public ValkeyCluster(BenchEnvironment env, int members)
    {
        var (folder, ports) = (env.EmptyFolder(), FreePorts.Next(members));
        Primary = $"127.0.0.1:{ports[0]}";
        foreach (var (i, port) in ports.Index())
        {
            var name = $"valkey{i + 1}";
            string[] role = i == 0 ? [] : ["--replicaof", "127.0.0.1", $"{ports[0]}"];
            Add(name, env,
            [
                Program, "--bind", "127.0.0.1", "--port", $"{port}",
                "--dir", Directory.CreateDirectory(Path.Combine(folder, name)).FullName,
                "--appendonly", "yes", "--appendfsync", "always",
                // The append-only file makes periodic snapshots redundant.
                "--save", "", "--repl-diskless-sync-delay", "0", .. role,
            ]);
        }
    }

    /// <summary>The primary's address.</summary>
    public string Primary { get; }
}
