using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Dynamo.Testing;

namespace Dynamo.Node.Tests;

[Trait("Speed", "Slow")]
public class KilledUpTests
{
    [Fact]
    public async Task The_nodes_close_their_stores_when_up_is_killed()
    {
        var data = Directory.CreateTempSubdirectory("dynamo-up-").FullName;
        var (output, errors) = (new ConcurrentQueue<string>(), new ConcurrentQueue<string>());
        string[] command =
        [
            "dotnet", ProgramRun.Cli, "up", "--json", "--nodes", "1", "--partitions", "8", "--data", data,
            "--http", $"{FreePorts.NextRow(1)}", "--node-program", NodeProcesses.Program,
        ];
        using var up = new LaunchedProcess(command, output.Enqueue, errors.Enqueue);
        await Eventually(() => !output.IsEmpty || up.HasExited);
        Assert.True(output.TryPeek(out var ready), string.Join('\n', errors));
        using var node = Process.GetProcessById((int)JsonNode.Parse(ready)!["nodes"]![0]!["pid"]!);
        try
        {
            // Only a clean stop deletes the write-ahead log.
            var log = Path.Combine(data, "node1", "store.db-wal");
            Assert.True(File.Exists(log));
            await up.Kill();
            await Eventually(() => !File.Exists(log));
        }
        finally
        {
            node.Kill();
            Directory.Delete(data, recursive: true);
        }
    }
}
