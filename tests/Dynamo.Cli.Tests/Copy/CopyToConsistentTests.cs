using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests.Copy;

/// <summary><c>dynamo copy</c> into consistent buckets.</summary>
public sealed class CopyToConsistentTests : CopyFixture
{
    [Fact]
    public async Task A_consistent_type_is_copied_and_later_runs_replace_only_what_the_copy_wrote()
    {
        var (source, target) = (await Start("old"), await Start("new"));
        await Create(source, "consistent=true");
        string[] keys = ["changed", "deleted", "conflict", "kept"];
        foreach (var key in keys) Exits(0, await Run(source, "put", key, "1", "--index", "größe_int=1"));
        Exits(0, await Run(source, "put", "expiring", "1", "--ttl", "1h"));

        Exits(0, await Copy(source["node1"].Url, target));
        Assert.True(target["node1"].Port.BucketTypes["t"].Properties.Consistent);
        Exits(0, await Copy(source["node1"].Url, target, "--verify"));

        foreach (var key in (string[])["changed", "conflict"]) Exits(0, await Run(source, "put", key, "2"));
        foreach (var key in (string[])["deleted", "kept"]) Exits(0, await Run(source, "delete", key));
        foreach (var key in (string[])["conflict", "kept"]) Exits(0, await Run(target, "put", key, "mine"));
        var run = Exits(1, await Copy(source["node1"].Url, target, "--deletes"));

        Assert.Contains("t/b/conflict: not copied. The target has a different value", run.Text + run.Error);
        var values = await Task.WhenAll(keys.Select(async key => (await Run(target, "get", key)).Text));
        Assert.Equal(["2", "", "mine", "mine"], values);
    }

    [Fact]
    public async Task Siblings_and_data_types_of_an_ordinary_source_are_reported()
    {
        var (source, target) = (await Start("old"), await Start("new"));
        await source.CreateBucketType("t", BucketProperties.Standard);
        await Create(target, "consistent=true");
        foreach (var key in (string[])["one", "two", "two"]) Exits(0, await Run(source, "put", key, "v"));
        Exits(0, await Run(source, "counter", "count", "--add", "1"));

        var run = Exits(1, await Copy(source["node1"].Url, target));

        Assert.Contains("t/b/two: not copied. It has 2 siblings", run.Text + run.Error);
        Assert.Contains("t/b/count: not copied. It is a counter", run.Text + run.Error);
        Assert.Equal("v", (await Run(target, "get", "one")).Text);
    }

    [Fact]
    public async Task A_consistent_type_is_not_copied_into_an_ordinary_one()
    {
        var (source, target) = (await Start("old"), await Start("new"));
        await Create(source, "consistent=true");
        await target.CreateBucketType("t", BucketProperties.Standard);
        Exits(0, await Run(source, "put", "k", "v"));

        var run = Exits(1, await Copy(source["node1"].Url, target));

        Assert.Contains("consistent in the source but not in the target", run.Error);
        Assert.Equal("", (await Run(target, "get", "k")).Text);
    }

    private static async Task Create(EmbeddedCluster cluster, string property) =>
        Exits(0, await ToolRun.Of("bucket-type", "create", "t", property, "n_val=1", "--url", cluster["node1"].Url));

    private static Task<ToolRun> Run(EmbeddedCluster cluster, string verb, params string[] rest) =>
        ToolRun.Of([verb, "--type", "t", "b", .. rest, "--url", cluster["node1"].Url]);
}
