using System.Net;
using System.Text;
using System.Text.Json;
using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Amazon.Runtime;
using Dynamo.Chaos.Beds;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Chaos.Tables;

/// <summary>One AWS SDK client for each node. Every request is sent exactly once. Thread-safe.</summary>
internal sealed class SdkConnections : IDisposable
{
    private const string FailedCondition = "ConditionalCheckFailed";

    private readonly HttpClient _http;
    private readonly AmazonDynamoDBClient[] _clients;
    private readonly SortedSet<string> _unexpected = new(StringComparer.Ordinal);

    public SdkConnections(Testbed bed, int nodes)
        : this(bed.HttpHandler(), Enumerable.Range(0, nodes).Select(bed.DynamoDbUrl))
    {
    }

    public SdkConnections(SocketsHttpHandler sockets, IEnumerable<string> urls)
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        sockets.UseProxy = false;
        _http = new HttpClient(new SingleAttemptHandler(sockets));
        _clients = [.. urls.Select(url => new AmazonDynamoDBClient(
            new BasicAWSCredentials("chaos", "chaos"),
            new AmazonDynamoDBConfig
            {
                ServiceURL = url,
                AuthenticationRegion = "us-east-1",
                MaxErrorRetry = 0,
                HttpClientFactory = new SharedClient(_http),
            }))];
    }

    /// <summary>The number of nodes.</summary>
    public int Count => _clients.Length;

    /// <summary>The distinct responses that no fault explains, such as a <c>ValidationException</c>.</summary>
    public IEnumerable<string> UnexpectedResponses => _unexpected;

    /// <summary>Returns the positions of the actions whose conditions canceled a transaction.</summary>
    public static IEnumerable<int> FailedConditions(Exception? error) =>
        ((error as TransactionCanceledException)?.CancellationReasons ?? []).Index()
            .Where(static reason => reason.Item.Code == FailedCondition).Select(static reason => reason.Index);

    /// <summary>Returns what an error promises about its request, or null if no fault explains it.</summary>
    public static RegisterOutcome? OutcomeOf(Exception error) => error switch
    {
        NoResponseException lost => lost.WasSent ? RegisterOutcome.Unknown : RegisterOutcome.NotApplied,
        ConditionalCheckFailedException => RegisterOutcome.ConditionFailed,
        TransactionCanceledException when FailedConditions(error).Any() => RegisterOutcome.ConditionFailed,

        // These say nothing about an earlier request with the same token.
        TransactionCanceledException canceled when canceled.CancellationReasons.TrueForAll(
            static reason => reason.Code is "None" or "TransactionConflict" or "ThrottlingError") =>
            RegisterOutcome.NotApplied,
        TransactionConflictException or TransactionInProgressException => RegisterOutcome.NotApplied,
        AmazonServiceException { ErrorCode: "ThrottlingException" } => RegisterOutcome.NotApplied,
        AmazonServiceException { StatusCode: HttpStatusCode.ServiceUnavailable } => RegisterOutcome.NotApplied,
        AmazonServiceException { StatusCode: HttpStatusCode.InternalServerError } => RegisterOutcome.Unknown,
        _ => null,
    };

    /// <summary>Sends a request to a node. The response is null unless the request succeeded.</summary>
    public async Task<(RegisterOutcome Outcome, T? Response, Exception? Error)> Send<T>(
        int node, Func<IAmazonDynamoDB, Task<T>> request)
        where T : class
    {
        try
        {
            return (RegisterOutcome.Ok, await request(_clients[node]), null);
        }
        catch (Exception error) when (error is AmazonServiceException or AmazonClientException or NoResponseException)
        {
            if (OutcomeOf(error) is { } outcome) return (outcome, null, error);
            lock (_unexpected) _unexpected.Add($"{error.GetType().Name} instead of {typeof(T).Name}: {error.Message}");
            return (RegisterOutcome.Unknown, null, error);
        }
    }

    /// <summary>Sends a request until it succeeds.</summary>
    /// <exception cref="ChaosException">It keeps failing, which <paramref name="otherwise"/> describes.</exception>
    public async Task<T> Repeat<T>(
        int node, Func<IAmazonDynamoDB, Task<T>> request, string otherwise, CancellationToken cancel)
        where T : class
    {
        T? response = null;
        await Fleet.Until(async () => (response = (await Send(node, request)).Response) is not null, otherwise, cancel);
        return response!;
    }

    /// <summary>Sends a request of the Streams API, which this SDK package lacks. Returns null if it fails.</summary>
    public Task<JsonElement?> SendToStreams(int node, string operation, object body) =>
        SendJson(node, $"DynamoDBStreams_20120810.{operation}", body);

    /// <summary>Sends a request with any <c>X-Amz-Target</c>. Returns null if it fails.</summary>
    public async Task<JsonElement?> SendJson(int node, string operation, object body)
    {
        using var request = RawRequest.Call(
            new Uri(_clients[node].Config.ServiceURL), operation, JsonSerializer.Serialize(body));
        try
        {
            using var response = await _http.SendAsync(request);
            var content = await response.Content.ReadAsByteArrayAsync();
            if (response.IsSuccessStatusCode) return JsonElement.Parse(content);
            var error = Encoding.UTF8.GetString(content);
            if (response.StatusCode is not (HttpStatusCode.InternalServerError or HttpStatusCode.ServiceUnavailable)
                && !error.Contains("#ThrottlingException", StringComparison.Ordinal))
                lock (_unexpected) _unexpected.Add($"{operation} returned {(int)response.StatusCode}: {error}");
            return null;
        }
        catch (NoResponseException)
        {
            return null;
        }
    }

    public void Dispose()
    {
        foreach (var client in _clients) client.Dispose();
        _http.Dispose();
    }

    private sealed class SharedClient(HttpClient http) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) => http;

        public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => false;

        public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;
    }

    // Hides network errors from the SDK, so that none of its retry rules can send a request again.
    private sealed class SingleAttemptHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(12);

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            using var limit = new CancellationTokenSource(Timeout);
            try
            {
                var response = await base.SendAsync(request, limit.Token);
                await response.Content.LoadIntoBufferAsync(limit.Token);
                return response;
            }
            catch (Exception error) when (error is HttpRequestException or OperationCanceledException or IOException)
            {
                throw new NoResponseException(
                    error is not HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError });
            }
        }
    }
}

/// <summary>A request that timed out or lost its connection.</summary>
internal sealed class NoResponseException(bool wasSent) : Exception("The node did not respond.")
{
    /// <summary>Whether the node may have received the request.</summary>
    public bool WasSent => wasSent;
}
