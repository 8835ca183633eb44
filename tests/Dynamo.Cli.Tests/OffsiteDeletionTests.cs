using Dynamo.Cli.Tests.Copy;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Tests;

public sealed class OffsiteDeletionTests : TableCopyFixture
{
    [Theory]
    [InlineData("data/0000000001-id-", false)]
    [InlineData("data/0000000001-id-", true)]
    [InlineData(OffsiteImage.Chunks, true)]
    public async Task A_timeline_stays_while_its_replacement_is_damaged(string prefix, bool abandons)
    {
        var location = Directory.CreateDirectory(PathOf("offsite")).FullName;
        var store = new DirectoryStore(location);
        var old = await CreateTimeline(store, DateTimeOffset.UnixEpoch);
        var newer = await CreateTimeline(store, DateTimeOffset.UnixEpoch.AddDays(1), new(old.Id, 3));
        var name = await newer.List(prefix).SingleAsync();
        List<string> line = ["offsite", "delete", "--from", location, "--timeline", old.Id, "--force"];
        if (abandons) line.AddRange("--abandon-tables", "--abandon-buckets");
        else await OffsiteImage.Delete(old, static _ => true);

        File.Move(Path.Combine(location, newer.Id, name), PathOf("moved"));
        Assert.Contains(name, Exits(1, await Delete()).Error);
        Assert.Single(await old.ListCommits());

        File.Move(PathOf("moved"), Path.Combine(location, newer.Id, name));
        Exits(0, await Delete());
        Assert.Empty(await old.ListCommits());

        Task<ToolRun> Delete() => ToolRun.With(new Dictionary<string, string>(), [.. line]);
    }

    private static async Task<Timeline> CreateTimeline(
        DirectoryStore store, DateTimeOffset time, TimelineEnd? continues = null)
    {
        var timeline = new Timeline(store, await Timeline.Create(store, null, default), null, default);
        var head = await timeline.Put(Timeline.GroupOf(1, "id"), new RowPack().Content);
        string? name = null;
        for (var round = 2; round <= 3; round++)
        {
            var manifest = new OffsiteManifest(round, time, name, []) { Continues = continues };
            manifest.Changed["id"] = new(Orders, "") { Base = new(1, 0) { Head = head } };
            name = await timeline.Put(Timeline.GroupOf(round, "manifest"), TableCodec.Serialize(manifest));
        }

        await timeline.PutCommit(new(3, time, PointKind.Complete, name![^64..]));
        var chunk = await timeline.Put(OffsiteImage.PrefixOf(OffsiteImage.Chunks, time), "content"u8.ToArray());
        var files = new Dictionary<string, List<string>> { ["node1"] = [chunk] };
        await timeline.Put(OffsiteImage.PrefixOf(OffsiteImage.Indexes, time), TableCodec.Serialize(files));
        return timeline;
    }
}
