using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary>A cluster in which one node's SQLite file is damaged, as clients and operators see it.</summary>
public sealed class DamagedStoreTests : IAsyncLifetime, IDisposable
{
    private const int PageBytes = 4096;

    // The first byte of a leaf page of a table without row ids, in SQLite's file format.
    private const byte LeafPageType = 0x0A;

    private static readonly string[] Names = [.. Enumerable.Range(0, 120).Select(static i => $"key-{i:d4}")];
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("dynamo-damage-");
    private readonly HttpClient _http = new();
    private EmbeddedCluster _cluster = null!;

    public async Task InitializeAsync()
    {
        _cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { Nodes = 3, Partitions = 16, HttpPort = 0, DataFolder = _data.FullName });
        await _cluster.WhenConnected();
        var all = new PutOptions { W = QuorumSize.Of(3), DW = QuorumSize.Of(3) };
        var puts = await Task.WhenAll(
            Names.Select(name => _cluster["node1"].Put("b", name, new string('v', 300), options: all)));
        Assert.All(puts, static outcome => Assert.IsType<Stored>(outcome));
        await _cluster.Repair();
    }

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _data.Delete(recursive: true);
    }

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task An_unreadable_page_on_one_replica_breaks_neither_listings_nor_status()
    {
        // Status counts the partitions by reading the first row of each, so it must hit a page that holds such a row.
        var ring = _cluster["node2"].Port.Ring;
        var firstRows = Names.GroupBy(name => ring.PartitionOf(Key.Of("b", name)).Index)
            .Where(static partition => partition.Key >= 8).Select(static partition => partition.First());
        await Damage(file =>
        {
            // Interior pages of the B-tree hold rows too, and which ones depends on the order of the concurrent puts.
            // Clearing an interior page would make most of the table unreadable, so choose a row that is in a leaf.
            var pages = firstRows.Select(name => PagesContaining(file, name))
                .First(pages => pages.Count > 0 && pages.TrueForAll(page => file[page] == LeafPageType));
            foreach (var page in pages) file.AsSpan(page, PageBytes).Clear();
        });

        foreach (var node in (string[])["node1", "node2"])
        {
            Assert.Equal(Names, await List(node, "/buckets/b/keys?keys=true", "keys"));
            Assert.Equal(Names, await List(node, "/buckets/b/index/$bucket/_", "keys"));
            Assert.Equal(["b"], await List(node, "/buckets?buckets=true", "buckets"));
        }

        foreach (var path in (string[])["/admin/cluster", "/admin/link", "/stats", "/metrics"])
            await Get("node2", path);
        Assert.Contains("is damaged", await Get("node2", "/admin/node"));
        var repair = await ToolRun.Of(["repair", "node1", "--url", _cluster["node1"].Url])
            .WaitAsync(TimeSpan.FromMinutes(2));
        Assert.Equal(1, repair.ExitCode);
        Assert.Contains("comparisons failed", repair.Error);
    }

    [Fact]
    public async Task A_flipped_bit_in_a_key_name_leaves_no_phantom_and_the_replica_is_restored()
    {
        var victims = Names.Where(static (_, i) => i % 20 == 0).ToList();
        await Damage(file =>
        {
            foreach (var name in victims)
                while (file.AsSpan().IndexOf(Encoding.UTF8.GetBytes(name)) is >= 0 and var at) file[at] ^= 0x10;
        });

        Assert.Equal(Names, await List("node1", "/buckets/b/keys?keys=true", "keys"));
        await _cluster.Repair();
        foreach (var name in victims)
            Assert.Equal(StoreReadStatus.Found, (await _cluster["node2"].Port.Local(Key.Of("b", name)))?.Status);
        Assert.Equal(Names.Length, _cluster["node2"].Port.Reading().Held.Records);
    }

    // Returns the offsets of the pages. There may be several, because a page split can leave a stale copy of a row.
    private static List<int> PagesContaining(byte[] file, string name) =>
        [.. Enumerable.Range(0, file.Length / PageBytes).Select(static page => page * PageBytes)
            .Where(page => file.AsSpan(page, PageBytes).IndexOf(Encoding.UTF8.GetBytes(name)) >= 0)];

    private async Task Damage(Action<byte[]> change)
    {
        _cluster.Kill("node2");
        var path = Path.Combine(_data.FullName, "node2", "store.db");
        Assert.False(File.Exists(path + "-wal"), "The write-ahead log would hide damage to the database file.");
        var bytes = await File.ReadAllBytesAsync(path);
        change(bytes);
        await File.WriteAllBytesAsync(path, bytes);
        _cluster.Restart("node2");
        await _cluster.WhenConnected();
    }

    private async Task<string> Get(string node, string path)
    {
        using var response = await _http.GetAsync(new Uri(_cluster[node].Url + path));
        var body = await response.Content.ReadAsStringAsync();
        Assert.True(response.StatusCode == HttpStatusCode.OK, $"{path} at {node}: {response.StatusCode} {body}");
        return body;
    }

    private async Task<string[]> List(string node, string path, string field) =>
        [.. JsonNode.Parse(await Get(node, path))![field]!.AsArray().Select(static name => (string)name!)
            .Order(StringComparer.Ordinal)];
}
