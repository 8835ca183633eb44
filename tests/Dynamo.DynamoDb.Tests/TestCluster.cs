using System.Net.Http.Headers;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Amazon.Runtime;
using Dynamo.Embedded;

namespace Dynamo.DynamoDb.Tests;

/// <summary>An embedded cluster that serves the DynamoDB API, with an SDK client for each node.</summary>
public sealed class TestCluster : IAsyncDisposable
{
    // Tests of contention must not run into the deadline on a loaded machine.
    private static readonly Lazy<Task<TestCluster>> SharedCluster = new(static () => StartAsync(static options =>
        options with { Settings = options.Settings with { RequestTimeout = TimeSpan.FromMinutes(2) } }));

    private static int _tables;

    private TestCluster(EmbeddedCluster embedded)
    {
        Embedded = embedded;
        Clients = [.. embedded.Nodes.Select(node => Connect(node.DynamoDbUrl, region: embedded.Region.Name))];
    }

    /// <summary>The three nodes that all test classes share. A test that injects faults starts its own.</summary>
    public static Task<TestCluster> Shared => SharedCluster.Value;

    public static HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false });

    public EmbeddedCluster Embedded { get; }

    /// <summary>One client per node, without retries.</summary>
    public IReadOnlyList<AmazonDynamoDBClient> Clients { get; }

    public static async Task<TestCluster> StartAsync(Func<EmbeddedOptions, EmbeddedOptions>? configure = null)
    {
        var options = new EmbeddedOptions { Partitions = 16, DynamoDbPort = 0 };
        return new TestCluster(await EmbeddedCluster.StartAsync(configure?.Invoke(options) ?? options));
    }

    /// <summary>Creates a client that contacts only the given endpoint, and does not retry.</summary>
    public static AmazonDynamoDBClient Connect(
        string url, string keyId = "test", string secret = "test", string region = "us-east-1") => new(
        new BasicAWSCredentials(keyId, secret),
        new AmazonDynamoDBConfig { ServiceURL = url, AuthenticationRegion = region, MaxErrorRetry = 0 });

    /// <summary>Returns a table name that no other test uses.</summary>
    public static string NewTableName() => $"table-{Interlocked.Increment(ref _tables)}";

    /// <summary>Creates a table with the partition key <c>pk</c> and, if a type is given, the sort key <c>sk</c>.</summary>
    /// <param name="sortKeyType">S, N or B; null for no sort key.</param>
    /// <param name="configure">Changes the request, for example to add indexes.</param>
    /// <returns>The table's name.</returns>
    public async Task<string> CreateTable(string? sortKeyType = null, Action<CreateTableRequest>? configure = null)
    {
        var request = new CreateTableRequest
        {
            TableName = NewTableName(),
            BillingMode = BillingMode.PAY_PER_REQUEST,
            AttributeDefinitions = [new("pk", "S")],
            KeySchema = [new("pk", "HASH")],
        };
        if (sortKeyType is not null)
        {
            request.AttributeDefinitions.Add(new("sk", sortKeyType));
            request.KeySchema.Add(new("sk", "RANGE"));
        }

        configure?.Invoke(request);
        await Clients[0].CreateTableAsync(request);
        return request.TableName;
    }

    /// <summary>Sends JSON to a node without the SDK, and returns the status and the response's JSON.</summary>
    public async Task<(int Status, JsonElement Body)> Post(string operation, string json, int node = 0)
    {
        using var request = Request(Embedded.Nodes[node].DynamoDbUrl, operation, json);
        using var response = await Http.SendAsync(request);
        return ((int)response.StatusCode, JsonElement.Parse(await response.Content.ReadAsStringAsync()));
    }

    /// <summary>Creates an unsigned request.</summary>
    public static HttpRequestMessage Request(string url, string operation, string json) => new(HttpMethod.Post, url)
    {
        Content = new StringContent(json, new MediaTypeHeaderValue("application/x-amz-json-1.0")),
        Headers = { { "X-Amz-Target", TargetOf(operation) } },
    };

    /// <summary>Returns the <c>X-Amz-Target</c> of an operation, which need not exist.</summary>
    public static string TargetOf(string operation) =>
        ApiOperations.All.FirstOrDefault(known => known.Name == operation)?.Target ?? "DynamoDB_20120810." + operation;

    public async ValueTask DisposeAsync()
    {
        foreach (var client in Clients) client.Dispose();
        await Embedded.DisposeAsync();
    }

    // The SDK would otherwise query the EC2 metadata service for its defaults.
    [ModuleInitializer]
    internal static void DisableMetadataService() =>
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
}
