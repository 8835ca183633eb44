using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Probabilistically bounded staleness: how soon a read sees an acknowledged write at R = W = 1.</summary>
/// <remarks>
/// Calibration trials measure latencies, <see cref="StalenessModel"/> predicts from them, and separate trials on the
/// real coordinators and replicas test the prediction.
/// Source: Bailis et al., Probabilistically Bounded Staleness for Practical Partial Quorums (VLDB 2012).
/// </remarks>
internal sealed class BoundedStaleness
{
    private const int Nodes = 5, Points = 18;

    // The maximum acceptable root mean square error of the prediction.
    private const double MaxError = 0.01;

    public required ulong Seed { get; init; }

    /// <summary>The number of write-then-read trials for each delay.</summary>
    public int Races { get; init; } = 5_000;

    /// <summary>The number of trials in which latencies are measured.</summary>
    public int Calibration { get; init; } = 20_000;

    /// <summary>The number of Monte Carlo trials in the model.</summary>
    public int Draws { get; init; } = 200_000;

    /// <summary>The latency environments to measure.</summary>
    public IReadOnlyList<StalenessScenario> Scenarios { get; init; } = StalenessScenario.All;

    public PaperReport Run()
    {
        List<Result> results = [.. Scenarios.Select(Measure)];
        var worst = results.Max(static r => r.Error);
        return new PaperReport
        {
            Name = "pbs",
            Seed = Seed,
            Setting =
            [
                $"{Nodes} nodes, N = 3, R = W = 1: a put at one of the key's owners, then a get at any node; "
                    + $"{Races} trials for each delay.",
                "Our put coordinator is an owner: it stores its own copy while the record is on its way to the two others; "
                    + "our get coordinator asks all three owners, itself without delay if it is one.",
                "LNKD-SSD, LNKD-DISK and YMMR: latencies as Bailis et al. fitted them, W including the disk; "
                    + "SYNC: those of LNKD-SSD and a sync of 1 to 3 ms.",
                $"Predicted by {Draws} Monte Carlo draws from the latencies of {Calibration} separate trials.",
            ],
            Columns = ["environment", "after_ms", "predicted", "measured"],
            Rows =
            [
                .. results.SelectMany(static r => r.Points.Select(p => ImmutableArray.Create(
                    r.Scene.Name, $"{p.After / 1000.0:F3}", $"{p.Predicted:F5}", $"{p.Measured:F5}"))),
            ],
            Comparisons =
            [
                .. results.Select(static r => new PaperComparison(
                    $"{r.Scene.Name}: ms until 99.9 % consistent",
                    r.Scene.Published is { } published ? $"{published}" : "-", $"{r.When / 1000.0:F2}")),
                .. results.Select(static r => new PaperComparison(
                    $"{r.Scene.Name}: measured at that time", "99.9 %",
                    $"{r.Points.First(p => p.After == r.When).Measured:P2}")),
                .. results.Select(static r => new PaperComparison(
                    $"{r.Scene.Name}: RMS error of the prediction", $"<= {MaxError} asked", $"{r.Error:F4}")),
            ],
            Sentence = $"The prediction is off by {worst:F4} at most (root mean square; {MaxError} asked), "
                + "and a read is 99.9 % consistent after "
                + string.Join(", ", results.Where(static r => r.Scene.Published is not null).Select(static r =>
                    $"{r.When / 1000.0:F2} ms where Bailis has {r.Scene.Published} ({r.Scene.Name})")) + ".",
            Holds = worst <= MaxError,
            Chart = Chart(results),
        };
    }

    private static CurveChart Chart(List<Result> results) => new(
        "Reads that see a write, by the time since its acknowledgement; N = 3, R = W = 1",
        new ChartAxis("milliseconds after the acknowledgement", 0.01, 3_000, IsLogarithmic: true),
        new ChartAxis("probability of a consistent read", 0.2, 1),
        [
            .. results.SelectMany(static (r, i) => (ChartSeries[])
            [
                new($"{r.Scene.Name}, predicted", SeriesStyle.Line, i, [.. Plotted(r).Select(static p => (p.After / 1000.0, p.Predicted))]),
                new("measured", SeriesStyle.Rings, i, [.. Plotted(r).Select(static p => (p.After / 1000.0, p.Measured))]),
            ]),
            .. results.SelectMany(static (r, i) => r.Scene.Published is { } at
                ? (ChartSeries[])[new($"Bailis: 99.9 % after {at} ms", SeriesStyle.Broken, i, [(at, 0.2), (at, 1)])]
                : []),
        ]);

