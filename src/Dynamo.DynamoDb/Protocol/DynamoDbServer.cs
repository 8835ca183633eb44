using Microsoft.AspNetCore.Http;

namespace Dynamo.DynamoDb;

/// <summary>A node's DynamoDB API: its port, if any, and its background sweep. Dispose it to stop it.</summary>
internal sealed class DynamoDbServer : ITableApi, IAsyncDisposable
{
    private readonly HttpServer? _server;
    private readonly ApiDispatcher _dispatcher;
    private readonly Secrets _secrets;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lazy<Task> _sweep;
    private int _disposed;

    private DynamoDbServer(DynamoDbService service, HttpOptions options, Secrets secrets, HttpServer? server)
    {
        Service = service;
        _server = server;
        _dispatcher = new ApiDispatcher(service, options, secrets);
        _secrets = secrets;
        _sweep = new(() => service.Jobs.Run(TableJobs.Of(service), _stopping.Token));
    }

    public DynamoDbService Service { get; }

    /// <inheritdoc/>
    public string? OffsiteLocation => Service.Objects.Offsite?.Location.ToString();

    /// <summary>The endpoint for local clients, such as <c>http://127.0.0.1:8000</c>; "" without a port.</summary>
    public string Url => _server?.Url ?? "";

    /// <summary>Creates the API of a node that has no DynamoDB port, for its console.</summary>
    /// <param name="node">The node to serve.</param>
    /// <param name="http">The node's HTTP settings.</param>
    /// <param name="settings">The node's request timeout and stream retention.</param>
    /// <param name="region">The cluster's region and its peers, or null for the default.</param>
    public static DynamoDbServer WithoutPort(
        INodePort node, HttpOptions http, NodeSettings settings, Region? region = null)
    {
        var secrets = new Secrets(node, new HttpOptions(), "The console");
        var api = new DynamoDbServer(ServiceOf(node, http, settings, region), http, secrets, server: null);

        // Any node can be the one that replicates a global table, uploads the off-site backups, or runs a trigger.
        if (region is { Peers.IsEmpty: false } || http.Offsite is not null || http.TriggerTargets() is not [])
            api.StartSweep();
        return api;
    }

    /// <summary>Starts the server. The node is not disposed with it.</summary>
    /// <param name="node">The node to serve.</param>
    /// <param name="http">The node's HTTP settings, with the DynamoDB port.</param>
    /// <param name="keys">The access keys. Without any, every request is accepted.</param>
    /// <param name="settings">The node's request timeout and stream retention.</param>
    /// <param name="region">The cluster's region and its peers, or null for the default.</param>
    /// <param name="prepare">Runs before the port opens and the jobs start, or null.</param>
    /// <exception cref="HttpStartException">The options are invalid or the port cannot be bound.</exception>
    public static async Task<DynamoDbServer> StartAsync(
        INodePort node, HttpOptions http, IReadOnlyList<AccessKey> keys, NodeSettings settings, Region? region = null,
        Func<DynamoDbService, Task>? prepare = null)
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
        var server = new HttpServer(address, options, secrets);
        var started = new DynamoDbServer(ServiceOf(node, options, settings, region), options, secrets, server);
        try
        {
            if (prepare is not null) await prepare(started.Service).ConfigureAwait(false);
            var application = new CorsFilter(started._dispatcher, options);
            await server.StartAsync(application, CancellationToken.None).ConfigureAwait(false);
        }
        catch
        {
            await started.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        started.StartSweep();
        return started;
    }

    /// <summary>Returns an error message if the API must not be served with these access keys, otherwise null.</summary>
    public static string? Validate(IReadOnlyList<AccessKey> keys, bool requiresToken) =>
        requiresToken && keys.Count == 0
            ? "The node requires a token, but the DynamoDB API has no access keys and would accept any client. "
                + "Add an access key, or turn the DynamoDB port off."
            : keys.Select(static key => key.Validate()).FirstOrDefault(static error => error is not null);

    /// <inheritdoc/>
    public Task Serve(HttpContext http, Grant grant)
    {
        // If no node has a port, nothing else would count, restore or purge the console's tables.
        StartSweep();
        return _dispatcher.Connect(http, grant).Serve();
    }

    /// <inheritdoc/>
    public long EraOf(Key key) => Service.Store.EraOf(key);

    /// <inheritdoc/>
    public void Learn(KnownEras eras) => Service.Store.Learn(eras);

    /// <inheritdoc/>
    public Func<ItemBatchWrite, Task<Outcome>>? ImporterFor(Value definition) => ImportedWrite.For(Service, definition);

    /// <inheritdoc/>
    public async Task<Outcome?> AfterLoss(Action<string> onRecovered)
    {
        try
        {
            StartSweep();
            foreach (var name in await Service.Catalog.RecoverHiddenTables().ConfigureAwait(false)) onRecovered(name);
            await new IndexConversion(Service).AfterLoss().ConfigureAwait(false);
            return null;
        }
        catch (ApiException error)
        {
            return new NotReady($"The tables' indexes have not been reset yet. Repeat the request. {error.Message}");
        }
    }

    /// <inheritdoc cref="Secrets.Prepare"/>
    public Action PrepareKeys(IEnumerable<AccessKey> keys) =>
        _secrets.Prepare([.. keys.Select(static key => key.ToToken())]);

    /// <summary>Stops the sweep, rejects new requests and waits for in-flight ones. Call it before disposing.</summary>
    /// <param name="limit">Stops waiting when cancelled.</param>
    public Task Drain(CancellationToken limit) => Task.WhenAll(_dispatcher.Drain(limit), _stopping.CancelAsync());

    /// <summary>Stops listening, gives in-flight requests up to five seconds, then aborts them.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 1) return;
        // The token source has no timer, and is not disposed, so that a late Drain still works.
        await _stopping.CancelAsync().ConfigureAwait(false);
        if (_server is not null) await _server.DisposeAsync().ConfigureAwait(false);
        if (_sweep.IsValueCreated) await _sweep.Value.ConfigureAwait(false);
        _secrets.Dispose();
        Service.Objects.Dispose();
        (Service.TriggerSender as IDisposable)?.Dispose();
    }

    /// <summary>Starts the background jobs, unless they are running.</summary>
    public void StartSweep() => _ = _sweep.Value;

    private static DynamoDbService ServiceOf(INodePort node, HttpOptions http, NodeSettings settings, Region? region) =>
        new(node, http.Time, http.Log, settings.RequestTimeout, region)
        {
            Operations = ApiOperations.All,
            ChecksArns = http.IsProduction,
            Encryption = new ClusterEncryption(node, http.Time) { IsOptional = !http.IsProduction },
            Objects = new ObjectStorage(http.S3, http.Time) { Offsite = http.Offsite },
            TriggerSender = new HttpTriggerSender(http),
            StreamRetention = settings.StreamRetention,
            FreeDiskBytes = () => node.Reading().Store.FreeBytes,
            MaxValueBytes = settings.MaxValueBytes,
            PartitionIndexesFrom = settings.PartitionIndexesFrom,
            Admission = new TableAdmission(
                node, http.Time, settings, http.MaxConcurrentRequests, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes),
        };
}
