using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Client.Tests.Administration;

/// <summary><see cref="IDynamoAdmin"/> on an embedded cluster and on nodes that are connected by Akka.Remote.</summary>
public sealed class AdminTests(ThreeNodes nodes) : IClassFixture<ThreeNodes>
{
    private static readonly BucketProperties Consistent = new() { Consistent = true };

    [Fact]
    public async Task Instances_that_start_together_set_up_an_embedded_cluster_and_use_it_at_once()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Partitions = 8 });
        await Task.WhenAll(cluster.Nodes.Select(async node =>
        {
            await using var dynamo = cluster.Connect(node.Name.Name);
            await dynamo.Admin.EnsureBucketTypeAsync("accounts", Consistent);
            Assert.True((await dynamo.TryCreateAsync(BucketName.Of("accounts", "b"), node.Name.Name, 1)).IsApplied);
            await dynamo.Admin.SetBucketPropertiesAsync("prices", static properties => properties with { Watch = true });
            Assert.Equal(WatchEventKind.Started, (await dynamo.WatchAsync("prices").FirstAsync()).Kind);
        }));
    }

    [Fact]
    public async Task A_type_with_other_properties_is_rejected_and_kept()
    {
        await using var dynamo = nodes.Client(1);
        await dynamo.Admin.EnsureBucketTypeAsync("sessions", new BucketProperties { NVal = 2 });
        await dynamo.Admin.EnsureBucketTypeAsync("sessions", new BucketProperties { NVal = 2 });
        var failure = await Assert.ThrowsAsync<DynamoException>(() => dynamo.Admin.EnsureBucketTypeAsync("sessions"));
        Assert.False(failure.IsTransient);
        Assert.Contains("n_val is 2, not 3", failure.Message, StringComparison.Ordinal);
        Assert.Equal(2, (await dynamo.Admin.GetBucketPropertiesAsync(BucketName.Of("sessions", "web"))).NVal);
    }

    [Fact]
    public async Task Concurrent_changes_of_different_properties_are_all_kept_and_on_every_node()
    {
        await using var first = nodes.Client(1);
        await using var second = nodes.Client(2);
        await Task.WhenAll(
            first.Admin.SetBucketPropertiesAsync("b", static properties => properties with { Watch = true }),
            second.Admin.SetBucketPropertiesAsync("b", static properties => properties with { NVal = 2 }),
            second.Admin.SetBucketPropertiesAsync("b", static properties => properties with { BasicQuorum = true }));
        var expected = new BucketProperties { Watch = true, NVal = 2, BasicQuorum = true };
        for (var node = 1; node <= 3; node++) Assert.Equal(expected, nodes.Cluster[node].View.PropertiesOf("b"));
    }

    [Fact]
    public async Task Invalid_arguments_and_unknown_types_are_rejected()
    {
        await using var dynamo = nodes.Client(1);
        var admin = dynamo.Admin;
        await Assert.ThrowsAsync<ArgumentException>(() => admin.EnsureBucketTypeAsync(""));
        await Assert.ThrowsAsync<ArgumentException>(() => admin.EnsureBucketTypeAsync("t", new() { NVal = 99 }));
        await Assert.ThrowsAsync<ArgumentException>(() => admin.GetBucketPropertiesAsync(""));
        await Assert.ThrowsAsync<ArgumentException>(
            () => admin.SetBucketPropertiesAsync("c", static properties => properties with { NVal = 0 }));
        var unknown = await Assert.ThrowsAsync<DynamoException>(
            () => admin.GetBucketPropertiesAsync(BucketName.Of("unknown", "b")));
        Assert.IsType<BadRequest>(unknown.Outcome);
        var fixedProperty = await Assert.ThrowsAsync<DynamoException>(
            () => admin.SetBucketPropertiesAsync("c", static properties => properties with { Consistent = true }));
        Assert.IsType<BadRequest>(fixedProperty.Outcome);
    }

    [Fact]
    public void The_options_do_not_print_the_token()
    {
        var printed = new DynamoClientOptions { Contacts = ["db1"], AdminToken = "secret" }.ToString();
        Assert.Contains("MaxAttempts = 5", printed, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", printed, StringComparison.Ordinal);
    }
}
