using System.Text.Json;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Telemetry.Tests;

/// <summary>Log events: their format, content and rate limiting.</summary>
public class EventTests
{
    private static readonly NodeId Node3 = new("node3");
    private readonly SteppedTime _time = new();
    private readonly List<NodeEvent> _events = [];

    [Fact]
    public void A_text_entry_has_the_message_and_its_fields_on_one_line()
    {
        var logged = new NodeEvent(
            EventLevel.Warning, "an_event", "dynamo.ring", "Two\nlines.", ("node", new NodeId("node1")), ("why", "a \"b\" c\n\u0007"), ("empty", ""), ("n", 3));
        Assert.Equal(
            """1970-01-01T00:00:00.000Z WARN  dynamo.ring: Two\nlines. event=an_event node=node1 why="a \"b\" c\n" empty="" n=3""",
            EventText.Line(LogFormat.Text, DateTime.UnixEpoch, logged));
    }

    [Fact]
    public void A_json_line_is_an_object_with_the_fields_in_it()
    {
        var logged = new NodeEvent(EventLevel.Error, "an_event", "dynamo.store", "Two\nlines.", ("node", new NodeId("node1")), ("n", 3L), ("ok", true));
        var line = EventText.Line(LogFormat.Json, DateTime.UnixEpoch, logged);
        Assert.DoesNotContain('\n', line);
        Assert.Equal(
            """{"time":"1970-01-01T00:00:00.000Z","level":"error","event":"an_event","source":"dynamo.store","message":"Two\nlines.","node":"node1","n":3,"ok":true}""",
            line);
        using var parsed = JsonDocument.Parse(line);
        Assert.Equal("Two\nlines.", parsed.RootElement.GetProperty("message").GetString());
    }

    [Fact]
    public void A_repeated_event_is_logged_once_and_then_once_a_minute_with_its_count()
    {
        var watch = new EventWatch("node1", _events.Add, _time);
        for (var i = 0; i < 1000; i++) watch.On(new Observation.HintRefused(Node3));
        Assert.Equal((EventNames.HintsRefused, 1L), NameAndTimes(Assert.Single(_events)));
        watch.Check(null);
        _time.Step(59);
        watch.Check(null);
        Assert.Single(_events);
        _time.Step(2);
        watch.Check(null);
        Assert.Equal((EventNames.HintsRefused, 999L), NameAndTimes(_events[^1]));
        _time.Step(61);
        watch.Check(null);
        Assert.Equal(2, _events.Count);
        // The burst has ended, so the next occurrence is logged immediately.
        watch.On(new Observation.HintRefused(Node3));
        Assert.Equal(3, _events.Count);
    }

    [Fact]
    public void Index_repairs_are_rate_limited_per_bucket_and_counted()
    {
        var watch = new EventWatch("node1", _events.Add, _time);
        var counters = new NodeCounters();
        foreach (var (bucket, key) in (ReadOnlySpan<(string, string)>)[("people", "ann"), ("people", "bob"), ("orders", "1")])
        {
            var repaired = new Observation.IndexMended(new PartitionId(3), Key.Of(bucket, key));
            watch.On(repaired);
            counters.Count(repaired);
        }

        Assert.Equal(["people", "orders"], _events.Select(static logged => Field(logged, "bucket")));
        Assert.All(_events, static logged => Assert.Equal((EventNames.IndexMended, 1L), NameAndTimes(logged)));
        Assert.Equal(3, counters.Snapshot()[CounterNames.IndexMended]);
    }