    // A logarithmic axis has no place for time 0.
    private static IEnumerable<Point> Plotted(Result result) => result.Points.Where(static p => p.After >= 10);

    private Result Measure(StalenessScenario scene, int number)
    {
        var random = new Prng(Seed + (ulong)number);
        var first = new StalenessRace(scene, Nodes, random.Next());
        for (var i = 0; i < Calibration; i++) first.Run(after: i % 2 == 0 ? 0 : 1_000);
        var model = new StalenessModel(first.Samples, Nodes, Draws, new Prng(random.Next()));
        var when = model.DelayFor(0.999);
        var races = new StalenessRace(scene, Nodes, random.Next());
        // Quadratic spacing puts most points where the curve still rises. The next to last is the time for 99.9%.
        var points = Enumerable.Range(0, Points + 1)
            .Select(i => (long)(when * (double)(i * i) / ((Points - 1) * (Points - 1))))
            .Select(after => new Point(
                after, model.Consistent(after), Enumerable.Range(0, Races).Count(_ => races.Run(after)) / (double)Races));
        return new Result(scene, when, [.. points]);
    }

    private sealed record Point(long After, double Predicted, double Measured);

    private sealed record Result(StalenessScenario Scene, long When, List<Point> Points)
    {
        public double Error => Math.Sqrt(Points.Average(static p => (p.Predicted - p.Measured) * (p.Predicted - p.Measured)));
    }
}

/// <summary>Predicts whether a read sees a write, by Monte Carlo simulation from one-way latencies.</summary>
/// <remarks>
/// <code>
/// put, W = 1: at time 0 the coordinator, an owner, starts its sync and sends the record to the other owners. It
///     arrives at owner i at W(i) and is durable one sync later; the acknowledgment takes A(i). The client gets its
///     response at T, when the coordinator first knows of a durable copy.
/// get, R = 1, at time T + t: all three owners are queried, the local one without delay. The request arrives at
///     T + t + R(i). Before W(i) the response is stale and is sent at once. Afterwards it is the new version and is
///     sent once that is durable, with the next sync if one is in flight. It takes S(i).
/// </code>
/// The read is consistent if the first response is. In Bailis's model the coordinator is not a replica; here one owner
/// is never stale, and syncs delay fresh responses.
/// Source: Bailis et al., Probabilistically Bounded Staleness for Practical Partial Quorums (VLDB 2012), section 5.1.
/// </remarks>
internal sealed class StalenessModel
{
    private const int N = 3;
    private readonly Draw[] _draws;

    /// <summary>Creates a model from measured latencies.</summary>
    /// <param name="samples">The measurements, which are sampled with replacement.</param>
    /// <param name="nodes">The cluster size, at least 3. A read goes to a random node.</param>
    /// <param name="draws">The number of trials. The same trials are used for every delay.</param>
    /// <param name="random">Generates the trials.</param>
    public StalenessModel(LatencySamples samples, int nodes, int draws, Prng random)
    {
        long One(List<long> of) => of[random.Below(of.Count)];
        _draws = new Draw[draws];
        for (var i = 0; i < draws; i++)
        {
            var owners = new OwnerLatencies[N];
            // Node 0 coordinates the write, 0 to 2 own the key, and the others only read.
            var reader = random.Below(nodes);
            for (var o = 0; o < N; o++)
                owners[o] = new OwnerLatencies(
                    o == 0 ? 0 : One(samples.Writes), One(samples.Syncs), One(samples.Syncs),
                    o == 0 ? 0 : One(samples.Acknowledgements), o == reader ? 0 : One(samples.Reads), o == reader ? 0 : One(samples.Responses));
            _draws[i] = new Draw(owners);
        }
    }

    /// <summary>Returns the probability that a read sees a write acknowledged this many microseconds earlier.</summary>
    public double Consistent(long after) => _draws.Count(draw => draw.IsConsistent(after)) / (double)_draws.Length;

    /// <summary>
    /// Returns the shortest delay, in microseconds, that reaches <paramref name="probability"/> (0..1).
    /// </summary>
    public long DelayFor(double probability)
    {
        if (Consistent(0) >= probability) return 0;
        long low = 0, high = 1;
        while (Consistent(high) < probability) (low, high) = (high, high * 2);
        while (high - low > 1)
        {
            var middle = (low + high) / 2;
            if (Consistent(middle) < probability) low = middle;
            else high = middle;
        }

        return high;
    }

