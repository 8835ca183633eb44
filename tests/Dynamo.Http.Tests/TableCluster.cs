using System.Text.Json.Nodes;
using Dynamo.Embedded;

namespace Dynamo.Http.Tests;

/// <summary>A node, by default without a DynamoDB port, whose tables are used through its HTTP port.</summary>
/// <remarks>In request bodies, a single quote stands for a double quote.</remarks>
public sealed class TableCluster : IAsyncLifetime, IAsyncDisposable
{
    private readonly HttpClient _http = new();
    private EmbeddedCluster _cluster = null!;

    public EmbeddedCluster Cluster => _cluster;

    public EmbeddedMember Node => _cluster["node1"];

    public int? DynamoDbPort { get; init; }

    public async Task InitializeAsync() => _cluster = await EmbeddedCluster.StartAsync(
        new EmbeddedOptions { Nodes = 1, Partitions = 8, HttpPort = 0, DynamoDbPort = DynamoDbPort });

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _cluster.DisposeAsync();
    }

    ValueTask IAsyncDisposable.DisposeAsync() => new(DisposeAsync());

    /// <summary>Sends a call. A target without a prefix is one of DynamoDB's operations.</summary>
    public async Task<(int Status, string Body)> Send(
        string url, string target, string body, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, url);
        request.Content = new StringContent(body.Replace('\'', '"'));
        request.Headers.Add("X-Amz-Target", target.Contains('.') ? target : $"DynamoDB_20120810.{target}");
        foreach (var (name, value) in headers) request.Headers.Add(name, value);
        using var response = await _http.SendAsync(request);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>Runs an operation on a table, and requires it to succeed.</summary>
    public async Task<JsonNode> Call(string operation, string table, string members = "")
    {
        var body = $"{{'TableName':'{table}'{(members.Length > 0 ? "," : "")}{members}}}";
        var (status, response) = await Send($"{Node.Url}/admin/dynamodb", operation, body);
        Assert.True(status == 200, response);
        return JsonNode.Parse(response)!;
    }

    /// <summary>Creates a table whose key is the string <c>id</c>.</summary>
    public Task Create(string table, string members = "") => Call(
        "CreateTable", table,
        $$"""
        {{members}} 'BillingMode':'PAY_PER_REQUEST', 'KeySchema':[{'AttributeName':'id','KeyType':'HASH'}],
        'AttributeDefinitions':[{'AttributeName':'id','AttributeType':'S'}]
        """);

    public Task Put(string table, string id, string attributes) =>
        Call("PutItem", table, $$"""'Item':{'id':{'S':'{{id}}'}, {{attributes}} }""");

    /// <summary>Returns an item as JSON with single quotes, or null.</summary>
    public async Task<string?> Get(string table, string id)
    {
        var response = await Call("GetItem", table, $$"""'Key':{'id':{'S':'{{id}}'} }""");
        return response["Item"]?.ToJsonString().Replace('"', '\'');
    }
}
