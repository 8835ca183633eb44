using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Telemetry;
using Microsoft.Extensions.Logging;

namespace Dynamo.DynamoDb;

/// <summary>The state that a node's DynamoDB calls and background work share. It is thread-safe.</summary>
internal sealed class DynamoDbService
{
    private readonly ILogger _log;

    public DynamoDbService(
        INodePort node, TimeProvider time, ILogger log, TimeSpan requestTimeout, Region? region = null)
    {
        Node = node;
        Time = time;
        _log = log;
        RequestTimeout = requestTimeout;
        Region = region ?? new Region(TableDefinition.DefaultRegion);
        Catalog = new Catalog(node, time) { Region = Region.Name };
        Admission = new TableAdmission(
            node, time, NodeSettings.Standard with { RequestTimeout = requestTimeout }, maxCalls: int.MaxValue);
        Objects = new ObjectStorage(s3: null, time);
        Encryption = new ClusterEncryption(node, time) { IsOptional = true };
        Items = new ItemStore(node, time);
        Histories = new Histories(Store, Catalog, time, requestTimeout)
        {
            HasOneShard = () => Hooks is { IsRepeatable: true },
        };
        Store.CorruptItems = new CorruptItems(time, Warn);
        Jobs = new JobRunner(Catalog, (level, name, message, job) =>
            HttpLog.Write(log, new NodeEvent(level, name, "dynamo.http", message, ("node", node.Self), ("job", job))));
    }

    public INodePort Node { get; }

    public TimeProvider Time { get; }

    /// <summary>The time that one call may take.</summary>
    public TimeSpan RequestTimeout { get; }

    /// <summary>The time for which a stream's records can be read.</summary>
    public TimeSpan StreamRetention { get; init; } = NodeSettings.Standard.StreamRetention;

    /// <inheritdoc cref="NodeSettings.MaxValueBytes"/>
    public int MaxValueBytes { get; init; } = NodeSettings.Standard.MaxValueBytes;

    /// <inheritdoc cref="NodeSettings.PartitionIndexesFrom"/>
    public int PartitionIndexesFrom { get; init; } = NodeSettings.Standard.PartitionIndexesFrom;

    public TableAdmission Admission { get; init => Store.Headroom = (field = value).Headroom; }

    /// <summary>The operations that other regions may forward to this one.</summary>
    public IReadOnlyList<ApiOperation> Operations { get; init; } = [];

    public Catalog Catalog { get; }

    public ObjectStorage Objects { get; init; }

    /// <summary>The transport of stream triggers, which a service that runs them must have.</summary>
    public ITriggerSender? TriggerSender { get; init; }

    public Region Region { get; }

    /// <summary>The peer regions that have confirmed to this process that its cluster is not a copy.</summary>
    public System.Collections.Concurrent.ConcurrentDictionary<string, bool> ConfirmedPeers { get; } = [];

    /// <summary>Whether an ARN in a request must have this cluster's account and region.</summary>
    public bool ChecksArns { get; init; }

    public ClusterEncryption Encryption { get; init; }

    /// <summary>A random id of this process, other than 0.</summary>
    public ulong Process { get; } = TableRuntime.NextUInt64() | 1;

    /// <summary>Returns the free disk space above the node's reserve, or null if it is unknown.</summary>
    public Func<long?> FreeDiskBytes { get; set; } = static () => null;

    public Histories Histories { get; }

    public ItemStore Items { get; }

    public TableStore Store => Catalog.Store;

    public JobRunner Jobs { get; }

    /// <summary>The hooks for tests, or null in a production node.</summary>
    public TestHooks? Hooks { get; set; }

    /// <summary>The handler of the <see cref="TestRoutes"/>, or null if the DynamoDB port has none.</summary>
    public Microsoft.AspNetCore.Http.RequestDelegate? ServeTestRoute { get; set; }

    /// <summary>Runs a call that has arrived over any transport. Errors throw <see cref="ApiException"/>.</summary>
    public async Task Run(ApiOperation operation, RequestReader request, Utf8JsonWriter response)
    {
        var call = Begin(request, response);
        var running = operation.Run(call);
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await call.Admission.Leave(running).ConfigureAwait(false);
    }

    /// <summary>Begins a call, which must end with <see cref="CallAdmission.Leave"/>.</summary>
    public ApiCall Begin(RequestReader request, Utf8JsonWriter response)
    {
        if (WhyUnavailable() is { } reason) throw ApiException.Unavailable(reason);
        request.ArnRegion = ChecksArns ? Region.Name : null;
        return new ApiCall(this, request, response);
    }

    /// <summary>Runs a call of the node's own, with every permission, and discards its response.</summary>
    public async Task Call(ApiOperation operation, JsonObject request)
    {
        using var json = RequestJson.Parse(Encoding.UTF8.GetBytes(request.ToJsonString()));
        using var response = new ResponseBody();
        await Run(operation, new RequestReader(json.RootElement), response.Json).ConfigureAwait(false);
    }

    /// <summary>Returns the reason why the node cannot serve calls, or null if it can.</summary>
    public string? WhyUnavailable()
    {
        if (Node.View()?.Rings is not { } rings) return $"{Node.Self} is not running.";
        return (rings.NotServingError ?? rings.RequireAllStarted("Tables"))?.Message;
    }

    /// <summary>Logs a failure of background work.</summary>
    public void Warn(string message) => Log(EventLevel.Warning, EventNames.SweepFailed, message);

    public void Log(EventLevel level, string name, string message) =>
        HttpLog.Write(_log, new NodeEvent(level, name, "dynamo.http", message, ("node", Node.Self)));
}
