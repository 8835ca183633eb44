using System.Text.Json;

namespace Dynamo.Simulation.Tables;

/// <summary>A run of the triggers profile: a handler with bad records and outages, in a cluster with faults.</summary>
internal sealed class TriggerRun(TableCluster cluster, RunJournal journal)
{
    public const string Complete = "every record is processed or is a dead letter";
    public const string Blame = "only bad records are dead letters", Blocked = "only bad records block a trigger";

    private const long Duration = 15 * Second, Hang = 20 * Second;

    // A timeout and a crash behind Lambda's emulator and behind SAM, and then those of any server.
    private static readonly HandlerFailure[] Failures =
    [
        new(new(200, "Task timed out after 1.00 seconds"), Second / 2),
        new(new(502, """{"errorType":"Runtime.ExitError"}""")),
        new(new(200), Second / 2),
        new(new(200, """{"errorType":"Runtime.ExitError","errorMessage":""}""", HasErrorHeader: true)),
        new(new(504), Hang), new(new(504), Second / 2), new(new(502)), new(Response: null),
    ];

    private static readonly HandlerFailure[] Rejections =
        [new(new(503)), new(new(429) { RetryAfter = TimeSpan.FromSeconds(3) })];

    private readonly ConsistentCluster _faults = new(cluster.Simulator);
    private readonly Requests _table = new("orders");
    private readonly Dictionary<long, HandlerFailure> _bad = [];
    private readonly Dictionary<string, long> _values = [];
    private readonly List<long> _written = [];
    private readonly int _maxAttempts = 1 + cluster.Random.Below(3);
    private SimulatedHandler _handler = null!;
    private HandlerFailure[] _failures = [];
    private HandlerFailure? _outage;
    private int _outages;

    private Simulator Simulator => cluster.Simulator;

    private Prng Random => cluster.Random;

    public static SimulationEnvironment Generate(ulong seed, FaultProfile profile, int? nodes, int? operations) =>
        TableEnvironment.Generate(seed, profile, nodes ?? 3, operations ?? 50) with
        {
            Newcomers = 1,
            FinalizesWithin = null,
        };

    public static SimulationReport Run(SimulationEnvironment environment, Mutant? mutant, TextWriter? output)
    {
        foreach (var line in environment.Describe()) output?.WriteLine(line);
        return SimulatedRuntime.OnOwnThread(() => new TriggerRun(new(environment, mutant, output), new()).Run());
    }

    private static string NumberOf(JsonElement record) => record.Text("dynamodb", "SequenceNumber")!;

    private SimulationReport Run() => journal.Run(RunPhases, cluster) with { Acknowledged = _written.Count };

    private string? RunPhases() =>
        Simulator.Network.WithoutFaults(() => _faults.Start(() => cluster.Await("the start", Create)))
        ?? RunFaults() ?? cluster.Await("the delivery", Finish);

    private async Task Create()
    {
        var isLambda = Random.Chance(0.6);
        _failures = isLambda ? Failures : Failures[4..];
        _handler = new(cluster, _table.TableName, "hook", isLambda) { FailsAt = FailureAt };
        if (Random.Chance(0.3)) _handler.Duration = Second / 4;
        await cluster.Insist("CreateTable", _table.Create(hasIndex: false, hasStream: true), "ResourceInUseException");
        await cluster.Insist("CreateTable", SimulatedHandler.DeadLetterTable, "ResourceInUseException");
        var request = _handler.RandomSettings();
        (request["MaxAttempts"], request["DeadLetterTable"]) = (_maxAttempts, "failed");
        await cluster.Insist("CreateTrigger", request);
    }

    private HandlerFailure? FailureAt(JsonElement record)
    {
        var value = _values[NumberOf(record)] = SimulatedHandler.ValueOf(record);
        return _outage ?? _bad.GetValueOrDefault(value);
    }

    private string? RunFaults()
    {
        for (var i = 0; i < Simulator.Environment.Operations; i++) cluster.StartWithin(Duration, "a write", WriteOne);
        cluster.Start("the outages", RunOutages);
        Simulator.Run(Duration);
        return _faults.HealAndSettle() ?? cluster.AwaitTasks();
    }

    private async Task WriteOne()
    {
        var value = journal.NextId();
        if (Random.Chance(0.05)) _bad[value] = cluster.Pick(_failures);
        await cluster.Insist("PutItem", _table.Put(cluster.Pick(ItemNames.Hot), value));
        _written.Add(value);
    }

    // A record that fails in N + 1 outages, while others succeed in between, cannot be told from one with N attempts.
    private async Task RunOutages()
    {
        while (_outages < _maxAttempts && Random.Chance(0.8))
        {
            await cluster.Delay(Random.Below((int)Duration / 2));
            (_outage, _outages) = (cluster.Pick<HandlerFailure>([.. _failures, .. Rejections]), _outages + 1);
            await cluster.Delay(Random.Jitter(Duration / 2));
            await CheckBlockedAt();
            _outage = null;
        }
    }

    // The writes continue, because a bad record becomes a dead letter only while other records succeed.
    private async Task Finish()
    {
        var deadline = cluster.Now + LivenessLimit - (30 * Second);
        List<long> letters, missing;
        while (true)
        {
            await CheckBlockedAt();
            var (_, items) = await new PageQuery("failed").ReadAll((name, page) => cluster.Insist(name, page));
            letters = items.ConvertAll(item => _values[item.Text("SequenceNumber", "S")!]);
            missing = [.. _written.Except(letters).Except(_handler.Records.Select(SimulatedHandler.ValueOf))];
            if (missing is [] || cluster.Now > deadline) break;
            await cluster.Insist("PutItem", _table.Put($"{Random.Below(100):00}", journal.NextId()));
            await cluster.Delay(Second);
        }

        if (missing is not []) journal.Report(Complete, $"The values {string.Join(", ", missing)} are neither.");
        foreach (var value in letters.Except(_bad.Keys)) journal.Report(Blame, $"The value {value} is a dead letter.");
        foreach (var item in _handler.Records.DistinctBy(NumberOf).GroupBy(TriggerOperator.KeyOf, NumberOf))
            if (!item.SequenceEqual(item.Order(StringComparer.Ordinal)))
                journal.Report(TriggerOperator.Checker, $"The order of {item.Key} is {string.Join(", ", item)}.");
    }

    private async Task CheckBlockedAt()
    {
        foreach (var number in (await _handler.Status())!.Value.List("blocked_at"))
            if (_outages < 2 && !_bad.ContainsKey(_values.GetValueOrDefault($"{number}")))
                journal.Report(Blocked, $"The trigger is blocked at {number}, which is a good record.");
    }
}
