using System.Text;
using Dynamo.Core;
using Dynamo.Storage;

namespace Dynamo.Embedded.Tests;

/// <summary>A backup preserves bucket types, their keys, and sets and maps including their removals.</summary>
public class BackupOfTypesTests
{
    private static readonly Key Typed = Key.Of("kv", "b", "k"), Cart = Key.OfData("kv", "b", "k");
    private static readonly Key Profile = Key.OfData("default", "people", "alice");
    private static readonly DataPath Items = DataPath.Root(DataKind.Set);
    private static readonly DataPath Visits = DataPath.Root(DataKind.Map).Field(DataKind.Counter, "visits"u8);

    [Fact]
    public async Task A_whole_cluster_is_restored_with_bucket_types_and_data_types()
    {
        using var cancel = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        using var folder = new TempFolder();
        var (data, saved) = (Path.Combine(folder.Path, "data"), Path.Combine(folder.Path, "saved"));
        var options = new EmbeddedOptions { Nodes = 3, Partitions = 16, DataFolder = data };
        ReadOnlyMemory<byte> seen;
        await using (var cluster = EmbeddedCluster.Start(options))
        {
            await cluster.WhenConnected(cancel.Token);
            await cluster.CreateBucketType("kv", new BucketProperties { W = QuorumSize.All }, cancel.Token);
            var node = cluster["node1"].Port;
            await Do(node, new PutRequest(Typed, default, new Value { Body = "plain"u8.ToArray() }, PutOptions.None));
            var items = new DataUpdate(DataKind.Set);
            for (var i = 0; i < 1200; i++) items.Add(Items, Encoding.UTF8.GetBytes($"e{i:0000}"));
            await Do(node, items.ToRequest(Cart));
            await Do(node, new DataUpdate(DataKind.Set).Remove(Items, "e0000"u8).ToRequest(Cart));
            await Do(node, new DataUpdate(DataKind.Map).Increment(Visits, 5).ToRequest(Profile));
            seen = ((Found)await node.Execute(new GetRequest(Cart, GetOptions.None))).Context;
            foreach (var member in cluster.Nodes)
            {
                Assert.Equal("", await member.Port.Backup(Path.Combine(saved, member.Name.Name), null));
                var port = member.Port;
                await Eventually(() =>
                    port.LastBackup is { IsRunning: false, Error: "" });
            }
        }

        Directory.Delete(data, recursive: true);
        foreach (var name in (string[])["node1", "node2", "node3"])
            RestoredFolder.Write(Path.Combine(saved, name), Path.Combine(data, name), wholeCluster: true);
        await using var restored = EmbeddedCluster.Start(options);
        await restored.WhenConnected(cancel.Token);
        var other = restored["node2"].Port;
        Assert.True(other.BucketTypes["kv"] is { IsActive: true, Properties.W: var w } && w == QuorumSize.All);
        Assert.Equal("plain", Text(Assert.Single((await Read(other, Typed)).Siblings).Value!.Body));
        Assert.Equal(1199, DataValue.Of((await Read(other, Cart)).Siblings)!.Elements.Length);

        // A context from before the backup still removes elements, and the counter continues from its value.
        await Do(other, new DataUpdate(DataKind.Set).Remove(Items, "e0001"u8).ToRequest(Cart, seen));
        await Do(other, new DataUpdate(DataKind.Map).Increment(Visits, 1).ToRequest(Profile));
        Assert.Equal("e0002", Text(DataValue.Of((await Read(other, Cart)).Siblings)!.Elements[0]));
        Assert.Equal(6, DataValue.Of((await Read(other, Profile)).Siblings)![DataKind.Counter, "visits"u8]!.Number);
    }

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private static async Task Do(Http.INodePort node, ClientRequest request) =>
        Assert.IsType<Stored>(await node.Execute(request));

    private static async Task<Found> Read(Http.INodePort node, Key key) =>
        Assert.IsType<Found>(await node.Execute(new GetRequest(key, new GetOptions { R = QuorumSize.All })));
}
