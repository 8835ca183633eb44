using System.Globalization;
using System.Text.RegularExpressions;
using System.Threading.Channels;
using Dynamo.Prerequisites;
using Dynamo.Testing;

namespace Dynamo.Docs.Tests;

/// <summary>Runs the commands of docs/tutorial.md on node processes, and compares their output with the page.</summary>
/// <remarks>Set <c>DYNAMO_PROGRAM</c> to test an installed <c>dynamo</c> instead of this build's.</remarks>
[Trait("Speed", "Slow")]
public sealed partial class TutorialTests : IAsyncLifetime
{
    private const string Up = "dynamo up ", Ended = "exit code of the step: ";

    // The first ports on the page, and the offsets of the other ports that "dynamo up" uses.
    private const int DynamoDbPort = 8000, HttpPort = 8098, Nodes = 4, Riak = 11, Region = 200;
    private const int Remote = Riak + FreePorts.Between;

    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(5);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dynamo-tutorial-");
    private readonly int _dynamoDb = FreePorts.NextRows(Nodes, 0, Region);
    private readonly int _http =
        Riak + FreePorts.NextRows(Nodes, 0, Riak, Region, Region + Riak, Remote, Remote + Region);

    private LaunchedProcess? _cluster;

    private static string? Installed => Environment.GetEnvironmentVariable("DYNAMO_PROGRAM");

    private static string Program => Installed is { } path ? $"'{path}'" : $"dotnet '{Built("Dynamo.Cli", "dynamo")}'";

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync()
    {
        _cluster?.Dispose();
        _directory.Delete(recursive: true);
        return Task.CompletedTask;
    }

    [AwsCliFact]
    public async Task Each_command_prints_the_output_on_the_page()
    {
        var page = await File.ReadAllTextAsync(Path.Combine(Sample.Repository, "docs", "tutorial.md"));
        var steps = TutorialStep.Parse(
            Port().Replace(page, port => $"{Shift(int.Parse(port.Value, CultureInfo.InvariantCulture))}"));
        Assert.Equal(page.Split("\n$ ").Length - 1, steps.Count);
        var output = Channel.CreateUnbounded<string>();
        using var shell = StartShell($"dynamo() {{ {Program} \"$@\"; }}; export -f dynamo; exec bash", output.Writer);
        foreach (var step in steps)
        {
            List<string> lines;
            if (step.Command.StartsWith(Up, StringComparison.Ordinal))
            {
                lines = await Restart(step.Command[Up.Length..]);
            }
            else
            {
                await shell.Input.WriteLineAsync($"{step.Command}\necho {Ended}$?");
                lines = await ReadUntil(Ended, output.Reader);

                // The only status that the page shows is that of a cluster with a dead node.
                var code = step.Command is "dynamo status" or "dynamo status --verbose" ? 1 : 0;
                Assert.True(lines[^1] == $"{Ended}{code}", $"$ {step.Command}\n{string.Join('\n', lines)}");
                lines.RemoveAt(lines.Count - 1);
            }

            var printed = string.Join('\n', lines);
            Assert.True(step.Matches(printed), $"$ {step.Command}\n{printed}\nThe page has:\n{step.Output}");
        }
    }

    private static string Built(string project, string assembly)
    {
        var ownOutput = Path.GetRelativePath(
            Path.Combine(Sample.Repository, "tests", "Dynamo.Docs.Tests"), AppContext.BaseDirectory);
        return Path.Combine(Sample.Repository, "src", project, ownOutput, $"{assembly}.dll");
    }

    // Returns the lines up to and including the first that starts with the prefix.
    private static async Task<List<string>> ReadUntil(string prefix, ChannelReader<string> output)
    {
        List<string> lines = [];
        using var timeout = new CancellationTokenSource(StepTimeout);
        try
        {
            do lines.Add(await output.ReadAsync(timeout.Token));
            while (!lines[^1].StartsWith(prefix, StringComparison.Ordinal));
        }
        catch (OperationCanceledException)
        {
            Assert.Fail($"No line started with '{prefix}':\n{string.Join('\n', lines)}");
        }

        return lines;
    }

    // Stands for the first terminal, where the reader stops the cluster before starting it again.
    private async Task<List<string>> Restart(string options)
    {
        if (_cluster is not null) await _cluster.Terminate().WaitAsync(StepTimeout);
        _cluster?.Dispose();
        options += $" --http {_http} --dynamodb {_dynamoDb}";
        var node = TestedNode.Launcher ?? Built("Dynamo.Node", "Dynamo.Node");
        if (Installed is null) options += $" --node-program '{node}'";
        var output = Channel.CreateUnbounded<string>();
        _cluster = StartShell($"exec {Program} up {options}", output.Writer);
        return await ReadUntil("ready:", output.Reader);
    }

    private LaunchedProcess StartShell(string script, ChannelWriter<string> output)
    {
        // The AWS CLI must use neither the user's configuration nor any address but the cluster's.
        var missing = Path.Combine(_directory.FullName, "missing");
        Dictionary<string, string> environment = new()
        {
            ["DYNAMO_URL"] = $"http://127.0.0.1:{_http}",
            ["AWS_ENDPOINT_URL"] = $"http://127.0.0.1:{_dynamoDb}",
            ["AWS_EC2_METADATA_DISABLED"] = "true",
            ["AWS_CONFIG_FILE"] = missing,
            ["AWS_SHARED_CREDENTIALS_FILE"] = missing,
        };
        const string Unset =
            "unset AWS_PROFILE AWS_REGION AWS_ENDPOINT_URL_DYNAMODB AWS_IGNORE_CONFIGURED_ENDPOINT_URLS";
        return new LaunchedProcess(
            ["bash", "-c", $"exec 2>&1; {Unset}; cd '{_directory.FullName}' || exit; {script}"],
            line => output.TryWrite(line), environment: environment);
    }

    private int Shift(int port) =>
        port % Region < HttpPort % Region ? port - DynamoDbPort + _dynamoDb : port - HttpPort + _http;

    [GeneratedRegex(@"(?<=127\.0\.0\.1:)\d+")]
    private static partial Regex Port();
}
