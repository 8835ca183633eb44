using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Dynamo.Prerequisites;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>A node exits with the codes that docs/operations/running.md documents.</summary>
public sealed class ExitCodeTests(ITestOutputHelper output)
{
    [UnixFact]
    public async Task A_node_exits_with_the_documented_code()
    {
        var documented = Regex.Matches(Guide(), @"^\| (\d) \| ([^|]+) \|", RegexOptions.Multiline)
            .ToDictionary(static row => row.Groups[2].Value, static row => int.Parse(row.Groups[1].Value));
        Assert.Equal(
            [
                "Clean shutdown", "Failure", "Fatal fault", "Invalid configuration", "Port in use",
                "Unusable data directory",
            ],
            documented.Keys.Order());

        await using var nodes = new NodeProcesses(output, 1);
        nodes.Start(0, "dynamo.storage.engine=granite");
        Assert.Equal(documented["Invalid configuration"], await nodes.WhenExited(0));

        using (var taken = new TcpListener(IPAddress.Loopback, new Uri(nodes.Url(0)).Port))
        {
            taken.Start();
            nodes.Start(0);
            Assert.Equal(documented["Port in use"], await nodes.WhenExited(0));
        }

        Directory.Delete(nodes.Folder(0), recursive: true);
        await File.WriteAllTextAsync(nodes.Folder(0), "a file where the folder belongs");
        nodes.Start(0);
        Assert.Equal(documented["Unusable data directory"], await nodes.WhenExited(0));

        File.Delete(nodes.Folder(0));
        nodes.Start(0);
        await nodes.WhenUp(0);
        Assert.Equal(documented["Clean shutdown"], await nodes.Terminate(0));
    }

    private static string Guide([CallerFilePath] string here = "") =>
        File.ReadAllText(Path.Combine(Path.GetDirectoryName(here)!, "..", "..", "docs", "operations", "running.md"));
}
