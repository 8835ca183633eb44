using System.Diagnostics;
using System.Globalization;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios.Large;

/// <summary>A cluster with many items: its clients, and the conditions that the steps wait for.</summary>
internal sealed class LargeCluster : IDisposable
{
    public const int Copies = 3;

    /// <summary>The node that the steps stop and empty. Clients use the others.</summary>
    public const int Subject = 2;

    private const int CheckedItems = 200;

    private static readonly TimeSpan MaxWait = TimeSpan.FromHours(2), PollEvery = TimeSpan.FromMilliseconds(250);
    private readonly BenchEnvironment _env;
    private readonly NodeFleet _fleet;
    private readonly HttpWorkload _workload;
    private readonly CancellationToken _cancel;

    public LargeCluster(BenchEnvironment env, NodeFleet fleet, bool isTable, CancellationToken cancel)
    {
        (_env, _fleet, IsTable, _cancel) = (env, fleet, isTable, cancel);
        _workload = IsTable
            ? new TableWorkload(hasStream: false) { ValueBytes = env.Large.ValueBytes }
            : new BucketWorkload { ValueBytes = env.Large.ValueBytes };
        Calls = new HttpCalls([EndpointOf(0), EndpointOf(1)], cancel);
    }

    public HttpCalls Calls { get; }

    public bool IsTable { get; }

    /// <summary>The numbers of the items, in ascending order.</summary>
    public List<int> Items { get; } = [];

    public List<int> Members { get; } = [0, 1, Subject];

    /// <summary>The number of items per second that warm nodes accept through the API.</summary>
    public double LoadingRate { get; private set; }

    /// <summary>Writes the first items through the API, and measures the last third of the warm-up.</summary>
    /// <remarks>If the total is reached before that, it measures the whole load.</remarks>
    public async Task<Sample> LoadSample(int total)
    {
        if (_workload is TableWorkload table) await table.Create(Calls);
        else await _fleet.SetBucketProperties(BucketWorkload.Bucket, BucketWorkload.Properties, _cancel);
        var clock = Stopwatch.StartNew();

        // Every partition needs a row that the fill can copy.
        await Insert(_env.Large.Partitions * 16);
        await Insert(total - Items.Count, (_env.WarmUp * 2 / 3.0) - clock.Elapsed.TotalSeconds);
        var (before, began) = Items.Count < total ? (Items.Count, clock.Elapsed) : default;
        await Insert(total - Items.Count, _env.WarmUp / 3.0);
        LoadingRate = (Items.Count - before) / (clock.Elapsed - began).TotalSeconds;
        await UntilWhole();
        return new Sample("load", ("items", Items.Count), (LargeScenario.Rate, LoadingRate));
    }

    /// <summary>Adds items directly to the stores, until there are as many as requested.</summary>
    public async Task<Sample> Fill(int total)
    {
        // A clean stop would save a bucket's Merkle trees without the added rows. A table has none, and would be
        // compared in full after a crash of all nodes, or if the stop interrupted its first comparison.
        if (IsTable) await Settle();
        await Task.WhenAll(Members.Select(node => IsTable ? _fleet.Stop(node) : _fleet.Kill(node)));
        var clock = Stopwatch.StartNew();
        using (var stores = new StoppedStores(Members.Select(_fleet.FolderOf)))
            await stores.Fill(NewItems(total - Items.Count), _env.Large.Partitions, _cancel);
        var seconds = clock.Elapsed.TotalSeconds;
        await Start(Members);
        await UntilWhole();
        return new Sample("fill", ("items", Items.Count), ("seconds", seconds));
    }

    /// <summary>Writes new items at the peak rate, up to a count or for a time.</summary>
    public Task Insert(int count, double seconds = double.MaxValue)
    {
        var (clock, (size, inFlight)) = (Stopwatch.StartNew(), _workload.Batches);
        return Calls.ForEach(inFlight, inFlight, async _ =>
        {
            while (clock.Elapsed.TotalSeconds < seconds && Interlocked.Add(ref count, -size) > -size)
            {
                var batch = NewItems(size);
                await Calls.Insist(node => _workload.PutBatch(node, batch));
            }
        });
    }

    /// <summary>Gets and overwrites random items at a fixed rate, without retries, until a task ends.</summary>
    public async Task<Sample> Serve(Task until)
    {
        var record = new EventRecord();
        await Loop.Open(_env.Large.Rate, until, (i, due) => record.Add(RequestOutcome.Of(() => Send(i), due)));
        await record.Save(_env.Logs, "requests", _cancel);
        return record.ToSample("");

        Task<string?> Send(int i) => i % 2 == 0
            ? Calls.Send(_workload.Get(Calls.AnyNode, AnyItem()), HasItem)
            : Calls.Send(_workload.Put(Calls.AnyNode, AnyItem()));
    }

