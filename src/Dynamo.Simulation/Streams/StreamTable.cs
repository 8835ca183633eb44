using System.Buffers.Text;
using System.Text;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>The bucket of the streams profile, with its log, keys and values, and the means to send requests.</summary>
internal sealed class StreamTable
{
    public static readonly string Bucket = SortedBucket.Name(ConsistentWorkload.BucketType, Name);

    public static readonly string[] Accounts = ["a0", "a1", "a2", "a3"];

    /// <summary>Keys that transactions write on the condition that an account is unchanged.</summary>
    public static readonly string[] References = ["r0", "r1"];

    /// <summary>Keys for all kinds of writes. The first is hot.</summary>
    public static readonly string[] Items = ["i0", "i1", "i2", "i3"];

    public static readonly string[] All = [.. Accounts, .. References, .. Items];

    private const string Name = "table";

    private readonly Simulator _simulator;
    private readonly List<byte[]> _payloads = [[]];
    private readonly int _largeBytes;

    public StreamTable(Simulator simulator)
    {
        _simulator = simulator;
        Random = new Prng(simulator.Environment.Seed ^ 0x57EA);
        Log = new LogId(Random.Next(), Shards: 1 + Random.Below(3));
        _largeBytes = Math.Max(simulator.Environment.LongValues, Random.Chance(0.1) ? 400_000 : Random.Below(8_000));
    }

    public Prng Random { get; }

    public LogId Log { get; }

    public StreamHistory History { get; } = new();

    public static string NameOf(Key key) => Encoding.ASCII.GetString(key.SortKey);

    // Each run spreads the keys differently over the groups and shards.
    public Key KeyOf(string name) => Key.OfSorted(ConsistentWorkload.BucketType, Name, $"{name}{Log}", name);

    /// <summary>Returns a value that no write has used.</summary>
    public long NewValue(bool mayBeLarge = true)
    {
        var bytes = mayBeLarge && Random.Chance(0.125) ? _largeBytes : 0;
        _payloads.Add(Encoding.ASCII.GetBytes($"{_payloads.Count}".PadRight(bytes)));
        return _payloads.Count - 1;
    }

    /// <summary>
    /// Returns the stored form of a value. Its index term is random, which must not count as a change.
    /// </summary>
    public Value? Encode(long value) =>
        value == 0 ? null : IndexedValue.Create([BitConverter.GetBytes(Random.Next())], _payloads[(int)value]);

    /// <summary>
    /// Returns the number of a stored value or of an image, or -1 if no client has written those bytes.
    /// </summary>
    public long Decode(Value? value) => value is null ? 0
        : IndexedValue.PayloadOf(value) is var payload && Utf8Parser.TryParse(payload.Span, out int number, out _)
            && number > 0 && number < _payloads.Count && payload.Span.SequenceEqual(_payloads[number]) ? number
        : -1;

    /// <summary>
    /// Sends a request to a random node. Calls back once, outside the node's step, with null if it gives up.
    /// </summary>
    public void Send(ClientRequest request, Action<Outcome?> done)
    {
        var nodes = _simulator.ResponsiveTargets.Where(static node => node.Machine is not null).ToList();
        var hasEnded = false;
        if (nodes.Count == 0)
        {
            _simulator.After(1_000, () => done(new NotReady("The connection was refused.")));
            return;
        }

        var timeout = (request as LogRequest)?.Timeout ?? _simulator.Environment.Settings.RequestTimeout;
        _simulator.After((long)timeout.TotalMicroseconds * 3 / 2, () => End(null));
        _simulator.Request(
            nodes[Random.Below(nodes.Count)], request, outcome => _simulator.After(1, () => End(outcome)));

        void End(Outcome? outcome)
        {
            if (hasEnded) return;
            hasEnded = true;
            done(outcome);
        }
    }

    /// <summary>Repeats a request until it succeeds.</summary>
    public void Insist<T>(ClientRequest request, Action<T> then)
        where T : Outcome => Send(request, outcome =>
    {
        if (outcome is T result) then(result);
        else _simulator.After(Random.Jitter(Second / 2), () => Insist(request, then));
    });

    /// <summary>Reads all items, in pages of a random size.</summary>
    public void Scan(Action<Dictionary<string, long>> then)
    {
        var (items, last) = (new Dictionary<string, long>(), new PartitionId(_simulator.Ring.PartitionCount - 1));
        ScanFrom(default);

        void ScanFrom(ScanCursor from) => Insist<ScanPage>(
            new ScanRequest(Bucket, from, last, 2 + Random.Below(All.Length)) { AbortsUncaptured = true }, page =>
            {
                foreach (var item in page.Items) items.Add(NameOf(item.Key), Observe(NameOf(item.Key), item.Found));
                if (page.Next is { } next) ScanFrom(next);
                else then(items);
            });
    }

    /// <summary>Records the result of a successful read, and returns its value.</summary>
    public long Observe(string key, Outcome read)
    {
        var value = Decode((read as Found)?.Siblings[0].Value);
        History.Observed.Add((key, value));
        return value;
    }
}
