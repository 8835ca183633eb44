namespace Dynamo.DynamoDb;

/// <summary>A node's DynamoDB API: its port and its background sweep. Dispose it to stop it.</summary>
internal sealed class DynamoDbServer : IAsyncDisposable
{
    private readonly HttpServer _server;
    private readonly ApiDispatcher _dispatcher;
    private readonly Secrets _secrets;
    private readonly CancellationTokenSource _stopping = new();
    private Task _sweep = Task.CompletedTask;
    private int _disposed;

    private DynamoDbServer(HttpServer server, ApiDispatcher dispatcher, Secrets secrets)
    {
        _server = server;
        _dispatcher = dispatcher;
        _secrets = secrets;
    }

    /// <summary>The endpoint for local clients, such as <c>http://127.0.0.1:8000</c>.</summary>
    public string Url => _server.Url;

    /// <summary>Starts the server. The node is not disposed with it.</summary>
    /// <param name="node">The node to serve.</param>
    /// <param name="http">The node's HTTP settings, with the DynamoDB port.</param>
    /// <param name="keys">The access keys. Without any, every request is accepted.</param>
    /// <param name="requestTimeout">The time that one call may take.</param>
    /// <exception cref="HttpStartException">The options are invalid or the port cannot be bound.</exception>
    public static async Task<DynamoDbServer> StartAsync(
        INodePort node, HttpOptions http, IReadOnlyList<AccessKey> keys, TimeSpan requestTimeout)
    {
        if ((http.Validate()?.Message ?? Validate(keys, http.RequiresToken)) is { } error)
            throw new HttpStartException(error);
        // Secrets are loaded and rotated like tokens. The node's own tokens have no meaning on this port.
        var options = http with
        {
            BearerToken = null,
            Tokens = [.. keys.Select(static key => key.ToToken())],
        };
        var address = await DynamoHttp.Resolve(options).ConfigureAwait(false);
        var secrets = new Secrets(node, options, "The DynamoDB port");
        var service = new DynamoDbService(node, options.Time, options.Log, requestTimeout);
        var dispatcher = new ApiDispatcher(service, options, secrets);
        var started = new DynamoDbServer(new HttpServer(address, options, secrets), dispatcher, secrets);
        try
        {
            await started._server.StartAsync(dispatcher, CancellationToken.None).ConfigureAwait(false);
        }
        catch
        {
            await started.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        var stopping = started._stopping.Token;
        started._sweep = Task.Run(() => service.Sweeper.Run(stopping));
        return started;
    }

    /// <summary>Returns an error message if the API must not be served with these access keys, otherwise null.</summary>
    public static string? Validate(IReadOnlyList<AccessKey> keys, bool requiresToken) =>
        requiresToken && keys.Count == 0
            ? "The node requires a token, but the DynamoDB API has no access keys and would accept any client. "
                + "Add an access key, or turn the DynamoDB port off."
            : keys.Select(static key => key.Validate()).FirstOrDefault(static error => error is not null);

    /// <summary>Returns a warning if the port is exposed without access keys or without TLS; otherwise "".</summary>
    public static string ExposureWarning(string host, bool hasKeys, bool hasTls)
    {
        if (HttpOptions.IsLoopback(host) || (hasKeys && hasTls)) return "";
        return hasKeys
            ? $"The DynamoDB API listens on {host} without TLS: data crosses the network in plaintext, "
                + "and a captured request can be replayed for 15 minutes."
            : $"The DynamoDB API listens on {host} without access keys{(hasTls ? "" : " and without TLS")}: "
                + "any client that reaches the port can read and write all tables.";
    }

    /// <summary>Stops the sweep, rejects new requests and waits for in-flight ones. Call it before disposing.</summary>
    /// <param name="limit">Stops waiting when cancelled.</param>
    public Task Drain(CancellationToken limit) => Task.WhenAll(_dispatcher.Drain(limit), _stopping.CancelAsync());

    /// <summary>Stops listening, gives in-flight requests up to five seconds, then aborts them.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 1) return;
        // The token source has no timer, and is not disposed, so that a late Drain still works.
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _server.DisposeAsync().ConfigureAwait(false);
        await _sweep.ConfigureAwait(false);
        _secrets.Dispose();
    }
}
