using System.Text;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary><c>dynamo copy</c> between clusters with different node and partition counts.</summary>
public sealed class CopyFromDynamoTests : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private EmbeddedCluster _source = null!, _target = null!;

    public async Task InitializeAsync()
    {
        _source = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 2, Partitions = 8, HttpPort = 0, ClusterName = "old" });
        _target = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 1, Partitions = 32, HttpPort = 0, ClusterName = "new" });
    }

    public async Task DisposeAsync()
    {
        await _source.DisposeAsync();
        await _target.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task Everything_is_copied_and_later_writes_on_both_sides_are_merged()
    {
        var (source, target) = (_source["node1"], _target["node1"]);
        await _source.CreateBucketType("sets", BucketProperties.Standard with { DataType = DataKind.Set });
        for (var i = 0; i < 200; i++) Assert.IsType<Stored>(await source.Put("notes", $"note{i}", $"text {i}"));
        await source.Put("notes", "two", "a");
        await source.Put("notes", "two", "b");
        Assert.True(Key.TryCreate("notes", [0, 0xFF, (byte)'+'], out var binaryKey, out _));
        await source.Put(binaryKey, "odd");
        await source.Put(Key.Of("notes", "soon"), "gone", options: new PutOptions { Ttl = TimeSpan.FromHours(1) });
        await source.Increment("visits", "home", 5);
        await source.Set("carts", "bob").Add(["milk", "bread"]);
        await source.Set("sets", "carts", "ann").Add("tea");
        await source.DistinctCount("seen", "today").Add(["x", "y", "z"]);

        var run = await Copy();
        Assert.Equal((0, ""), (run.ExitCode, run.Error));
        Assert.Contains($"From the cluster old at {_source["node2"].Url} to the cluster new at {target.Url}.\n", run.Text);
        Assert.Contains("default/notes: 203 keys, 203 copied, 0 unchanged\n", run.Text);
        Assert.Equal(2, Assert.IsType<Found>(await target.Get("notes", "two")).Siblings.Length);
        Assert.Equal("odd", TextOf(await target.Get(binaryKey)));
        Assert.InRange(Assert.IsType<Found>(await target.Get("notes", "soon")).Siblings[0].ExpiresAt, 1, long.MaxValue);
        Assert.Equal((5, 3), (await target.Counter("visits", "home").Get(), await target.DistinctCount("seen", "today").Get()));

        // Both clusters keep accepting writes.
        await source.Increment("visits", "home", 1);
        await target.Increment("visits", "home", 10);
        await source.Set("carts", "bob").Remove("milk");
        await target.Set("carts", "bob").Add("eggs");
        await target.Set("sets", "carts", "ann").Remove("tea");
        await source.Put("notes", "note7", "later", Assert.IsType<Found>(await source.Get("notes", "note7")).Context);
        await target.Delete("notes", "note8");
        await source.Delete("notes", "note9");
        run = await Copy("--deletes");
        Assert.Equal((0, ""), (run.ExitCode, run.Error));
        Assert.Contains("default/notes: 202 keys, 1 copied, 201 unchanged; 1 deleted\n", run.Text);
        Assert.Equal(16, await target.Counter("visits", "home").Get());
        Assert.Equal(["bread", "eggs"], await target.Set("carts", "bob").Get());
        Assert.Empty(await target.Set("sets", "carts", "ann").Get());
        Assert.Equal("later", TextOf(await target.Get("notes", "note7")));
        Assert.IsType<NotFound>(await target.Get("notes", "note8"));
        Assert.IsType<NotFound>(await target.Get("notes", "note9"));
    }

    [Fact]
    public async Task Properties_are_not_copied_again_while_unchanged_in_the_source()
    {
        await _target["node1"].Port.SetProperties("visits", BucketProperties.Standard with { LastWriteWins = true });
        await _source["node1"].Increment("visits", "home");
        Assert.Contains("properties: last_write_wins=false\n", (await Copy("--bucket", "visits", "--rate", "1000")).Text);
        await _target["node1"].Port.SetProperties("visits", BucketProperties.Standard with { NVal = 2 });
        Assert.DoesNotContain("properties", (await Copy()).Text);
        Assert.Equal(2, _target["node1"].Port.Properties("visits").NVal);
    }

    private Task<ToolRun> Copy(params string[] more) => ToolRun.Of(
        ["copy", "--from", _source["node2"].Url, "--url", _target["node1"].Url, "--notes", _folder.File("notes"), .. more]);

    private static string TextOf(Outcome found) => Encoding.UTF8.GetString(Assert.Single(Assert.IsType<Found>(found).Siblings).Value!.Body.Span);
}
