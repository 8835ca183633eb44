using System.Text;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary>The commands after the file of a cleanly stopped node has been damaged.</summary>
[Trait("Speed", "Slow")]
public sealed class BitRotTests : IAsyncLifetime, IDisposable
{
    private const int PageBytes = 4096, LeafPageType = 0x0A;

    private static readonly Key[] Values = [.. Enumerable.Range(0, 20).Select(static i => Key.Of("b", $"value{i}"))];
    private static readonly Key[] Items =
        [.. Enumerable.Range(0, 60).Select(static i => Key.Of("accounts", "b", $"item{i}"))];

    private readonly TemporaryFolder _folder = new();
    private EmbeddedCluster _cluster = null!;

    public async Task InitializeAsync()
    {
        await Start();
        await Succeed("bucket-type", "create", "accounts", "consistent=true");
        await Succeed("wait", "safe-to-stop");
        foreach (var key in Values) Assert.IsType<Stored>(await _cluster["node1"].Put("b", key.NameText, TextOf(key)));
        foreach (var key in Items)
        {
            var value = new Value { Body = Encoding.UTF8.GetBytes(TextOf(key)) };
            var write = new ConsistentWriteRequest(key, value, WriteCondition.None, PutOptions.None);
            Assert.IsType<Stored>(await _cluster["node1"].Port.Execute(write));
        }

        // Only replicas with some hundred keys save their trees at a clean stop.
        foreach (var batch in Enumerable.Range(0, 2_400).Chunk(100))
            await Task.WhenAll(batch.Select(i => _cluster["node1"].Put("filler", $"{i}", "x")));
        await _cluster.Repair();
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_repair_replaces_corrupt_values_and_items()
    {
        Key[] victims = [.. Values, .. Items[..20]];
        await Damage(file => FlipBits(file, victims));

        await Succeed("repair");

        await Damage(static _ => { });
        foreach (var key in victims) await AssertIntact("node1", key);
        using var http = new HttpClient();
        Assert.Contains("\ndynamo_scrub_age_seconds ", await http.GetStringAsync($"{_cluster["node1"].Url}/metrics"));
    }

    [Fact]
    public async Task Corrupt_items_and_a_lost_disk_need_no_administrator()
    {
        await Damage(static file => FlipBits(file, Items[..4]), wipe: "node3");

        await Eventually("the groups have recovered", async () =>
            (await Run("wait", "safe-to-stop", "--timeout", "2")).ExitCode == 0);

        foreach (var key in Items) await AssertIntact("node3", key);
    }

    [Fact]
    public async Task A_repair_fails_on_an_unreadable_page_unless_that_disk_is_to_be_replaced()
    {
        await Damage(ClearPageOfItems);

        var repair = await Run("repair");

        Assert.Equal(1, repair.ExitCode);
        Assert.Matches("node1: .* could not be verified.*salvage", repair.Error);
        Assert.Equal(1, (await Run("repair", "--before-replacing", "node3")).ExitCode);
        await Succeed("repair", "--before-replacing", "node1");
    }

    [Fact]
    public async Task Accepting_a_loss_names_the_store_that_cannot_be_read()
    {
        await Damage(ClearPageOfItems, wipe: "node3");

        ToolRun accepted = null!;
        await Eventually("a group is stuck in its copy", async () =>
            (accepted = await Run("bucket-type", "accept-loss", "accounts", "--confirm")).ExitCode is not (0 or 4));

        Assert.Equal(1, accepted.ExitCode);
        Assert.Matches("node1 is damaged.*salvage", accepted.Error);
    }

    // Every other value is large enough to be stored apart from its row.
    private static string TextOf(Key key) => $"<{key.NameText}>".PadRight(key.Name[^1] % 2 == 0 ? 300 : 3_000, '.');

    private static void FlipBits(byte[] file, Key[] keys)
    {
        foreach (var marker in keys.Select(static key => Encoding.UTF8.GetBytes($"<{key.NameText}>")))
        {
            Assert.NotEqual(-1, file.AsSpan().IndexOf(marker));
            while (file.AsSpan().IndexOf(marker) is >= 0 and var at) file[at] ^= 1;
        }
    }

    private static void ClearPageOfItems(byte[] file)
    {
        var page = Enumerable.Range(0, file.Length / PageBytes).Select(static index => index * PageBytes)
            .Where(at => file[at] == LeafPageType).MaxBy(at => file.AsSpan(at, PageBytes).Count("<item"u8));
        file.AsSpan(page, PageBytes).Clear();
    }

    private async Task AssertIntact(string node, Key key)
    {
        var read = await _cluster[node].Port.Local(key);
        Assert.Equal(StoreReadStatus.Found, read?.Status);
        Assert.Equal(TextOf(key), Encoding.UTF8.GetString(read!.Record!.Siblings[0].Value!.Body.Span));
    }

    private async Task Damage(Action<byte[]> change, string? wipe = null)
    {
        await _cluster.DisposeAsync();
        var path = Path.Combine(_folder.Path, "node1", "store.db");
        var file = await File.ReadAllBytesAsync(path);
        change(file);
        await File.WriteAllBytesAsync(path, file);
        if (wipe is not null) Directory.Delete(Path.Combine(_folder.Path, wipe), recursive: true);
        await Start();
    }

    private async Task Start()
    {
        _cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { Partitions = 8, HttpPort = 0, DataFolder = _folder.Path });
        await _cluster.WhenConnected();
    }

    private Task<ToolRun> Run(params string[] args) =>
        ToolRun.Of([.. args, "--url", _cluster["node2"].Url]).WaitAsync(TimeSpan.FromMinutes(2));

    private async Task Succeed(params string[] args)
    {
        var run = await Run(args);
        Assert.True(run.ExitCode == 0, run.Text + run.Error);
    }
}
