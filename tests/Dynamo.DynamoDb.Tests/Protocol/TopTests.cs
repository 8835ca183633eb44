using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Dynamo.Core;
using Dynamo.Http;
using Dynamo.Telemetry;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The recording behind <c>dynamo top</c>, and the bounds of it and of the audit log.</summary>
public sealed class TopTests
{
    private static readonly Stored Done = new(default, []);
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);

    [Fact]
    public void A_million_distinct_keys_take_no_memory_and_do_not_hide_a_hot_one()
    {
        var top = new TopRecorder("node1", _time);
        var first = RecordWeakly(top, "first");
        var hot = new GetRequest(Key.Of("carts", "hot"), GetOptions.None);
        long allocated = 0;
        for (var i = 0; i < 1_000_000; i++)
        {
            var name = $"key-{i}";
            var request = i % 10 == 0 ? hot with { Key = Key.Of("carts", name) } : null;
            var before = GC.GetAllocatedBytesForCurrentThread();
            if (request is null) top.Count(new KeyLabel("orders", name, "key:shop"), isThrottled: true);
            else top.Record(request, Done, TimeSpan.Zero);
            if (i % 100 == 0) top.Record(hot, Done, TimeSpan.Zero);
            if (i > 100) allocated += GC.GetAllocatedBytesForCurrentThread() - before;
        }

        GC.Collect();
        Assert.False(first.IsAlive);
        Assert.InRange(allocated, 0, 100_000);
        var hottest = top.Read(1).HotKeys[0];
        Assert.Equal("hot", hottest.Key);
        Assert.InRange(hottest.Requests, 9_900, 10_000);
    }

    [Fact]
    public void A_report_covers_only_the_requested_minutes()
    {
        var top = new TopRecorder("node1", _time);
        for (var minute = 0; minute < 20; minute++)
        {
            top.Record(new GetRequest(Key.OfData("default", "sets", "k"), GetOptions.None), Done, TimeSpan.Zero);
            _time.Advance(TimeSpan.FromMinutes(1));
            top.Advance();
        }

        Assert.Equal(120, top.Read(2).Seconds);
        Assert.Equal(new TopLoad("bucket", "sets", 2, 0, 0, 0), Assert.Single(top.Read(2).Tables));
        Assert.Equal(15, Assert.Single(top.Read(100).HotKeys).Requests);
        _time.Advance(TimeSpan.FromHours(1));
        Assert.Empty(top.Read(15).HotKeys);
    }

    [Theory]
    [InlineData(
        """{"Statement":"UPDATE t SET a.b = 'it''s' /* note */ SET c = true WHERE pk IN (12, ?)"}""",
        "UPDATE t SET a.b = ? SET c = ? WHERE pk IN (?, ?)")]
    [InlineData("""{"Statement":"SELECT 'unterminated"}""", "")]
    [InlineData(
        """{"UpdateExpression":"REMOVE #a","ConditionExpression":"#ab > :v","ExpressionAttributeNames":{"#a":"x"}}""",
        "REMOVE x IF #ab > :v")]
    [InlineData("""{"ScanFilter":{"pin":{"AttributeValueList":[{"N":"1"}]}}}""", "ScanFilter(pin)")]
    [InlineData("""{"Statement":1,"FilterExpression":"#a","ExpressionAttributeNames":[],"Expected":2}""", "FILTER #a")]
    public void An_expression_has_names_but_no_values(string request, string expected) =>
        Assert.Equal(expected, ExpressionText.Of(JsonElement.Parse(request)));

    [Theory]
    [InlineData("SELECT `a` FROM `t`.`i` WHERE `pk` = ? AND mail = `bob`")]
    [InlineData("SELECT * FROM t WHERE `bob` = mail OR mail IN (`bob`, ?) OR mail BETWEEN `bob` AND `bob`")]
    [InlineData("SELECT * FROM t WHERE begins_with (mail, `bob`) AND contains (`tags`, ?) AND `x` IS MISSING")]
    [InlineData("UPDATE t SET n = n + ?, `mail` = `bob` SET l = list_append (`bob`, l) WHERE pk = bob")]
    public void A_value_that_is_written_as_a_name_is_hidden(string statement)
    {
        statement = statement.Replace('`', '"');
        var request = JsonSerializer.SerializeToElement(new { Statement = statement });
        Assert.Equal(statement.Replace("bob", "?"), ExpressionText.Of(request));
    }

    [Fact]
    public async Task Every_operation_on_items_counts_its_key_also_when_it_is_throttled()
    {
        await using var cluster = await TestCluster.StartAsync(static options => options with { Nodes = 1 });
        var table = await cluster.CreateTable();
        var node = cluster.Embedded.Nodes[0].Port;
        var top = node.Telemetry()!.Top;
        var options = new HttpOptions();
        using var secrets = new Secrets(node, options, "The test");
        var overloaded = new DynamoDbService(node, _time, options.Log, TimeSpan.FromSeconds(30))
        {
            Admission = new TableAdmission(node, _time, NodeSettings.Standard, maxCalls: 8),
        };
        for (var i = 0; i < 400; i++) _ = overloaded.Admission.Enter(table, 1).AsTask();
        var (requests, throttled) = (0, 0);
        var calls =
            from operation in ApiOperations.All
            where operation.Name.Contains("Item") || operation.Name.Contains("Execute") || operation.Name == "Query"
            from json in SampleRequests.Of(operation.Name, table)
            select (operation, json);
        foreach (var (operation, json) in calls)
        {
            await cluster.Post(operation.Name, json);
            Assert.Equal((json, ++requests), (json, (int)Assert.Single(top.Read(5).HotKeys).Requests));

            // A SELECT is planned only after its admission.
            if (operation.Name == "ExecuteStatement" && json.Contains("SELECT")) continue;
            using var body = new MemoryStream(Encoding.UTF8.GetBytes(json));
            var http = new DefaultHttpContext { Request = { Body = body } };
            http.Request.Headers["X-Amz-Target"] = operation.Target;
            await new ApiDispatcher(overloaded, options, secrets).Connect(http, Grant.Unrestricted).Serve()
                .WaitAsync(TimeSpan.FromSeconds(60));
            requests++;
            var key = Assert.Single(top.Read(5).ThrottledKeys);
            Assert.Equal((json, table, "a", ++throttled), (json, key.Name, key.Key, (int)key.Requests));
        }

        Assert.InRange(throttled, 25, 100);
        Assert.Equal(throttled, top.Read(5).Tables.Single(load => load.Name == table).Throttled);
    }

    [Fact]
    public void A_flood_of_rejections_is_counted_in_a_few_lines_and_hides_no_action()
    {
        List<NodeEvent> events = [];
        var audit = new AuditLog("node1", _time, events.Add);
        var entry = new AuditEntry("http", "anonymous", "", "", "GET /stats", "", "401");
        for (var i = 0; i < 10_000; i++) audit.Denied(entry with { Address = $"host{i % 100}", RequestId = $"{i}" });
        for (var i = 0; i < 60; i++) audit.RepeatedAction(entry with { Caller = $"token:{i % 30}" });
        _time.Advance(TimeSpan.FromMinutes(1));
        audit.Advance();

        var times = events.ToLookup(
            static logged => logged.Name, static logged => (long)logged.Fields.Single(f => f.Name == "times").Value);
        Assert.Equal((41, 10_000L), (times["access_denied"].Count(), times["access_denied"].Sum()));
        Assert.Equal(60, times["admin_action"].Sum());
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference RecordWeakly(TopRecorder top, ReadOnlySpan<char> name)
    {
        var key = name.ToString();
        top.Count(new KeyLabel("orders", key, "key:shop"), isThrottled: true);
        return new WeakReference(key);
    }
}