    [Fact]
    public async Task Requests_rejected_by_admission_control_are_logged()
    {
        var watch = new EventWatch("node1", _events.Add, _time);
        watch.On(new Observation.Shed(ShedPlace.Store));
        Assert.Empty(_events);
        foreach (var place in (ShedPlace[])[ShedPlace.Door, ShedPlace.Forwarded]) watch.On(new Observation.Shed(place));
        Assert.Equal((EventNames.RequestsRejected, 1L), NameAndTimes(Assert.Single(_events)));

        // A running node also logs requests that it rejects before reading them.
        var all = new System.Collections.Concurrent.ConcurrentQueue<NodeEvent>();
        var options = new EmbeddedOptions
        {
            Nodes = 1,
            Partitions = 8,
            HttpPort = 0,
            Log = all.Enqueue,
            Settings = NodeSettings.Standard with { MaxRequestsInFlight = 1, MinRequestsInFlight = 1 },
        };
        await using var cluster = await EmbeddedCluster.StartAsync(options);
        using var http = new HttpClient();
        for (var rejected = 0; rejected == 0 || all.All(static e => e.Name != EventNames.RequestsRejected);)
        {
            var responses = await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => http.GetAsync(new Uri($"{cluster["node1"].Url}/buckets/b/keys/k"))));
            rejected += responses.Count(static a => a.StatusCode == System.Net.HttpStatusCode.ServiceUnavailable);
        }
    }

    [Fact]
    public void Events_are_rate_limited_per_owner_and_the_number_of_owners_is_bounded()
    {
        var watch = new EventWatch("node1", _events.Add, _time);
        for (var i = 0; i < 1000; i++) watch.On(new Observation.HintRefused(new NodeId($"n{i}")));
        Assert.Equal(256, _events.Count);
    }

    [Fact]
    public void Clock_skew_is_logged_when_it_starts_and_when_it_ends()
    {
        var watch = new EventWatch("node1", _events.Add, _time);
        foreach (var (seconds, isOff, isNews) in (ReadOnlySpan<(int, bool, bool)>)[(0, false, false), (-3_600, true, true), (-3_601, true, false), (1, false, true)])
            watch.On(new Observation.ClockCompared(Node3, TimeSpan.FromSeconds(seconds), isOff) { IsNews = isNews });
        Assert.Equal(
            [
                (EventNames.ClockOff, "node3's clock is 3600 s behind node1's, which exceeds the allowed clock skew."),
                (EventNames.ClockRight, "node3's clock agrees with node1's again."),
            ],
            _events.Select(static s => (s.Name, s.Sentence)));
    }

    [Fact]
    public void Changes_in_store_health_are_logged()
    {
        var watch = new EventWatch("node1", _events.Add, _time);
        foreach (var error in (string?[])[null, "The disk is full.", "The disk is full.", null, null]) watch.Check(error);
        Assert.Equal([(EventNames.StoreFailed, "The disk is full."), (EventNames.StoreRecovered, "The store works again.")],
            _events.Select(static s => (s.Name, s.Sentence)));
    }

    [Fact]
    public async Task A_cluster_logs_lifecycle_events_but_not_requests()
    {
        var all = new List<NodeEvent>();
        var options = new EmbeddedOptions
        {
            Nodes = 3,
            Partitions = 16,
            Log = logged =>
            {
                lock (all) all.Add(logged);
            },
            Settings = NodeSettings.Standard with { PingEvery = TimeSpan.FromMilliseconds(20), SuspectAfter = 3 },
        };
        await using (var cluster = EmbeddedCluster.Start(options))
        {
            for (var i = 0; i < 20; i++) Assert.IsType<Stored>(await cluster["node1"].Put("b", $"k{i}", "milk"));
            Assert.Equal(20, cluster["node1"].Port.Reading().CountOf("stored", "put"));
            cluster.Partition(["node3"], ["node1", "node2"]);
            await AwaitEvent(EventNames.NodeUnreachable, "node1", "node3");
            cluster.Heal();
            await cluster.WhenConnected(new CancellationTokenSource(TimeSpan.FromMinutes(1)).Token);
            await cluster.Repair(new CancellationTokenSource(TimeSpan.FromMinutes(1)).Token);
            await AwaitEvent(EventNames.RepairEnded, "node2", null);
            await cluster.Join("node4");
            await cluster.WhenSettled(new CancellationTokenSource(TimeSpan.FromMinutes(1)).Token);
            await AwaitEvent(EventNames.ChangeCommitted, "node1", null);
            await AwaitEvent(EventNames.ChangeSettled, "node1", null);
            Assert.Equal(1, cluster["node1"].Port.Reading().RingVersion);
        }

        await AwaitEvent(EventNames.NodeStarted, "node4", null);
        await AwaitEvent(EventNames.NodeStopped, "node1", null);
        string[] known =
        [
            EventNames.NodeStarted, EventNames.NodeStopped, EventNames.NodeReachable, EventNames.NodeUnreachable, EventNames.RepairEnded,
            EventNames.ChangeCommitted, EventNames.ChangeSettled, EventNames.TransfersDone,
        ];
        lock (all) Assert.Empty(all.Select(static s => s.Name).Except(known));

        Task AwaitEvent(string name, string node, string? peer) => Eventually($"{node} has logged {name}", () =>
        {
            lock (all)
                return all.Exists(s => s.Name == name && Field(s, "node") == node && (peer is null || Field(s, "peer") == peer));
        }, TimeSpan.FromMinutes(1));
    }

    private static string? Field(NodeEvent logged, string name) => logged.Fields.FirstOrDefault(f => f.Name == name).Value?.ToString();

    private static (string, long) NameAndTimes(NodeEvent logged) => (logged.Name, (long)logged.Fields.Single(static f => f.Name == "times").Value);

    /// <summary>A clock that stands still until it is stepped.</summary>
    private sealed class SteppedTime : TimeProvider
    {
        private long _seconds;

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => _seconds;

        public void Step(long seconds) => _seconds += seconds;
    }
}