    // One owner's latencies. NextSync is the additional sync that a fresh response may have to wait for.
    private readonly record struct OwnerLatencies(long Write, long Sync, long NextSync, long Acknowledgement, long Read, long Answer);

    private readonly record struct Draw(OwnerLatencies[] Owners)
    {
        public bool IsConsistent(long after)
        {
            var acknowledged = Owners.Min(static owner => owner.Write + owner.Sync + owner.Acknowledgement);
            var (first, isFresh) = (long.MaxValue, false);
            foreach (var owner in Owners)
            {
                var requestArrives = acknowledged + after + owner.Read;
                var fresh = requestArrives >= owner.Write;
                var durable = owner.Write + owner.Sync;
                var response = (fresh && requestArrives < durable ? durable + owner.NextSync : requestArrives) + owner.Answer;
                if (response >= first) continue;
                (first, isFresh) = (response, fresh);
            }

            return isFresh;
        }
    }
}

/// <summary>Repeatedly writes a key and reads it shortly after the acknowledgment, at R = W = 1.</summary>
/// <remarks>
/// Each trial uses a new key on an idle cluster. The put goes to an owner and the get to a random node, with no client
/// latency. Timeouts are too long to fire, so fallbacks are never used.
/// </remarks>
internal sealed class StalenessRace
{
    private readonly PaperWorld _world;
    private readonly Prng _random;
    private int _races;

    public StalenessRace(StalenessScenario scene, int nodes, ulong seed)
    {
        _random = new Prng(seed);
        var times = new Prng(_random.Next());
        var settings = NodeSettings.Standard with { ReplicaTimeout = TimeSpan.FromMinutes(1), RequestTimeout = TimeSpan.FromHours(1) };
        _world = new PaperWorld(
            nodes, 64,
            new PaperTiming
            {
                Link = message => message is null ? 0 : RecordSample(message, (message is ReplicaPut ? scene.Write : scene.Other).Sample(times)),
                Sync = _ => RecordSample(Samples.Syncs, SyncTime(scene, times)),
            },
            _random.Next(), settings);
    }

    /// <summary>The message and sync latencies measured so far.</summary>
    public LatencySamples Samples { get; } = new();

    /// <summary>Runs one trial.</summary>
    /// <param name="after">When to read, in microseconds after the acknowledgement.</param>
    /// <returns>Whether the read saw the write.</returns>
    public bool Run(long after)
    {
        var key = Key.Of("pbs", $"{++_races}");
        var writer = _world.OwnersOf(key)[_random.Below(BucketProperties.Standard.NVal)];
        var reader = _world.Nodes[_random.Below(_world.Nodes.Length)];
        Outcome? read = null;
        _world.Request(writer, new PutRequest(key, default, new Value(), new PutOptions { W = QuorumSize.One }), stored =>
        {
            Invariant.Holds(stored is Stored, "A put succeeds when there are no faults.");
            _world.After(after, () => _world.Request(
                reader, new GetRequest(key, new GetOptions { R = QuorumSize.One }), outcome => read = outcome));
        });
        _world.Run();
        return read is Found;
    }

    private static long SyncTime(StalenessScenario scene, Prng times)
    {
        var mean = (int)(scene.SyncMilliseconds * 1000);
        return mean == 0 ? 0 : (mean / 2) + times.Below(mean);
    }

    private long RecordSample(Message message, long time) => message switch
    {
        // Read repair comes after the race is decided.
        ReplicaPut { Reason: PutReason.Write } => RecordSample(Samples.Writes, time),
        ReplicaPutReply => RecordSample(Samples.Acknowledgements, time),
        ReplicaGet or ReplicaDigest => RecordSample(Samples.Reads, time),
        ReplicaGetReply or ReplicaDigestReply => RecordSample(Samples.Responses, time),
        _ => time,
    };

    private static long RecordSample(List<long> samples, long time)
    {
        samples.Add(time);
        return time;
    }
}

/// <summary>Measured latencies in microseconds: W, A, R and S in Bailis et al., and syncs.</summary>
internal sealed class LatencySamples
{
    public List<long> Writes { get; } = [];

    public List<long> Acknowledgements { get; } = [];

    public List<long> Reads { get; } = [];

    public List<long> Responses { get; } = [];

    public List<long> Syncs { get; } = [];
}