    /// <summary>Starts nodes, and waits until all members reach each other.</summary>
    public Task Start(params IEnumerable<int> nodes)
    {
        foreach (var node in nodes) _fleet.Start(node);
        return _fleet.WhenConnected(Members.Count, _cancel);
    }

    /// <summary>Reads random items through a node.</summary>
    public Task CheckReads(int node) => Calls.ForEach(CheckedItems, inFlight: 8, async _ =>
    {
        var item = AnyItem();
        if (!HasItem(await Calls.Insist(_ => _workload.Get(EndpointOf(node), item))))
            throw new BenchException($"The item k{item} is missing.");
    });

    /// <summary>Returns the number of a node's rows that are not tombstones, or -1 while it is refilling.</summary>
    public async Task<long> LiveRows(int node) =>
        await _fleet.Get(node, "/admin/node", _cancel) is { } status && !status.GetProperty("refilling").GetBoolean()
            ? status.GetProperty("keys").GetInt64() - status.GetProperty("tombstones").GetInt64()
            : -1;

    /// <summary>Waits until no member is refilling, and together they have three rows for each item.</summary>
    public async Task UntilWhole()
    {
        var least = Members.Count == Copies ? Items.Count : 0;
        await Until(async () => await LiveRows(Subject) >= least, "the node lacks items");
        await Until(
            async () => await Task.WhenAll(Members.Select(LiveRows)) is var rows
                && rows.Min() >= least && rows.Sum() >= (long)Copies * Items.Count,
            "items are missing");
    }

    /// <summary>Waits for the scans that follow a start, so that they do not count towards the next step.</summary>
    public async Task Settle()
    {
        await Repair();
        await Until(
            async () =>
            {
                var before = UsageOf(Members);
                await Task.Delay(TimeSpan.FromSeconds(3), _cancel);
                return (UsageOf(Members) - before).ReadMb < 1;
            },
            "the nodes are still reading their stores");
    }

    /// <summary>Compares all replicas of ordinary buckets.</summary>
    private async Task Repair()
    {
        foreach (var node in Members) await _fleet.Post(node, "/admin/repair", _cancel);
        await Until(() => _fleet.HasCompared(_cancel), "anti-entropy has not finished");
    }

    public Task Until(Func<Task<bool>> condition, string otherwise) => _fleet.Until(
        async () =>
        {
            if (await condition()) return true;
            await Task.Delay(PollEvery, _cancel);
            return false;
        },
        otherwise, _cancel, MaxWait);

    /// <summary>Runs the dynamo command, and throws unless it succeeds.</summary>
    public async Task Tool(params string[] arguments)
    {
        await using var tool = ChildProcess.Start("tool", _env, [_env.Programs.Tool, .. arguments], isQuiet: true);
        if (await tool.Exited.WaitAsync(_cancel) != 0) throw tool.Lost();
    }

    /// <summary>Returns the resources that nodes have used since they started.</summary>
    public Usage UsageOf(params IEnumerable<int> nodes)
    {
        var processes = nodes.Select(_fleet.ProcessOf).ToList();
        return new Usage(
            processes.Sum(static p => p.ProcessorTime.TotalSeconds), Megabytes("rchar:"), Megabytes("wchar:"));

        double Megabytes(string field) => processes.SelectMany(static p => File.ReadLines($"/proc/{p.Id}/io"))
            .Where(line => line.StartsWith(field, StringComparison.Ordinal))
            .Sum(line => long.Parse(line.AsSpan(field.Length), CultureInfo.InvariantCulture) / 1e6);
    }

    public void Dispose() => Calls.Dispose();

    private Uri EndpointOf(int node) => new(IsTable ? _fleet.DynamoDbUrlOf(node) : _fleet.UrlOf(node));

    private int AnyItem() => Items[Random.Shared.Next(Items.Count)];

    // GetItem returns {} for a missing item.
    private bool HasItem(byte[] response) => response.Length >= _env.Large.ValueBytes + (IsTable ? 2 : 0);

    private int[] NewItems(int count)
    {
        lock (Items)
        {
            var next = Items.Count == 0 ? StoppedStores.FirstItem : Items[^1] + 1;
            int[] items = [.. Enumerable.Range(next, count)];
            Items.AddRange(items);
            return items;
        }
    }
}

/// <summary>The CPU time and the file I/O of processes, including reads from the page cache.</summary>
internal readonly record struct Usage(double CpuSeconds, double ReadMb, double WrittenMb)
{
    public static Usage operator -(Usage a, Usage b) =>
        new(a.CpuSeconds - b.CpuSeconds, a.ReadMb - b.ReadMb, a.WrittenMb - b.WrittenMb);

    public (string, double)[] Figures(string of) =>
        [($"{of}_cpu_s", CpuSeconds), ($"{of}_read_mb", ReadMb), ($"{of}_written_mb", WrittenMb)];
}
