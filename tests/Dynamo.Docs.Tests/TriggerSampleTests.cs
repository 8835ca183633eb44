using System.Collections.Concurrent;
using System.Net.Http.Json;
using System.Text.Json;
using Dynamo.Prerequisites;
using Dynamo.Testing;

namespace Dynamo.Docs.Tests;

/// <summary>The programs in samples/LambdaHost and samples/StreamTrigger.</summary>
[Trait("Speed", "Slow")]
public sealed class TriggerSampleTests : IDisposable
{
    private const string Listening = "Now listening on: ";

    // The event is the name of a handler.
    private const string Handlers = """
        let finished = 0;
        const later = (action) => setTimeout(action, 20);
        const handlers = {
          promise: async () => ({ batchItemFailures: [] }),
          rejection: async () => { throw new Error("rejected"); },
          unsettled: () => new Promise(() => {}),
          exception: () => { throw new Error("thrown"); },
          synchronous: () => ({ batchItemFailures: [{ itemIdentifier: "1" }] }),
          callback: (context, callback) => later(() => callback(null, "called")),
          callbackError: (context, callback) => later(() => callback(new Error("failed"))),
          earlyCallback: (context, callback) => { callback(null, "early"); later(() => finished++); },
          noCallback: () => { later(() => finished++); },
          finished: async () => finished,
          succeed: (context) => later(() => context.succeed("succeeded")),
          fail: (context) => later(() => context.fail()),
          context: async (context) => [context.getRemainingTimeInMillis() > 0, context.awsRequestId.length],
          lateException: (context, callback) => { callback(); later(() => { throw new Error("late"); }); },
          exit: () => process.exit(0),
          openHandle: (context, callback) => {
            context.callbackWaitsForEmptyEventLoop = false;
            setInterval(() => {}, 1000);
            callback(null, "open");
          },
          hang: () => new Promise(() => setInterval(() => {}, 1000)),
          loop: () => { for (;;); },
        };
        exports.handler = (event, context, callback) => handlers[event](context, callback);
        """;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("dynamo-trigger-");
    private readonly ConcurrentQueue<string> _output = [];
    private readonly HttpClient _http = new() { Timeout = DefaultLimit };

    public void Dispose()
    {
        _http.Dispose();
        _folder.Delete(recursive: true);
    }

    [NodeJsFact]
    public async Task The_Lambda_host_responds_once_the_handler_has_finished()
    {
        using var host = StartHost("index.handler", timeout: 900);
        (string Handler, string Response)[] calls =
        [
            ("promise", """200 {"batchItemFailures":[]}"""), ("rejection", "500"), ("unsettled", "500"),
            ("exception", "500"), ("synchronous", """200 {"batchItemFailures":[{"itemIdentifier":"1"}]}"""),
            ("callback", "200 \"called\""), ("callbackError", "500"), ("earlyCallback", "200 \"early\""),
            ("finished", "200 1"), ("noCallback", "200 null"), ("finished", "200 2"),
            ("succeed", "200 \"succeeded\""), ("fail", "500"), ("context", "200 [true,36]"),
            ("lateException", "502"), ("exit", "502"), ("finished", "200 0"), ("openHandle", "200 \"open\""),
        ];
        foreach (var call in calls) Assert.Equal(call, (call.Handler, await Post("", call.Handler)));
    }

    [NodeJsFact]
    public async Task The_Lambda_host_ends_a_call_at_its_time_limit()
    {
        using var host = StartHost("index.handler", timeout: 1);
        Assert.Equal(["504", "504"], await Task.WhenAll(Post("", "hang"), Post("", "loop")));
        await Eventually(async () => await Post("", "finished") == "200 0");
    }

    [NodeJsFact]
    public async Task The_Lambda_host_names_a_missing_handler()
    {
        using var host = StartHost("index.missing", timeout: 1);
        Assert.Equal(1, await host.Exited);
        Assert.Contains("index.missing is not an exported function", string.Join('\n', _output));
    }

    [Fact]
    public async Task The_ASP_NET_Core_sample_orders_records_by_stream_and_sequence_number()
    {
        var bin = Path.GetRelativePath(
            Path.Combine(Sample.Repository, "tests", "Dynamo.Docs.Tests"), AppContext.BaseDirectory);
        var program = Path.Combine(Sample.Repository, "samples", "StreamTrigger", bin, "StreamTrigger.dll");
        using var sample = new LaunchedProcess(["dotnet", program, "--urls", "http://127.0.0.1:0"], _output.Enqueue);
        Assert.Equal("first", await Deliver(day: 1, sequence: 100, "first"));
        Assert.Equal("first", await Deliver(day: 1, sequence: 99, "duplicate"));
        Assert.Equal("recreated", await Deliver(day: 2, sequence: 1, "recreated"));
        Assert.Equal("recreated", await Deliver(day: 1, sequence: 101, "of the deleted table"));

        async Task<string> Deliver(int day, int sequence, string image)
        {
            var record = new
            {
                eventSourceARN = $"arn:aws:dynamodb:local:0:table/orders/stream/2026-05-0{day}T09:30:00.000",
                dynamodb = new { Keys = "key", SequenceNumber = $"{sequence}", NewImage = image },
            };
            Assert.Equal("200 ", await Post("/orders", new { Records = new[] { record } }));
            return Assert.Single((await _http.GetFromJsonAsync<string[]>($"{await Url()}/orders"))!);
        }
    }

    private LaunchedProcess StartHost(string handler, int timeout)
    {
        File.WriteAllText(Path.Combine(_folder.FullName, "index.cjs"), Handlers);
        var server = Path.Combine(Sample.Repository, "samples", "LambdaHost", "server.mjs");
        return new(
            ["node", server, Path.Combine(_folder.FullName, handler), "--port", "0", "--timeout", $"{timeout}"],
            _output.Enqueue);
    }

    private async Task<string> Url()
    {
        await Eventually(() => _output.Any(static line => line.Contains(Listening)));
        return _output.First(static line => line.Contains(Listening)).Split(Listening)[1];
    }

    // Returns the status, and the body of a success.
    private async Task<string> Post(string path, object body)
    {
        using var response = await _http.PostAsJsonAsync(await Url() + path, body, JsonSerializerOptions.Default);
        return response.IsSuccessStatusCode
            ? $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}"
            : $"{(int)response.StatusCode}";
    }
}
