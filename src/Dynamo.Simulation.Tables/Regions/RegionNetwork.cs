using System.Runtime.InteropServices;
using System.Text.Json;
using Dynamo.DynamoDb;

namespace Dynamo.Simulation.Tables;

/// <summary>The network between simulated regions, which delays, throttles, drops and repeats calls.</summary>
internal sealed class RegionNetwork
{
    private const int PacketBytes = 1460, RequestHeaderBytes = 450, ResponseHeaderBytes = 200;

    private static readonly long IdleTimeout = (long)HttpPeer.IdleTimeout.TotalMicroseconds;

    private readonly IReadOnlyList<TableCluster> _regions;
    private readonly Dictionary<(TableCluster From, TableCluster To), long> _cutUntil = [], _busyUntil = [];

    public RegionNetwork(IReadOnlyList<TableCluster> regions, RegionHooks hooks)
    {
        _regions = regions;
        foreach (var from in regions)
        {
            foreach (var to in regions.Where(other => other != from))
                from.Region.Peers[to.Region.Name] = (operation, body) =>
                    hooks.Call(new PeerCall(from, to, operation, body, Send));
        }
    }

    /// <summary>The probability of each kind of fault in one call.</summary>
    public double FaultRate { get; set; }

    /// <summary>The bandwidth of each direction of each link, which its transfers share, or 0 for no limit.</summary>
    public long BitsPerSecond { get; set; }

    public long Calls { get; private set; }

    /// <summary>The size of all requests and responses so far, with their headers.</summary>
    public long Bytes { get; private set; }

    /// <summary>An observer of the calls that create a replica.</summary>
    public Action? OnJoin { get; set; }

    /// <summary>Fails the calls in one direction for some microseconds.</summary>
    public void Cut(TableCluster from, TableCluster to, long duration)
    {
        from.Simulator.Trace.WriteLine(from.Now, from.Region.Name, $"loses {to.Region.Name} for {duration / 1000} ms");
        _cutUntil[(from, to)] = Math.Max(_cutUntil.GetValueOrDefault((from, to)), from.Now + duration);
    }

    public void Separate(TableCluster one, TableCluster other, long duration)
    {
        Cut(one, other, duration);
        Cut(other, one, duration);
    }

    /// <summary>Separates a region from all others until <see cref="Heal"/>.</summary>
    public void Isolate(TableCluster region)
    {
        foreach (var other in _regions.Where(other => other != region)) Separate(region, other, 10 * LivenessLimit);
    }

    public void Heal()
    {
        _cutUntil.Clear();
        FaultRate = 0;
    }

    // The response resumes in the caller's process, so that its crash or pause applies.
    private Task<JsonElement> Send(PeerCall call)
    {
        var (runtime, result) = (call.From.Runtime, new TaskCompletionSource<JsonElement>());
        var (node, incarnation) = (runtime.Running, runtime.Running?.Incarnation);
        call.From.Watch(Run());
        if (call.Operation.Name is "Sync" or "Pull" && call.From.Random.Chance(FaultRate))
            call.From.Watch(Exchange(call));
        return result.Task;

        async Task Run()
        {
            var response = await Exchange(call);
            if (node?.Incarnation != incarnation) return;
            var message = response.Body.Text("message") ?? response.Body.Text("Message") ?? $"{response.Error}";
            runtime.Post(node, () =>
            {
                if (response.IsOk) result.SetResult(response.Body);
                else result.SetException(new ApiException(response.Error!, message, response.Status));
            });
        }
    }

    // As in HttpPeer, the timeout applies until the response begins, and then to each gap in it.
    private async Task<ApiResponse> Exchange(PeerCall call)
    {
        Calls++;
        var begun = Request(call);
        if (await Task.WhenAny(begun, call.From.Delay(IdleTimeout)) != begun) return ApiResponse.ConnectionLost;
        var response = await begun;
        if (response.Body.ValueKind == JsonValueKind.Undefined) return response;
        var bytes = ResponseHeaderBytes + JsonMarshal.GetRawUtf8Value(response.Body).Length;
        return await Transfer(call.To, call.From, bytes) ? response : ApiResponse.ConnectionLost;
    }

    private async Task<ApiResponse> Request(PeerCall call)
    {
        if (!await Travel(call) || !await Transfer(call.From, call.To, RequestHeaderBytes + call.Body.Length))
            return ApiResponse.ConnectionRefused;
        if (call.Operation.Name == "Join") OnJoin?.Invoke();
        var response = await call.To.Call(call.Operation, call.Body);
        return await Travel(call) ? response : ApiResponse.ConnectionLost;
    }

    // Each transfer queues one packet at a time, so concurrent ones take turns.
    private async Task<bool> Transfer(TableCluster from, TableCluster to, int bytes)
    {
        Bytes += bytes;
        for (; bytes > 0 && BitsPerSecond > 0; bytes -= PacketBytes)
        {
            var wait = Math.Max(0, _busyUntil.GetValueOrDefault((from, to)) - from.Now)
                + (8L * Math.Min(bytes, PacketBytes) * Second / BitsPerSecond);
            _busyUntil[(from, to)] = from.Now + wait;
            await from.Delay(Math.Min(wait, IdleTimeout));
            if (wait > IdleTimeout) return false;
        }

        return true;
    }

    private async Task<bool> Travel(PeerCall call)
    {
        var random = call.From.Random;
        await call.From.Delay(random.Jitter(random.Chance(FaultRate) ? 4 * Second : Second / 25));
        return _cutUntil.GetValueOrDefault((call.From, call.To)) <= call.From.Now && !random.Chance(FaultRate);
    }
}

/// <summary>A call between two regions, and the function that sends one.</summary>
internal sealed record PeerCall(
    TableCluster From, TableCluster To, ApiOperation Operation, byte[] Body, Func<PeerCall, Task<JsonElement>> Send)
{
    public T Request<T>() => Region.Parse<T>(JsonElement.Parse(Body).GetProperty("Request"));

    /// <summary>Returns the body of a response.</summary>
    public static JsonElement Respond(object result) =>
        JsonElement.Parse(TableCodec.Serialize(new Dictionary<string, object> { ["Result"] = result }));

    /// <summary>Sends another request in place of this one, and returns the result.</summary>
    public async Task<T> SendInstead<T>(PeerRequest request)
    {
        var body = new Dictionary<string, object> { ["TableName"] = GlobalTable.Name, ["Request"] = request };
        return Region.Parse<T>((await Send(this with { Body = TableCodec.Serialize(body) })).GetProperty("Result"));
    }
}
