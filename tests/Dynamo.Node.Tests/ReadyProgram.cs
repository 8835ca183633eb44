using System.Collections.Concurrent;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Dynamo.Testing;

namespace Dynamo.Node.Tests;

/// <summary>A process that has printed its "ready:" line and serves the DynamoDB API. Dispose it to kill it.</summary>
internal sealed class ReadyProgram : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private readonly LaunchedProcess _process;
    private readonly ConcurrentQueue<string> _errors = new();
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private ReadyProgram(string[] command, string directory) => _process = new LaunchedProcess(
        command, Read, _errors.Enqueue, [new("DYNAMO_STOP_ON_STDIN_CLOSE", "1"), new("TMPDIR", directory)], directory);

    public HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false });

    public int Id => _process.Id;

    private string Errors => string.Concat(_errors.Select(static line => line + '\n'));

    /// <summary>Starts an assembly or an executable in a working directory, which is also its temporary one.</summary>
    public static async Task<ReadyProgram> Start(string program, string directory, params string[] arguments)
    {
        var started = new ReadyProgram([.. TestedNode.CommandOf(program), .. arguments], directory);
        try
        {
            await Task.WhenAny(started._ready.Task, started._process.Exited).WaitAsync(Timeout);
            Assert.True(started._ready.Task.IsCompleted, $"The program has exited: {started.Errors}");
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
        _process.Input.Close();
        return new ProgramRun(await _process.Exited.WaitAsync(Timeout), Errors);
    }

    public async ValueTask DisposeAsync()
    {
        await _process.Kill(includeChildren: true);
        _process.Dispose();
        Http.Dispose();
    }

    private void Read(string line)
    {
        if (_ready.Task.IsCompleted) return;
        if (Regex.Match(line, @"^(?:DynamoDB endpoints|ready): (http\S+)") is { Success: true } endpoint)
            Http.BaseAddress = new Uri(endpoint.Groups[1].Value);
        if (line.StartsWith("ready:", StringComparison.Ordinal)) _ready.SetResult();
    }
}
