using System.Text.Json;
using Dynamo.DynamoDb;
using Microsoft.Extensions.Logging;

namespace Dynamo.Simulation.Tables;

/// <summary>The production table layer in one process of a simulated node.</summary>
internal sealed class TableProcess : INodeLayer, ILogger
{
    private readonly TableCluster _cluster;
    private readonly SimulatedNode _node;
    private readonly TableMailbox _mailbox;
    private readonly List<TaskCompletionSource<ApiResponse>> _calls = [];

    public TableProcess(TableCluster cluster, SimulatedNode node)
    {
        _cluster = cluster;
        _node = node;
        var time = new VirtualTimeProvider(Simulator, Runtime, node) { Offset = () => cluster.ClockOffset };
        _mailbox = new TableMailbox(
            time, TableRuntime.NextUInt64(), (to, message) => Post(() => Simulator.Send(node, to, message)));
        var port = new SimulatedPort(
            node.Machine!, _mailbox, request => cluster.Mutant?.Execute(this, request) ?? Execute(request));
        var settings = Simulator.Environment.Settings;
        Service = new DynamoDbService(port, time, this, settings.RequestTimeout, cluster.Region)
        {
            StreamRetention = settings.StreamRetention,
            Objects = cluster.Bucket?.Connect(time) ?? new ObjectStorage(null, time),
            TriggerSender = new SimulatedSender(cluster, node),
            Operations = ApiOperations.All,
            Store = { Limits = cluster.Limits with { RemoveMarkersEvery = cluster.RemoveMarkersEvery } },
        };
        Service.Jobs.Violated += violation => cluster.Watch(Task.FromException(violation));
        if (cluster.Sweeps) StartSweep();
    }

    public DynamoDbService Service { get; }

    private Simulator Simulator => _cluster.Simulator;

    private SimulatedRuntime Runtime => _cluster.Runtime;

    public void StartSweep() => Post(() => _cluster.Watch(Service.Jobs.Run(
        [.. TableJobs.Of(Service).Where(job => _cluster.HasRoutinePasses || job is not PassJob { IsRoutine: true })],
        default)));

    /// <summary>Serves a client's call.</summary>
    public Task<ApiResponse> Call(ApiOperation operation, byte[] body)
    {
        var call = new TaskCompletionSource<ApiResponse>();
        _calls.Add(call);
        Post(() => _cluster.Watch(Serve(operation, body, call)));
        return call.Task;
    }

    /// <summary>Passes a request to the node's state machines. If the process ends, the task never does.</summary>
    public Task<Outcome> Execute(ClientRequest request)
    {
        var result = new TaskCompletionSource<Outcome>();
        if (_cluster.Lag(request) is > 0 and var lag) Runtime.After(_node, lag, Start);
        else Post(Start);
        return result.Task;

        void Start() => Simulator.Request(_node, request, outcome =>
        {
            if (outcome is null) return;
            _mailbox.Clients.OnRequestEnded(_node.Machine!.View);
            Post(() => result.SetResult(outcome));
        });
    }

    public void OnMessage(NodeId from, Message message) =>
        Runtime.RunIn(_node, () => _mailbox.OnMessage(from, message));

    public void OnGroupForced() => _mailbox.OnGroupForced();

    public void OnKilled()
    {
        foreach (var call in _calls.ToArray()) Respond(call, ApiResponse.ConnectionLost);
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => Simulator.Trace.Tells;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) =>
        Simulator.Log(_node.Name.Name, $"logs: {formatter(state, exception)}");

    private async Task Serve(ApiOperation operation, byte[] body, TaskCompletionSource<ApiResponse> call)
    {
        using var request = RequestJson.Parse(body);
        using var response = new ResponseBody();
        ApiException? failure = null;
        try
        {
            _cluster.Mutant?.OnCall(operation.Name);
            await Service.Run(operation, new RequestReader(request.RootElement), response.Json);
        }
        catch (ApiException error)
        {
            response.WriteError(failure = error);
        }

        var bytes = response.Complete();
        Simulator.Trace.AddToHash(Simulator.Now, EventKind.Call, _node.Index, StableHash.Of(bytes.Span));
        Respond(call, new ApiResponse(failure?.Status ?? 200, failure?.Code, JsonElement.Parse(bytes.Span)));
    }

    private void Respond(TaskCompletionSource<ApiResponse> call, ApiResponse response)
    {
        _calls.Remove(call);
        Runtime.Post(node: null, () => call.SetResult(response));
    }

    private void Post(Action action) => Runtime.Post(_node, action);
}
