using System.Globalization;
using System.Text;
using Dynamo.Chaos.Beds;
using Dynamo.Chaos.Faults;
using Dynamo.Core;

namespace Dynamo.Chaos;

/// <summary>The result of the set test for one bucket.</summary>
/// <param name="Bucket">The bucket's conflict resolution strategy.</param>
/// <param name="Adds">Adds that clients tried.</param>
/// <param name="Acknowledged">Those that were acknowledged.</param>
/// <param name="Lost">Acknowledged adds that are not in the set at the end.</param>
/// <param name="FailedInPartition">Adds that failed during the partition.</param>
/// <param name="Differing">The number of nodes whose final set differs from the last node's.</param>
internal sealed record SetFigures(string Bucket, int Adds, int Acknowledged, IReadOnlyList<int> Lost, int FailedInPartition, int Differing);

/// <summary>The results of the set test with siblings and with last-write-wins.</summary>
internal sealed record SetReport(ulong Seed, string Where, bool WasCut, SetFigures Siblings, SetFigures LastWriteWins) : IReport
{
    /// <remarks>Last-write-wins is the control: if it loses no adds, the clients did not conflict.</remarks>
    public bool IsClean => Siblings is { Lost.Count: 0, Differing: 0 } && LastWriteWins.Lost.Count > 0;

    public IEnumerable<string> Describe()
    {
        foreach (var half in (SetFigures[])[Siblings, LastWriteWins])
            yield return string.Create(CultureInfo.InvariantCulture,
                $"{half.Bucket}: {half.Adds} adds, {half.Acknowledged} acknowledged, {half.Lost.Count} of them lost "
                + $"({100.0 * half.Lost.Count / Math.Max(1, half.Acknowledged):0.0} %), {half.FailedInPartition} failed in the partition, {half.Differing} nodes differ");
        if (LastWriteWins.Lost.Count == 0) yield return "Last-write-wins lost nothing, so the clients did not conflict and the test is inconclusive.";
        yield return IsClean ? "clean" : "wrong";
    }
}

/// <summary>Jepsen's test of Riak over node processes: clients add numbers to one set by reading, adding and writing, R = W = 1.</summary>
/// <remarks>
/// Each node has one client. node1 and node2 are partitioned from the others during the second quarter of the adds. The
/// test runs once with siblings that readers merge, where no acknowledged add may be lost, and once with
/// last-write-wins, which loses most of them. Source: Kingsbury, "Call me maybe: Riak" (2013).
/// </remarks>
internal sealed class SetTest : IDisposable
{
    private const string Key = "set";

    // Slows the clients so that the partition lasts more than twice the failure detection time.
    private const int LongestPauseMilliseconds = 120;
    private readonly Fleet _fleet;
    private readonly string _bucket;
    private readonly int _adds;
    private readonly StreamWriter _history;
    private readonly HashSet<int> _acknowledged = [];
    private int _begun, _failedInPartition;
    private bool _isCut;

    private SetTest(Fleet fleet, string bucket, int adds, string histories)
    {
        (_fleet, _bucket, _adds) = (fleet, bucket, adds);
        _history = new StreamWriter(Path.Combine(histories, $"set-{bucket}.txt"));
    }

    /// <summary>Runs the test with both conflict resolution strategies.</summary>
    public static async Task<SetReport> Run(ChaosOptions options, Testbed bed, string run, int adds, Action<string> log, CancellationToken cancel)
    {
        if (bed.Switch is null) log("Network faults are unavailable: the set test runs without its partition.");
        using var fleet = new Fleet(options, bed, run, diskMegabytes: 256);
        await fleet.StartAll(cancel);
        using var properties = new StringContent("""{"props":{"last_write_wins":true}}""", Encoding.UTF8, "application/json");
        var (status, answer) = await fleet.Put(0, "/buckets/latest/props", properties);
        if (status is not (200 or 204)) throw new ChaosException($"The bucket could not be set up: {status} {answer}");
        await Task.Delay(TimeSpan.FromSeconds(5), cancel); // Gossip tells every node of the property.
        using var siblings = new SetTest(fleet, "united", adds, options.Histories);
        using var latest = new SetTest(fleet, "latest", adds, options.Histories);
        return new SetReport(
            options.Seed, bed.Description, bed.Switch is not null,
            await siblings.RunBucket("siblings", options.Seed, log, cancel), await latest.RunBucket("last-write-wins", options.Seed + 1, log, cancel));
    }

