using System.Text;
using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Storage;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>A node whose redo log is damaged is salvaged, and rejoins without resurrecting deleted keys.</summary>
[Trait("Speed", "Slow")]
public sealed class SalvageTests : CopyFixture
{
    [Fact]
    public async Task The_only_node_keeps_its_rows_and_types_and_accepting_the_loss_reopens_its_consistent_keys()
    {
        var cluster = await Start("shop", onDisk: true);
        Exits(0, await Run(cluster, "bucket-type", "create", "t", "consistent=true", "n_val=1"));
        Exits(0, await Run(cluster, "put", "--type", "t", "b", "owner", "ann"));
        await Write(cluster, "b", "plain", "kept");
        cluster.Kill("node1");
        var data = Path.Combine(DataFolderOf(cluster), "node1");
        Assert.Contains("needs no salvage", Exits(0, await ToolRun.Of("salvage", "--data", data)).Text);
        CrashAndDamageLog(data);

        Assert.Contains("dynamo salvage --data", Assert.Throws<StorageOpenException>(() => Open(data)).Message);
        Assert.Contains("store.db-redo0 has lost", Exits(0, await ToolRun.Of("salvage", "--data", data)).Text);

        cluster.Restart("node1");
        await cluster.WhenConnected();
        Assert.Equal("kept", Exits(0, await Run(cluster, "get", "b", "plain")).Text);
        Assert.NotEqual(0, (await Run(cluster, "get", "--type", "t", "b", "owner")).ExitCode);
        Exits(0, await Run(cluster, "bucket-type", "accept-loss", "t", "--confirm"));
        Assert.Equal("ann", Exits(0, await Run(cluster, "get", "--type", "t", "b", "owner")).Text);
    }

    [Fact]
    public async Task A_salvaged_member_refills_and_keeps_its_unreplicated_keys_and_a_reaped_key_stays_deleted()
    {
        var cluster = await Start("shop", 3, onDisk: true, FastReaping);
        var data = Path.Combine(DataFolderOf(cluster), "node2");
        await Configure(cluster, "single", new BucketProperties { NVal = 1 });
        string[] keys = [.. Enumerable.Range(0, 12).Select(static i => $"k{i}")];
        foreach (var key in keys) await Write(cluster, "single", key, key);
        foreach (var key in keys) await Write(cluster, "b", key, key);
        await Write(cluster, "b", "deleted", "old");

        // The damaged store lacks both the delete and its removal, as if the lost writes had held them.
        cluster.Kill("node2");
        var older = File.ReadAllBytes(Path.Combine(data, SqliteEngine.FileName));
        cluster.Restart("node2");
        await cluster.WhenConnected();
        await Delete(cluster, "b", "deleted");
        await Eventually("the tombstone is reaped", async () => (await Task.WhenAll(cluster.Nodes.Select(
            static node => node.Port.Local(Key.Of("b", "deleted"))))).All(static read => read is null));
        cluster.Kill("node2");
        File.WriteAllBytes(Path.Combine(data, SqliteEngine.FileName), older);
        CrashAndDamageLog(data);

        Assert.Contains("imported once every member is up", Exits(0, await ToolRun.Of("salvage", "--data", data)).Text);
        cluster.Restart("node2");
        await cluster.WhenConnected();
        await Eventually("the staged records are imported", () => !Directory.Exists(Path.Combine(data, "restored")));
        await cluster.Repair();

        foreach (var node in cluster.Nodes) Assert.Null(await node.Port.Local(Key.Of("b", "deleted")));
        foreach (var key in keys)
        {
            Assert.Equal(StoreReadStatus.Found, (await cluster["node2"].Port.Local(Key.Of("b", key)))?.Status);
            Assert.IsType<Found>(await cluster["node1"].Get("single", key));
        }
    }

    [Fact]
    public async Task A_cluster_whose_members_are_all_salvaged_keeps_its_keys()
    {
        var cluster = await Start("shop", 2, onDisk: true);
        await Write(cluster, "b", "k", "kept");
        string[] nodes = ["node1", "node2"];
        foreach (var node in nodes) cluster.Kill(node);
        foreach (var data in nodes.Select(node => Path.Combine(DataFolderOf(cluster), node)))
        {
            CrashAndDamageLog(data);
            Exits(0, await ToolRun.Of("salvage", "--data", data));
        }

        foreach (var node in nodes) cluster.Restart(node);

        await Eventually("the key is imported", async () => await cluster["node1"].Get("b", "k") is Found);
    }

    private static SqliteEngine Open(string data) => SqliteEngine.Open(new SqliteOptions { Folder = data });

    // Leaves one acknowledged write in the redo log of a stopped node, and corrupts it.
    private static void CrashAndDamageLog(string data)
    {
        var dot = new Dot(new ReplicaId(new NodeId("writer"), 1), 1);
        var sibling = new Sibling(dot, 1, new Value { Body = Encoding.UTF8.GetBytes("lost") });
        var record = Core.Record.Empty.Put(VersionVector.Empty, sibling, new DotRange(dot.Replica, 1, 1));
        var options = new SqliteOptions { Folder = data, BeforeFlush = static _ => throw new IOException("No flush.") };
        using (var engine = SqliteEngine.Open(options))
            engine.Enqueue([new StoreChange.PutRecord(default, Key.Of("b", "lost"), new StoredRecord(record, 1, 0))], static _ => { });
        var log = Path.Combine(data, "store.db-redo0");
        var bytes = File.ReadAllBytes(log);
        bytes[bytes.AsSpan().LastIndexOf("lost"u8)] ^= 1;
        File.WriteAllBytes(log, bytes);
    }

    private static Task<ToolRun> Run(EmbeddedCluster cluster, params string[] arguments) =>
        ToolRun.Of([.. arguments, "--url", cluster["node1"].Url]);
}
