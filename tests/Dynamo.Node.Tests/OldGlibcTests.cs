using System.Runtime.InteropServices;
using Dynamo.Testing;

namespace Dynamo.Node.Tests;

/// <summary>The programs on a system whose glibc is too old for the bundled SQLite.</summary>
/// <remarks>A copy of the library is patched to require glibc 2.99, so that the real loader rejects it.</remarks>
public sealed class OldGlibcTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("dynamo-glibc-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [GlibcFact]
    public async Task The_node_the_doctor_and_commands_name_the_requirement()
    {
        var (cli, node) = (Install(ProgramRun.Cli), Install(NodeProcesses.Program));
        var (config, data, port) = (At("node.conf"), At("data"), FreePorts.NextRow(1));
        await File.WriteAllTextAsync(config, $"""
            dynamo.node.name = node1
            dynamo.cluster.members = ["node1@127.0.0.1:{port + FreePorts.Between}"]
            dynamo.http.port = {port}
            dynamo.storage.folder = "{data}"
            """);
        Directory.CreateDirectory(At("stopped"));
        await File.WriteAllBytesAsync(At("stopped/store.db"), []);

        AssertExplained(4, await ProgramRun.Of(node, ["--config", config]));
        AssertExplained(1, await ProgramRun.Of(cli, ["doctor", "--config", config]));
        AssertExplained(1, await ProgramRun.Of(cli, ["compact", "--data", At("stopped")]));
        AssertExplained(1, await ProgramRun.Of(
            cli, ["up", "--embedded", "--nodes", "1", "--data", At("up"), "--http", $"{port}"]));
    }

    private static void AssertExplained(int exitCode, ProgramRun run)
    {
        Assert.True(run.ExitCode == exitCode, $"Exit code {run.ExitCode}: {run.Output}");
        var text = string.Join(' ', run.Output.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries));
        Assert.Contains("requires glibc 2.34 or later", text, StringComparison.Ordinal);
        Assert.Contains("GLIBC_2.99", text, StringComparison.Ordinal);
        Assert.DoesNotContain("Exception", text, StringComparison.Ordinal);
    }

    private string At(string name) => Path.Combine(_folder, name);

    private string Install(string program)
    {
        var from = Path.GetDirectoryName(program)!;
        var architecture = RuntimeInformation.ProcessArchitecture.ToString().ToLowerInvariant();
        string[] directories = [from, $"{from}/native", $"{from}/runtimes/linux-{architecture}/native"];
        foreach (var file in directories.Where(Directory.Exists).SelectMany(Directory.GetFiles))
        {
            var copy = At(Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy, overwrite: true);
            if (Path.GetFileName(file) != "libe_sqlite3.so") continue;
            var bytes = File.ReadAllBytes(file);
            "GLIBC_2.99"u8.CopyTo(bytes.AsSpan(bytes.AsSpan().IndexOf("GLIBC_2.34"u8)));
            File.WriteAllBytes(copy, bytes);
        }

        return At(Path.GetFileName(program));
    }
}
