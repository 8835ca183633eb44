using System.Net;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Amazon.DynamoDBv2;
using Amazon.Runtime;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Dynamo.DynamoDb;
using Sdk = Amazon.DynamoDBv2.Model;

namespace Dynamo.Cli.Copy.Tables;

/// <summary>The tables of a DynamoDB endpoint, read with strongly consistent scans.</summary>
internal sealed class DynamoDbSource(DynamoDbEndpoint endpoint, IAmazonDynamoDB client, TransientRetry retry)
    : ITableSource, IDisposable
{
    private readonly Dictionary<string, IReadOnlyList<string>> _unsupported = [];
    private bool _hasResponded;

    public string Name => $"DynamoDB at {endpoint.Url.GetLeftPart(UriPartial.Authority)} ({endpoint.Region})";

    /// <summary>The identity of the source in a checkpoint.</summary>
    public string Id => $"dynamodb {endpoint.Url} {endpoint.Region}";

    public async Task<IReadOnlyList<string>> Tables(CancellationToken cancel)
    {
        var (names, request) = (new List<string>(), new Sdk.ListTablesRequest());
        do
        {
            var page = await Send(token => client.ListTablesAsync(request, token), cancel);
            names.AddRange(page.TableNames ?? []);
            request.ExclusiveStartTableName = page.LastEvaluatedTableName;
        }
        while (request.ExclusiveStartTableName is not null);
        return names;
    }

    public async Task<TableDefinition?> Describe(string name, CancellationToken cancel)
    {
        var table = await Send(token => DescribeIfFound(name, token), cancel);
        if (table is null || table.TableStatus == TableStatus.DELETING) return null;
        var timeToLive = await Send(token => client.DescribeTimeToLiveAsync(name, token), cancel);
        var (tags, request) = (new List<Sdk.Tag>(), new Sdk.ListTagsOfResourceRequest { ResourceArn = table.TableArn });
        do
        {
            var page = await Send(token => client.ListTagsOfResourceAsync(request, token), cancel);
            tags.AddRange(page.Tags ?? []);
            request.NextToken = page.NextToken;
        }
        while (request.NextToken is not null);

        _unsupported[table.TableName] = [.. SdkTables.Unsupported(table)];
        return SdkTables.DefinitionOf(table, timeToLive.TimeToLiveDescription, tags);
    }

    public IReadOnlyList<string> Unsupported(string name) => _unsupported[name];

    public async IAsyncEnumerable<ItemPage> Scan(
        TableDefinition table, string? position, [EnumeratorCancellation] CancellationToken cancel)
    {
        var request = new Sdk.ScanRequest(table.Name)
        {
            ConsistentRead = true,
            ExclusiveStartKey = position is null ? null : SdkItems.ParseKey(position),
        };
        do
        {
            var page = await Send(token => client.ScanAsync(request, token), cancel);
            var (items, errors) = (new List<Item>(), new List<string>());
            foreach (var attributes in page.Items ?? [])
            {
                try
                {
                    items.Add(Item.Read(JsonElement.Parse(SdkItems.ToJson(attributes), SdkItems.ParseOptions)));
                }
                catch (ApiException invalid)
                {
                    var key = attributes.Where(attribute => table.Keys.Any(key => key.Name == attribute.Key));
                    errors.Add($"The item {SdkItems.ToJson(key)} is invalid: {invalid.Message}");
                }
            }

            request.ExclusiveStartKey = page.LastEvaluatedKey is { Count: > 0 } last ? last : null;
            var next = request.ExclusiveStartKey is { } start ? SdkItems.ToJson(start) : null;
            yield return new ItemPage(items, next) { Errors = errors };
        }
        while (request.ExclusiveStartKey is not null);
    }

    public void Dispose() => client.Dispose();

    private static int ExitCodeOf(Exception error) => error switch
    {
        AmazonServiceException { StatusCode: >= HttpStatusCode.InternalServerError } => ExitCode.Unavailable,
        AmazonServiceException
        {
            ErrorCode: "ThrottlingException" or "ProvisionedThroughputExceededException" or "RequestLimitExceeded",
        } => ExitCode.Unavailable,
        AmazonServiceException { StatusCode: > 0 } => ExitCode.Failure,
        _ => ExitCode.Unreachable,
    };

    private async Task<Sdk.TableDescription?> DescribeIfFound(string name, CancellationToken cancel)
    {
        try
        {
            return (await client.DescribeTableAsync(name, cancel)).Table;
        }
        catch (Sdk.ResourceNotFoundException)
        {
            return null;
        }
    }

    // An endpoint that has never responded is probably mistyped, so its first error is final.
    private Task<T> Send<T>(Func<CancellationToken, Task<T>> request, CancellationToken cancel)
    {
        return _hasResponded ? retry.Try(Attempt, cancel) : Attempt(cancel);

        async Task<T> Attempt(CancellationToken token)
        {
            try
            {
                var response = await request(token);
                _hasResponded = true;
                return response;
            }
            catch (Exception error) when (!token.IsCancellationRequested && error
                is AmazonServiceException or AmazonClientException or HttpRequestException or IOException
                or TimeoutException or OperationCanceledException)
            {
                throw new CommandFailure(ExitCodeOf(error), $"{Name}: {TerminalText.Escape(error.Message)}");
            }
        }
    }
}
