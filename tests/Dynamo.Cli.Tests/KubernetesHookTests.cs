using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary>Runs the commands of <c>config/kubernetes.yaml</c> that pace a rolling update.</summary>
[Trait("Speed", "Slow")]
public sealed class KubernetesHookTests
{
    private static readonly string Yaml = Read();

    [Fact]
    public async Task While_a_pod_is_down_another_may_become_ready_but_may_not_stop()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Partitions = 8, HttpPort = 0 });
        var startup = Arguments(@"startupProbe:\s+exec: \{ command: \[""dotnet"", ""dynamo.dll"", (.+)\]");
        var preStop = Arguments("until dotnet dynamo.dll (.+) --timeout");
        Assert.Equal(0, await Run([.. preStop, "--timeout", "120"]));

        cluster.Kill("node3");
        var codes = await Task.WhenAll(Run(startup), Run([.. preStop, "--timeout", "0"]));
        Assert.Equal([0, 1], codes);

        async Task<int> Run(string[] args) => (await ToolRun.Of([.. args, "--url", cluster["node1"].Url])).ExitCode;
    }

    [Fact]
    public void The_grace_period_outlasts_the_wait()
    {
        var grace = int.Parse(Arguments(@"terminationGracePeriodSeconds: (\d+)")[0]);
        var wait = int.Parse(Arguments(@"SECONDS -ge (\d+)")[0]);
        Assert.InRange(grace - wait, 45, int.MaxValue);
    }

    [Fact]
    public void The_image_has_this_version_and_is_not_pulled_if_it_is_present()
    {
        var image = $"dynamo:{typeof(CommandLine).Assembly.GetName().Version!.ToString(3)}";
        Assert.Contains($"docker build -f config/Dockerfile -t {image} .", Yaml);
        Assert.Matches($@"image: {image}\s+imagePullPolicy: IfNotPresent", Yaml);
    }

    private static string[] Arguments(string pattern) => Assert.Single(Regex.Matches(Yaml, pattern).Take(1)).Groups[1].Value
        .Replace("$POD_NAME", "node1", StringComparison.Ordinal)
        .Split([' ', ',', '"'], StringSplitOptions.RemoveEmptyEntries);

    private static string Read([CallerFilePath] string here = "") =>
        File.ReadAllText(Path.Combine(Path.GetDirectoryName(here)!, "..", "..", "config", "kubernetes.yaml"));
}
