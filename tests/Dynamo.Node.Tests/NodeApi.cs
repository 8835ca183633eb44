using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Dynamo.DynamoDb;
using Dynamo.DynamoDb.Tests;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>A client of a cluster's first node, for requests that must succeed.</summary>
/// <remarks>
/// Single quotes in bodies and patterns stand for double quotes. A request is repeated while the node is unavailable,
/// and until its response matches the pattern <c>until</c>.
/// </remarks>
internal sealed class NodeApi(NodeProcesses nodes, ITestOutputHelper output) : IAsyncDisposable
{
    /// <summary>The fields of the access key that signs the calls.</summary>
    public const string AccessKey = $"id = admin, secret = {Secret}";

    private const string Secret = "secret-of-the-admin";

    public static readonly string[] QuickStart = ["dynamo.cluster.partitions=8", "dynamo.node.warm-up-timeout=0s"];

    public NodeProcesses Nodes => nodes;

    public Uri DynamoDbUrl { get; } = new($"http://127.0.0.1:{FreePorts.Next(1)[0]}");

    /// <summary>The requests that have succeeded.</summary>
    public ConcurrentQueue<(string Method, string Path)> Served { get; } = [];

    /// <summary>The operations that have succeeded.</summary>
    public ConcurrentQueue<string> Called { get; } = [];

    public async Task Start(params string[] settings)
    {
        nodes.Start(0, [.. QuickStart, $"dynamo.dynamodb.port={DynamoDbUrl.Port}", .. settings]);
        await nodes.WhenLogged(0, "serves the DynamoDB API");
        nodes.AssertNoFallback();
    }

    public Task<string> Get(string path, string until = "") => Send("GET", path, until: until);

    public Task<string> Post(string path, string body = "{}") => Send("POST", path, body);

    public Task<string> Send(string method, string path, string body = "", string until = "") =>
        Send(method, path, Encoding.UTF8.GetBytes(Quote(body)), "application/json", until);

    public Task<string> Send(string method, string path, byte[] body, string type, string until = "") =>
        Send($"{method} {path}", until, () => new(new(method), nodes.Url(0) + path)
        {
            Content = new ByteArrayContent(body) { Headers = { ContentType = new(type) } },
        });

    /// <summary>Calls an operation of the DynamoDB port, or one of the console.</summary>
    public Task<JsonNode> Call(string operation, string members = "", string until = "") =>
        CallWith(operation, Quote($"{{{members}}}"), until);

    /// <summary>Sends an operation's <see cref="SampleRequests"/>.</summary>
    public async Task CallSamples(string operation, string table)
    {
        foreach (var json in SampleRequests.Of(operation, table)) await CallWith(operation, json);
    }

    public async Task<JsonNode> CallWith(string operation, string json, string until = "", string region = "local")
    {
        var target = ApiOperations.Served.FirstOrDefault(served => served.Name == operation)?.Target;
        var url = target is null ? new Uri($"{nodes.Url(0)}/admin/dynamodb") : DynamoDbUrl;
        var response = await Send($"{operation} {json}", until, () =>
        {
            var body = Encoding.UTF8.GetBytes(json);
            var request = SignedRequest.Create(url, target ?? operation, body);
            if (target is not null) request.Sign(body, "admin", Secret, region, DateTimeOffset.UtcNow);
            return request;
        });
        Called.Enqueue(operation);
        return response.Length == 0 ? new JsonObject() : JsonNode.Parse(response)!;
    }

    public ValueTask DisposeAsync() => nodes.DisposeAsync();

    private static string Quote(string text) => text.Replace('\'', '"');

    private async Task<string> Send(string description, string until, Func<HttpRequestMessage> create)
    {
        var body = "";
        try
        {
            await Eventually($"{description} returns {until}", async () =>
            {
                using var request = create();
                using var response = await TableNode.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
                using var reader = new StreamReader(await response.Content.ReadAsStreamAsync());
                var isEndless = response.Content.Headers.ContentType?.MediaType == "text/event-stream";
                body = isEndless ? $"{await reader.ReadLineAsync()}" : await reader.ReadToEndAsync();
                NodeProcesses.AssertNoMissingCode($"{body}\n{nodes.Log}");
                if (response.IsSuccessStatusCode)
                {
                    Served.Enqueue((request.Method.Method, request.RequestUri!.AbsolutePath));
                    return Regex.IsMatch(body, Quote(until));
                }

                var isBusy = response.StatusCode == HttpStatusCode.ServiceUnavailable || body.Contains("#Throttling");
                Assert.True(isBusy || until.Length > 0, $"{description}: {response.StatusCode} {body}");
                return false;
            });
            return body;
        }
        finally
        {
            output.WriteLine($"{description}: {body[..Math.Min(body.Length, 1000)]}");
        }
    }
}
