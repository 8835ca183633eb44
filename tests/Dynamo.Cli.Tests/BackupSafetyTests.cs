using System.Text.Json.Nodes;
using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Storage;

namespace Dynamo.Cli.Tests;

/// <summary>A backup never destroys the only copy of data, and only its owner can read it.</summary>
[Trait("Speed", "Slow")]
public sealed class BackupSafetyTests : IDisposable
{
    private const int Keys = 10;
    private readonly TemporaryFolder _folder = new();

    private string Backups => _folder.File("backups");

    private string Kept => Path.Combine(Backups, "dynamo-backup.kept");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(1, 1, true)]
    [InlineData(3, 3, true)]
    [InlineData(1, 2, true)]
    [InlineData(1, 1, false)]
    public async Task A_wiped_cluster_is_backed_up_only_when_forced(int initialMembers, int members, bool manifestHasId)
    {
        await using (var cluster = await Start(initialMembers, "data"))
        {
            if (members > initialMembers) await cluster.Join("node2");
            await cluster.WhenSettled();
            await Write(cluster, Keys);
            await BackUp(cluster);
        }

        if (!manifestHasId) RemoveStoreId("node1");
        var good = Contents(Backups);
        await using var wiped = await Start(initialMembers, "wiped");

        var rejected = await Run(wiped);
        Assert.Equal((1, ""), (rejected.ExitCode, rejected.Text));
        Assert.Contains("No member that responded still has the store id", rejected.Error);
        Assert.Equal(good, Contents(Backups));

        var forced = await BackUp(wiped, "--force");
        var kept = Assert.Single(Directory.GetDirectories(Kept));
        Assert.Equal(good, Contents(kept));
        Assert.Equal(Path.Combine(kept, "node1"), (string?)forced[0]["previous_kept_in"]);
        Assert.All(await BackUp(wiped), static node => Assert.Null(node["previous_kept_in"]));
        Assert.Equal(good, Contents(kept));
    }

    [Fact]
    public async Task The_backup_of_a_replaced_disk_is_kept()
    {
        await using var cluster = await Start(3, "data");
        await Write(cluster, Keys);
        var first = await BackUp(cluster);
        cluster.Kill("node1");
        cluster.Restart("node1", wipe: true);
        await Refilled(cluster);

        var second = await BackUp(cluster);
        Assert.Equal([true, false, false], second.Select(static node => node["previous_kept_in"] is not null));
        var kept = BackupManifest.Verify((string)second[0]["previous_kept_in"]!);
        Assert.Equal((Keys, (string?)first[0]["store_id"]), (kept.Records, kept.StoreId));
        var id = (string?)(await NodeOf(cluster["node1"]))["store_id"];
        Assert.NotEqual(kept.StoreId, id);
        Assert.Equal(id, BackupManifest.Verify(Path.Combine(Backups, "node1")).StoreId);
    }

    [Fact]
    public async Task A_backup_without_a_recorded_id_is_kept_once()
    {
        await using var cluster = await Start(1, "data");
        await BackUp(cluster);
        RemoveStoreId("node1");
        Assert.NotNull(Assert.Single(await BackUp(cluster))["previous_kept_in"]);
        Assert.Null(Assert.Single(await BackUp(cluster))["previous_kept_in"]);
    }

    [Fact]
    public async Task A_cluster_restored_to_an_earlier_time_does_not_overwrite_a_later_backup()
    {
        var earlier = _folder.File("earlier");
        await using (var cluster = await Start(1, "data"))
        {
            await Succeed("backup", "node1", "--to", earlier, "--url", cluster["node1"].Url);
            await Write(cluster, Keys);
            await BackUp(cluster);
        }

        await Succeed("restore", "--from", earlier, "--data", _folder.File("restored/node1"), "--whole-cluster");
        await using var restored = await Start(1, "restored");
        var next = Assert.Single(await BackUp(restored));
        Assert.Equal(Keys, BackupManifest.Verify((string)next["previous_kept_in"]!).Records);
        Assert.Null(Assert.Single(await BackUp(restored))["previous_kept_in"]);
    }

    [Fact]
    public async Task A_refilling_node_is_backed_up_only_when_forced()
    {
        await using var cluster = await Start(2, "data");
        await Write(cluster, Keys);
        await BackUp(cluster);
        var good = Contents(Path.Combine(Backups, "node2"));
        cluster.Partition(["node1"], ["node2"]);
        cluster.Kill("node2");
        cluster.Restart("node2", wipe: true);

        var single = _folder.File("single");
        var runs = await Task.WhenAll(
            Run(cluster), ToolRun.Of("backup", "node2", "--to", single, "--url", cluster["node1"].Url));
        Assert.All(runs, static run => Assert.Equal(1, run.ExitCode));
        Assert.All(runs, static run => Assert.Contains("node2 is still refilling", run.Error));
        var skipped = Contents(Path.Combine(Backups, "node2"));
        Assert.Empty(good.Except(skipped));
        Assert.StartsWith("newer-backups ", Assert.Single(skipped.Except(good)));

        var forced = (await BackUp(cluster, "--force"))[1];
        Assert.Equal(good, Contents((string)forced["previous_kept_in"]!));
        Assert.True(BackupManifest.Verify(Path.Combine(Backups, "node2")).Refilling);
        await Succeed("backup", "node2", "--to", single, "--url", cluster["node1"].Url, "--force");
        Assert.True(BackupManifest.Verify(single).Refilling);
    }

    [UnixFact]
    [System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
    public async Task Data_directories_and_backups_are_private()
    {
        const UnixFileMode file = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        const UnixFileMode worldReadable = file | UnixFileMode.GroupRead | UnixFileMode.OtherRead;
        var (data, single) = (_folder.File("data/node1"), _folder.File("single"));
        await using (var cluster = await Start(1, "data"))
        {
            var url = cluster["node1"].Url;
            await Write(cluster, 1);
            await BackUp(cluster);
            await Succeed("backup", "node1", "--to", single, "--url", url);
            AssertPrivate(data, Backups, single);

            // Files as earlier versions created them.
            File.SetUnixFileMode(Path.Combine(Backups, "node1", "store.db"), worldReadable);
            File.SetUnixFileMode(Path.Combine(single, "store.db"), worldReadable);
            await BackUp(cluster);
            cluster.Kill("node1");
            File.SetUnixFileMode(Path.Combine(data, "store.db"), worldReadable);
            cluster.Restart("node1");
            AssertPrivate(data, Backups);
        }

        await Succeed("compact", "--data", data);
        await Succeed("restore", "--from", single, "--data", _folder.File("one"));
        await Succeed("restore", "--from", single, "--data", _folder.File("whole"), "--whole-cluster");
        AssertPrivate(data, _folder.File("one"), _folder.File("whole"));

        static void AssertPrivate(params string[] paths)
        {
            foreach (var path in paths)
            {
                var isDirectory = Directory.Exists(path);
                var expected = isDirectory ? file | UnixFileMode.UserExecute : file;
                Assert.Equal((path, expected), (path, File.GetUnixFileMode(path)));
                if (isDirectory) AssertPrivate(Directory.GetFileSystemEntries(path));
            }
        }
    }

    private static async Task Write(EmbeddedCluster cluster, int keys)
    {
        var all = new PutOptions { W = QuorumSize.All };
        for (var i = 0; i < keys; i++)
        {
            var put = new PutRequest(Key.Of("b", $"k{i}"), default, new Value { Body = "v"u8.ToArray() }, all);
            Assert.IsType<Stored>(await cluster["node1"].Port.Execute(put));
        }
    }

    private static async Task Refilled(EmbeddedCluster cluster)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        await cluster.WhenConnected(limit.Token);
        await Eventually(
            "no node is refilling", () => !cluster.Nodes.Any(static node => node.Port.IsRefilling), TimeSpan.FromMinutes(1));
    }

    private static async Task<JsonNode> NodeOf(EmbeddedMember node)
    {
        using var http = new HttpClient();
        return JsonNode.Parse(await http.GetStringAsync(new Uri($"{node.Url}/admin/node")))!;
    }

    private static async Task Succeed(params string[] arguments)
    {
        var run = await ToolRun.Of(arguments);
        Assert.True(run.ExitCode == 0, run.Error);
    }

    private static string[] Contents(string folder) =>
    [
        .. Directory.GetFiles(folder, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)
            .Select(file => $"{Path.GetRelativePath(folder, file)} {BackupManifest.Describe(file).Sha256}"),
    ];

    private async Task<EmbeddedCluster> Start(int nodes, string data)
    {
        var cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { Nodes = nodes, DataFolder = _folder.File(data), HttpPort = 0, Partitions = 8 });
        await Refilled(cluster);
        return cluster;
    }

    private Task<ToolRun> Run(EmbeddedCluster cluster, params string[] more) =>
        ToolRun.Of(["backup", "--all", "--to", Backups, "--url", cluster["node1"].Url, "--json", .. more]);

    private async Task<JsonNode[]> BackUp(EmbeddedCluster cluster, params string[] more)
    {
        var run = await Run(cluster, more);
        Assert.Equal((0, ""), (run.ExitCode, run.Error));
        return [.. run.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static l => JsonNode.Parse(l)!)];
    }

    // Makes the manifest look like one that version 0.1.0 wrote.
    private void RemoveStoreId(string node)
    {
        var path = Path.Combine(Backups, node, BackupManifest.FileName);
        var manifest = JsonNode.Parse(File.ReadAllText(path))!.AsObject();
        manifest.Remove("store_id");
        File.WriteAllText(path, manifest.ToJsonString());
    }
}
