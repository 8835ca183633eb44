using System.Buffers;
using System.Collections.Concurrent;
using System.Reflection;
using System.Text.Json;
using Dynamo.Core;
using Dynamo.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Runs operations on a node of a cluster, and lets a test act before or instead of their requests.</summary>
internal sealed class InterceptedNode
{
    private readonly DynamoDbService _service;
    private readonly INodePort _port;
    private readonly Lock _lock = new();
    private readonly List<(Func<ClientRequest, bool> Matches, Interceptor Run)> _interceptors = [];

    public InterceptedNode(TestCluster cluster, TimeProvider? time = null, int node = 1)
        : this(cluster.Embedded.Nodes[node].Port, time)
    {
    }

    public InterceptedNode(INodePort port, TimeProvider? time = null, TimeSpan? streamRetention = null)
    {
        _port = port;
        var proxy = DispatchProxy.Create<INodePort, Proxy>();
        ((Proxy)proxy).Node = this;
        _service = new DynamoDbService(proxy, time ?? TimeProvider.System, NullLogger.Instance, Timeout)
        {
            StreamRetention = streamRetention ?? TimeSpan.FromHours(24),
        };
    }

    /// <summary>Returns the outcome of a request. <paramref name="execute"/> lets the node run it.</summary>
    public delegate Task<Outcome> Interceptor(Func<Task<Outcome>> execute);

    public static TimeSpan Timeout { get; } = TimeSpan.FromMinutes(2);

    /// <summary>The outcome of a write that may have been applied.</summary>
    public static Outcome Unknown { get; } = new TimedOut(QuorumKind.PW, 2, 1, MayTakeEffect: true);

    public DynamoDbService Service => _service;

    public ConcurrentQueue<ClientRequest> Requests { get; } = new();

    /// <summary>Returns whether a request reads an item, as opposed to the catalog or a token.</summary>
    public static bool IsItemRead(ClientRequest request) =>
        request is GetRequest { Key: { IsSorted: true } key } && key.Bucket != TableType.CatalogBucket;

    /// <summary>Intercepts the next request that matches.</summary>
    public void Once(Func<ClientRequest, bool> matches, Interceptor interceptor)
    {
        lock (_lock) _interceptors.Add((matches, interceptor));
    }

    /// <summary>Runs an action just before the next request that matches.</summary>
    public void Before(Func<ClientRequest, bool> matches, Func<Task> action) => Once(matches, async execute =>
    {
        await action();
        return await execute();
    });

    /// <summary>Runs an operation whose request is JSON with single quotes, and returns its response.</summary>
    public async Task<JsonElement> Call(Func<ApiCall, Task> operation, string json)
    {
        var response = new ArrayBufferWriter<byte>();
        await using (var writer = new Utf8JsonWriter(response))
        {
            writer.WriteStartObject();
            var request = new RequestReader(JsonElement.Parse(json.Replace('\'', '"')));
            var call = new ApiCall(_service, request, writer);
            await call.Admission.Leave(await Task.WhenAny(operation(call)));
            writer.WriteEndObject();
        }

        return JsonElement.Parse(response.WrittenSpan);
    }

    /// <summary>Runs an operation that must fail, and returns its error.</summary>
    public Task<ApiException> Fail(Func<ApiCall, Task> operation, string json) =>
        Assert.ThrowsAsync<ApiException>(() => Call(operation, json));

    private Task<Outcome> Execute(ClientRequest request)
    {
        Requests.Enqueue(request);
        Interceptor? interceptor = null;
        lock (_lock)
        {
            if (_interceptors.FindIndex(candidate => candidate.Matches(request)) is >= 0 and var index)
            {
                interceptor = _interceptors[index].Run;
                _interceptors.RemoveAt(index);
            }
        }

        return interceptor?.Invoke(() => _port.Execute(request)) ?? _port.Execute(request);
    }

    public class Proxy : DispatchProxy
    {
        public InterceptedNode Node { get; set; } = null!;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Name == nameof(INodePort.Execute)
                ? Node.Execute((ClientRequest)args![0]!)
                : targetMethod.Invoke(Node._port, args);
    }
}
