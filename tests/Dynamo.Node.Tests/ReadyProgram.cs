using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Dynamo.Testing;

namespace Dynamo.Node.Tests;

/// <summary>A process that has printed its "ready:" line and serves the DynamoDB API. Dispose it to kill it.</summary>
internal sealed class ReadyProgram : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private readonly Process _process;
    private readonly Task<string> _errors;

    private ReadyProgram(Process process) => (_process, _errors) = (process, process.StandardError.ReadToEndAsync());

    public HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false });

    public int Id => _process.Id;

    /// <summary>Starts an assembly or an executable in a working directory, which is also its temporary one.</summary>
    public static async Task<ReadyProgram> Start(string program, string directory, params string[] arguments)
    {
        string[] command = [.. TestedNode.CommandOf(program), .. arguments];
        var started = new ReadyProgram(Process.Start(new ProcessStartInfo(command[0], command[1..])
        {
            WorkingDirectory = directory,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["DYNAMO_STOP_ON_STDIN_CLOSE"] = "1", ["TMPDIR"] = directory },
        })!);
        try
        {
            await started.ReadUntilReady().WaitAsync(Timeout);
            return started;
        }
        catch
        {
            await started.DisposeAsync();
            throw;
        }
    }

    /// <summary>Sends a call in which ' stands for ", and returns its response, which must be a success.</summary>
    public async Task<JsonNode> Call(string operation, string request = "{}")
    {
        using var content = new StringContent(request.Replace('\'', '"'), Encoding.UTF8, "application/x-amz-json-1.0");
        content.Headers.Add("X-Amz-Target", $"DynamoDB_20120810.{operation}");
        using var response = await Http.PostAsync(new Uri("/", UriKind.Relative), content);
        var body = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, body);
        return JsonNode.Parse(body)!;
    }

    public Task CreateTable(string name) => Call("CreateTable", $$"""
        {'TableName':'{{name}}','BillingMode':'PAY_PER_REQUEST','KeySchema':[{'AttributeName':'id','KeyType':'HASH'}],
         'AttributeDefinitions':[{'AttributeName':'id','AttributeType':'S'}]}
        """);

    public async Task<int> Count(string table) => (int)(await Call("Scan", $"{{'TableName':'{table}'}}"))["Count"]!;

    /// <summary>Stops a node by closing its input, and returns its exit code and standard error.</summary>
    public async Task<ProgramRun> Stop()
    {
        _process.StandardInput.Close();
        await _process.WaitForExitAsync().WaitAsync(Timeout);
        return new ProgramRun(_process.ExitCode, await _errors);
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync();
        _process.Dispose();
        Http.Dispose();
    }

    private async Task ReadUntilReady()
    {
        while (await _process.StandardOutput.ReadLineAsync() is { } line)
        {
            if (Regex.Match(line, @"^(?:DynamoDB endpoints|ready): (http\S+)") is { Success: true } endpoint)
                Http.BaseAddress = new Uri(endpoint.Groups[1].Value);
            if (line.StartsWith("ready:", StringComparison.Ordinal)) return;
        }

        Assert.Fail($"The program has exited: {await _errors}");
    }
}
