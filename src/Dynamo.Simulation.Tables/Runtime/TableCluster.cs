using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Dynamo.DynamoDb;

namespace Dynamo.Simulation.Tables;

/// <summary>A simulated cluster whose nodes serve the DynamoDB API, as its clients see it.</summary>
internal sealed class TableCluster
{
    private const long MaxBackoff = 4 * Second;

    private static readonly JsonSerializerOptions Json = new()
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly List<string> _tasks = [];
    private long _calls;

    /// <summary>Creates a cluster. Further regions of a run share the time and the trace of the first.</summary>
    public TableCluster(
        SimulationEnvironment environment, Mutant? mutant = null, TextWriter? output = null, string? region = null,
        TableCluster? first = null)
    {
        var trace = first?.Simulator.Trace ?? new Trace(output);
        environment = environment with { Settings = StoredVectors.AddTo(environment.Settings) };
        Simulator = new Simulator(environment, mutant, trace, region ?? "n") { RecordsDisks = false };
        if (first is not null) Simulator.ShareTimeWith(first.Simulator);
        Region = new Region(region ?? TableDefinition.DefaultRegion);
        Simulator.CreateLayer = node => new TableProcess(this, node);
        if (mutant is ConsensusMutant consensus) consensus.Simulator = Simulator;
        Mutant = mutant as TableMutant;
        Runtime = first?.Runtime ?? new SimulatedRuntime(Simulator);
        Random = new Prng(environment.Seed ^ 0x7AB1C);
    }

    public Simulator Simulator { get; }

    public SimulatedRuntime Runtime { get; }

    public Region Region { get; }

    /// <inheritdoc cref="VirtualTimeProvider.Offset"/>
    public TimeSpan ClockOffset { get; set; }

    /// <inheritdoc cref="JobLimits.RemoveMarkersEvery"/>
    public TimeSpan RemoveMarkersEvery { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The location of off-site backups for the processes that start from now on, or null.</summary>
    public SimulatedBucket? Bucket { get; set; }

    /// <summary>The handlers of triggers, by URL.</summary>
    public Dictionary<string, SimulatedHandler> Handlers { get; } = [];

    /// <summary>Returns the microseconds for which a request of the table layer waits before it starts.</summary>
    public Func<ClientRequest, int> Lag { get; init; } = static _ => 0;

    public TableMutant? Mutant { get; }

    /// <summary>The source of the clients' and operators' choices.</summary>
    public Prng Random { get; }

    /// <summary>Whether each process starts its sweep.</summary>
    public bool Sweeps { get; set; } = true;

    /// <summary>Whether the sweep has routine passes, which would repair an incomplete index.</summary>
    public bool HasRoutinePasses { get; set; } = true;

    /// <summary>Whether the previous release could still return, so that backfills are not conclusive.</summary>
    public bool IsUpgradePending => Simulator.Upgrade is { IsFinalized: false };

    public JobLimits Limits { get; init; } = new() { MinSwapItems = 2 };

    public long Now => Simulator.Now;

    /// <summary>The microseconds by which a node's clock can be wrong.</summary>
    public long ClockError => (long)Simulator.Environment.ClockError.TotalMicroseconds;

    public T Pick<T>(IReadOnlyList<T> choices) => choices[Random.Below(choices.Count)];

    public Task Delay(long microseconds)
    {
        var elapsed = new TaskCompletionSource();
        Runtime.After(node: null, microseconds, elapsed.SetResult);
        return elapsed.Task;
    }

    /// <summary>Makes a task's exception crash the run.</summary>
    public void Watch(Task task) => task.GetAwaiter().OnCompleted(() =>
    {
        if (!task.IsCompletedSuccessfully) Runtime.Post(node: null, task.GetAwaiter().GetResult);
    });

    /// <summary>Starts a task for which <see cref="AwaitTasks"/> waits.</summary>
    public void Start(string name, Func<Task> task)
    {
        _tasks.Add(name);
        Watch(Run());

        async Task Run()
        {
            await task();
            _tasks.Remove(name);
        }
    }

    /// <summary>Starts a task after a random delay of less than <paramref name="limit"/> microseconds.</summary>
    public void StartWithin(long limit, string name, Func<Task> task) => Start(name, async () =>
    {
        await Delay(Random.Below((int)limit));
        await task();
    });

    /// <summary>Starts a task and runs until all tasks have ended. Returns the liveness violation, or null.</summary>
    public string? Await(string name, Func<Task> task)
    {
        Start(name, task);
        return AwaitTasks();
    }

    /// <summary>Runs until all started tasks have ended. Returns the liveness violation, or null.</summary>
    public string? AwaitTasks() => Simulator.Run(LivenessLimit, () => _tasks.Count == 0)
        ? null
        : $"These tasks are unfinished after {LivenessLimit / Second} s without faults: {string.Join(", ", _tasks)}.";

    /// <summary>Sends a call once, to the given node or to a random member that is not paused.</summary>
    public Task<ApiResponse> Call(string operation, object request, SimulatedNode? node = null) => Call(
        ApiOperations.All.Concat(ReplicaAdministration.All).Concat(OffsiteOperations.All).Concat(TriggerOperations.All)
            .First(known => known.Name == operation),
        JsonSerializer.SerializeToUtf8Bytes(request, Json), node);

    /// <inheritdoc cref="Call(string, object, SimulatedNode)"/>
    public async Task<ApiResponse> Call(ApiOperation known, byte[] body, SimulatedNode? node = null)
    {
        List<SimulatedNode> targets = node is not null ? [node]
            : [.. Simulator.ClientTargets.Where(target => target.Layer is not null && target.PausedUntil <= Now)];
        if (targets.Count == 0 || Pick(targets) is not { Layer: TableProcess process } chosen)
        {
            await Delay(1_000);
            return ApiResponse.ConnectionRefused;
        }

        var (id, trace) = (++_calls, Simulator.Trace);
        var operation = known.Name;
        if (trace.Tells) trace.WriteLine(Now, $"call {id}", $"{operation} at {chosen.Name} {JsonElement.Parse(body)}");
        var response = await process.Call(known, body);
        if (trace.Tells) trace.WriteLine(Now, $"call {id}", $"{operation} returns {response}");
        return response;
    }

    /// <summary>Repeats a call until it succeeds, or fails with one of the given errors.</summary>
    /// <exception cref="InvalidOperationException">No fault explains the call's error.</exception>
    public async Task<ApiResponse> Insist(string operation, object request, params string[] errors)
    {
        ApiResponse response = null!;
        await Until(async () => !(response = await Call(operation, request)).IsTransient);
        return response.IsOk || errors.Contains(response.Error)
            ? response
            : throw new InvalidOperationException($"At {Now / 1e6:F6} s, {operation} of {request} returned {response}");
    }

    /// <summary>Polls a condition with exponential backoff.</summary>
    public async Task Until(Func<Task<bool>> condition)
    {
        for (var pause = Second / 8; !await condition(); pause = Math.Min(2 * pause, MaxBackoff))
            await Delay(Random.Jitter(pause));
    }
}
