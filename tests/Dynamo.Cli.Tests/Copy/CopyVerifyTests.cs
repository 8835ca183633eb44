using System.Text.Json.Nodes;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests.Copy;

/// <summary><c>dynamo copy --verify</c> between two clusters.</summary>
public sealed class CopyVerifyTests : CopyFixture
{
    private static readonly Value Plain = new() { Body = "v"u8.ToArray(), ContentType = "text/plain" };

    [Fact]
    public async Task Every_kind_of_difference_is_reported_and_nothing_is_written()
    {
        var (source, target) = (await Start("old"), await Start("new"));
        var (from, to) = (source["node1"], target["node1"]);
        await source.CreateBucketType("sets", new BucketProperties { DataType = DataKind.Set });
        string[] keys = ["same", "value", "siblings", "type", "metadata", "index", "ttl", "missing"];
        foreach (var key in keys) await from.Put(Key.Of("b", key), Plain);
        await from.Increment("b", "counter", 5);
        await from.Set("sets", "b", "set").Add(["x"]);
        Exits(1, await Copy(from.Url, target, "--verify"));
        Assert.Equal("", await Read(target, "b", "same"));
        Assert.Empty(to.Port.BucketTypes);
        Assert.False(File.Exists(PathOf("notes")));

        Exits(0, await Copy(from.Url, target));
        await Replace(to, "same", Plain);
        Exits(0, await Copy(from.Url, target, "--verify"));

        await Write(target, "b", "value", "other");
        await to.Put("b", "siblings", "second");
        await Replace(to, "type", new Value { Body = Plain.Body });
        await Replace(to, "metadata",
            new Value { Body = Plain.Body, ContentType = "text/plain", Metadata = Value.NoMetadata.Add("a", "b") });
        await Replace(to, "index", Plain.WithIndex("color_bin", "red"));
        await Replace(to, "ttl", Plain, new PutOptions { Ttl = TimeSpan.FromHours(1) });
        await Delete(target, "b", "missing");
        await Write(target, "only", "extra", "v");
        await to.Increment("b", "counter", 2);
        await to.Set("sets", "b", "set").Add(["y"]);
        await Configure(target, "empty", new BucketProperties { Ttl = TimeSpan.FromSeconds(60) });
        await Configure(source, TypedBucket.OfType("later"), BucketProperties.Standard);

        var run = Exits(1, await Copy(from.Url, target, "--verify", "--json"));
        string[] expected =
        [
            "b/counter: counters differ: 5 in the source, 7 in the target.",
            "b/index: index terms differ.",
            "b/metadata: metadata differs.",
            "b/missing: missing in the target.",
            "b/siblings: sibling counts differ: 1 in the source, 2 in the target.",
            "b/ttl: TTLs differ.",
            "b/type: content types differ.",
            "b/value: values differ.",
            "default/empty: properties differ: ttl is 0 in the source, 60 in the target.",
            "later: the bucket type is missing in the target.",
            "only/extra: only in the target.",
            "sets/b/set: set values differ.",
        ];
        Assert.Equal(expected, run.Error.TrimEnd().Split('\n').Order(StringComparer.Ordinal));
        var bucket = JsonNode.Parse(run.Text.Split('\n')[0])!;
        Assert.Equal(("b", 9, 8), ((string)bucket["bucket"]!, (int)bucket["keys"]!, (int)bucket["different"]!));
        Exits(1, await Copy(from.Url, target, "--verify", "--bucket", "cartz"));
        Exits(2, await Copy(from.Url, target, "--verify", "--deletes"));
    }

    private static async Task Replace(EmbeddedMember node, string key, Value value, PutOptions? options = null)
    {
        var context = Assert.IsType<Found>(await node.Get("b", key)).Context;
        Assert.IsType<Stored>(await node.Put(Key.Of("b", key), value, context, options));
    }
}