    public void Dispose() => _history.Dispose();

    private async Task<SetFigures> RunBucket(string name, ulong seed, Action<string> log, CancellationToken cancel)
    {
        log($"set        {_adds} adds, {name}");
        var clients = _fleet.Nodes.Select(node => Add(node, new Prng(seed + (ulong)node), cancel)).ToList();
        var cut = new CutFault([0, 1], bothWays: true);
        if (_fleet.Testbed.Switch is not null)
        {
            await WhenBegun(_adds / 4, clients, cancel);
            log($"set        {cut.Description}");
            await cut.Begin(_fleet, cancel);
            _isCut = true;
            await WhenBegun(_adds / 2, clients, cancel);
            await cut.End(_fleet, cancel);
            _isCut = false;
            log("set        healed");
        }

        await Task.WhenAll(clients);
        await _fleet.WhenConnected(cancel);
        await Fleet.Until(async () =>
        {
            foreach (var node in _fleet.Nodes)
                if (await _fleet.Get(node, "/admin/node") is not { } status
                    || status.GetProperty("hints").EnumerateObject().Any(static h => h.Value.GetInt64() > 0)) return false;
            return true;
        }, "hints are left", cancel);
        var sets = new List<SortedSet<int>>();
        foreach (var node in _fleet.Nodes)
            sets.Add((await Read(node, "?r=all")).Set ?? throw new ChaosException($"{Testbed.NameOf(node)} cannot read the set when everything has healed."));
        return new SetFigures(
            name, _adds, _acknowledged.Count, [.. _acknowledged.Where(n => !sets[^1].Contains(n)).Order()], _failedInPartition,
            sets.Count(s => !s.SetEquals(sets[^1])));
    }

    private async Task WhenBegun(int count, IReadOnlyList<Task> clients, CancellationToken cancel)
    {
        while (Volatile.Read(ref _begun) < count && !clients.All(static c => c.IsCompleted)) await Task.Delay(10, cancel);
    }

    private async Task Add(int node, Prng random, CancellationToken cancel)
    {
        while (!cancel.IsCancellationRequested && Interlocked.Increment(ref _begun) is var number && number <= _adds)
        {
            var (set, context) = await Read(node, "?r=1");
            // A client that cannot read cannot add; it goes on with the next number.
            var done = set is not null && await Write(node, set, number, context);
            lock (_acknowledged)
            {
                if (done) _acknowledged.Add(number);
                else if (_isCut) _failedInPartition++;
                _history.WriteLine($"{number} {Testbed.NameOf(node)} {(done ? "ok" : "failed")}{(_isCut ? " cut" : "")}");
            }

            await Task.Delay(1 + random.Below(LongestPauseMilliseconds), cancel);
        }
    }

    private async Task<(SortedSet<int>? Set, string Context)> Read(int node, string query)
    {
        var reply = await HttpReply.Send(
            _fleet.ClientHttp, HttpMethod.Get, Url(node) + query, null, ("Accept", "multipart/mixed, */*;q=0.5"));
        var context = reply.Header("X-Riak-Vclock") ?? "";
        // Values start with "set," so that multipart headers are not parsed as elements.
        var elements = reply.Body.Split('\n').Where(static l => l.StartsWith("set,", StringComparison.Ordinal))
            .SelectMany(static l => l.Trim().Split(',').Skip(1));
        return (int?)reply.Status switch
        {
            404 => ([], context),
            200 or 300 => ([.. elements.Select(static n => int.Parse(n, CultureInfo.InvariantCulture))], context),
            _ => (null, ""),
        };
    }

    private async Task<bool> Write(int node, SortedSet<int> set, int number, string context)
    {
        set.Add(number);
        var body = new StringContent("set," + string.Join(',', set), Encoding.ASCII, "text/plain");
        (string, string)[] headers = context.Length > 0 ? [("X-Riak-Vclock", context)] : [];
        return (await HttpReply.Send(_fleet.ClientHttp, HttpMethod.Put, Url(node) + "?w=1", body, headers)).IsSuccess;
    }

    private string Url(int node) => $"{_fleet.Testbed.Url(node)}/buckets/{_bucket}/keys/{Key}";
}
