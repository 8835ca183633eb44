using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace Dynamo.Node.Tests;

/// <summary>The operator's guide says how a node ends, and a node ends so.</summary>
public sealed class ExitCodeTests
{
    [Fact]
    public async Task A_node_ends_with_the_code_that_the_guide_names()
    {
        var line = Regex.Match(Guide(), @"^Exit codes of a node: (.+)\.$", RegexOptions.Multiline).Groups[1].Value;
        var documented = line.Split(", ").ToDictionary(static part => part[2..], static part => int.Parse(part[..1]));
        Assert.Equal(["configuration", "data folder", "failed", "port", "stopped"], documented.Keys.Order());

        await using var nodes = new NodeProcesses(1);
        nodes.Start(0, "dynamo.storage.engine=granite");
        Assert.Equal(documented["configuration"], await nodes.WhenEnded(0));

        using (var taken = new TcpListener(IPAddress.Loopback, new Uri(nodes.Url(0)).Port))
        {
            taken.Start();
            nodes.Start(0);
            Assert.Equal(documented["port"], await nodes.WhenEnded(0));
        }

        Directory.Delete(nodes.Folder(0), recursive: true);
        await File.WriteAllTextAsync(nodes.Folder(0), "a file where the folder belongs");
        nodes.Start(0);
        Assert.Equal(documented["data folder"], await nodes.WhenEnded(0));

        File.Delete(nodes.Folder(0));
        nodes.Start(0);
        await nodes.WhenUp(0);
        Assert.Equal(documented["stopped"], await nodes.Terminate(0));
    }

    private static string Guide([CallerFilePath] string here = "") =>
        File.ReadAllText(Path.Combine(Path.GetDirectoryName(here)!, "..", "..", "docs", "operations", "running.md"));
}
