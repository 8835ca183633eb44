using System.Globalization;
using System.Text;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Jepsen's Riak test: five clients add numbers to one set by read-modify-write during a partition.</summary>
/// <remarks>
/// Five nodes, N = 3, with {n1, n2} partitioned from {n3, n4, n5} for the second quarter of the run. It runs once with
/// siblings that readers merge, at R = W = 1, where no acknowledged add may be lost, and once with last-write-wins,
/// which loses most of them.
/// Source: Kingsbury, "Call me maybe: Riak" (2013).
/// </remarks>
internal sealed class JepsenSet(SimulationEnvironment environment, Mutant? mutant, Trace trace, string bucket)
{
    // As in Jepsen, clients contend for the key constantly.
    private const long LongestPause = Second / 200;
    private readonly Simulator _simulator = new(environment, mutant, trace);
    private readonly Prng _random = new(environment.Seed ^ 0x5E7);
    private readonly Key _key = Key.Of(bucket, "set");
    private readonly SortedSet<int> _acknowledged = [];
    private int _begun, _inFlight;

    /// <summary>Runs the test with siblings, then with last-write-wins.</summary>
    public static SimulationReport Run(SimulationEnvironment generated, Mutant? mutant, TextWriter? output)
    {
        var environment = generated with
        {
            Nodes = 5, Clients = 5, Keys = 1, Partitions = 64,
            Troubles = Trouble.Partition, Faults = [],
        };
        var trace = Trace.Begin(environment, output);
        var verdict = new Verdict();
        var siblings = new JepsenSet(environment, mutant, trace, "united");
        string? livenessViolation = null;
        var lost = siblings.RunVariant(ref livenessViolation);
        if (lost.Count > 0)
        {
            verdict.Lost = lost.Count;
            verdict.Add(new AcknowledgedWritesSurvive(), $"{lost.Count} acknowledged adds are lost, {lost.Min} the first.");
        }

        var latest = new JepsenSet(environment, mutant, trace, RandomWorkload.LastWriteWinsBucket);
        var overwritten = latest.RunVariant(ref livenessViolation);
        return SimulationReport.Of(latest._simulator, verdict, livenessViolation) with
        {
            Acknowledged = siblings._acknowledged.Count,
            LostToLastWriteWins = overwritten.Count,
            AcknowledgedByLastWriteWins = latest._acknowledged.Count,
            SiblingsMax = siblings._simulator.Recorder.History.SiblingsSeen,
            VirtualTime = TimeSpan.FromMicroseconds(siblings._simulator.Now + latest._simulator.Now),
            Events = siblings._simulator.Events + latest._simulator.Events,
        };
    }

    // Runs one variant and returns the acknowledged adds that are missing from the final set.
    private SortedSet<int> RunVariant(ref string? livenessViolation)
    {
        _simulator.StartAll();
        _simulator.SetProperties(
            _simulator.Nodes[0], RandomWorkload.LastWriteWinsBucket, new BucketProperties { LastWriteWins = true });
        _simulator.Run(8 * Second);
        foreach (var node in _simulator.Nodes) Add(node);
        var quarter = _simulator.Environment.Operations / 4;
        var live = _simulator.Run(3_600 * Second, () => _begun >= quarter);
        SetPartitioned(true);
        live &= _simulator.Run(3_600 * Second, () => _begun >= 2 * quarter);
        SetPartitioned(false);
        live &= _simulator.Run(3_600 * Second, () => _begun >= _simulator.Environment.Operations && _inFlight == 0);
        _simulator.Run(60 * Second);
        SortedSet<int>? last = null;
        var node1 = _simulator.Nodes[0];
        _simulator.Request(node1, new GetRequest(_key, new GetOptions { R = QuorumSize.All }), outcome => last = Union(outcome));
        _simulator.Run(20 * Second, () => last is not null);
        if (!live || last is null) livenessViolation = "Clients are still waiting for a response.";
        return [.. _acknowledged.Where(number => last?.Contains(number) != true)];
    }

    private void SetPartitioned(bool isPartitioned)
    {
        for (var from = 0; from < 5; from++)
        {
            for (var to = 0; to < 5; to++)
            {
                if ((from < 2) == (to < 2)) continue;
                if (isPartitioned) _simulator.Network.Cut(from, to);
                else _simulator.Network.Reconnect(from, to);
            }
        }
    }

    // As in Jepsen, each client uses its own node.
    private void Add(SimulatedNode node)
    {
        if (_begun >= _simulator.Environment.Operations) return;
        var number = ++_begun;
        _inFlight++;
        _simulator.Request(node, new GetRequest(_key, new GetOptions { R = QuorumSize.One }), outcome =>
        {
            var set = Union(outcome) ?? [];
            set.Add(number);
            var context = WorkloadClient.TokenOf(outcome);
            var value = new Value { Body = Encoding.ASCII.GetBytes(string.Join(' ', set)), ContentType = "text/plain" };
            var put = new PutRequest(_key, context, value, new PutOptions { W = QuorumSize.One });
            // A client whose read fails skips this number.
            if (outcome is Found or NotFound) _simulator.After(1, () => _simulator.Request(node, put, stored => Added(node, number, stored)));
            else Added(node, number, null);
        });
    }

    private void Added(SimulatedNode node, int number, Outcome? outcome)
    {
        _inFlight--;
        if (outcome is Stored) _acknowledged.Add(number);
        if (_simulator.Trace.Tells) _simulator.Log(node.Name.Name, $"add {number}: {TraceFormatter.Of(outcome)}");
        _simulator.After(1 + _random.Below((int)LongestPause), () => Add(node));
    }

    private static SortedSet<int>? Union(Outcome? outcome) => outcome switch
    {
        Found found => [.. found.Siblings.SelectMany(static sibling => Numbers(sibling.Value!))],
        NotFound => [],
        _ => null,
    };

    private static IEnumerable<int> Numbers(Value value) => Encoding.ASCII.GetString(value.Body.Span)
        .Split(' ').Select(static text => int.Parse(text, CultureInfo.InvariantCulture));
}
