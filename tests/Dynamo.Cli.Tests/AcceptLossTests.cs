using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary><c>dynamo bucket-type accept-loss</c>, after a majority of voters has lost its votes.</summary>
[Trait("Speed", "Slow")]
public sealed class AcceptLossTests : IDisposable
{
    private static readonly Key Ann = Key.Of("accounts", "users", "ann");
    private static readonly GetOptions Briefly = new() { Timeout = TimeSpan.FromMilliseconds(500) };
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_key_that_lost_two_of_three_owners_is_reopened_only_on_confirmation()
    {
        await using var cluster = await Start(data: null);
        var version = await CreateTypeAndKey(cluster);
        cluster.Kill("node2");
        cluster.Kill("node3");
        cluster.Restart("node2", wipe: true);
        cluster.Restart("node3", wipe: true);
        await cluster.WhenConnected();

        Assert.Equal(2, (await Run(cluster, "bucket-type", "accept-loss", "accounts")).ExitCode);
        var ordinary = await Run(cluster, "bucket-type", "accept-loss", "default", "--confirm");
        Assert.Equal((1, "default is not a consistent bucket type."), (ordinary.ExitCode, ordinary.Error.Trim()));
        using var http = new HttpClient();
        using var body = new StringContent("""{"type":"accounts"}""", null, "application/json");
        using var wait = await http.PostAsync(new Uri(new Uri(cluster["node1"].Url), "admin/types/await-merge"), body);
        Assert.Equal(409, (int)wait.StatusCode);
        await AssertClosedUntilAccepted(cluster, version);
    }

    [Fact]
    public async Task A_restored_cluster_does_not_vote_until_the_loss_is_accepted()
    {
        var saved = Path.Combine(_folder.Path, "saved");
        long version;
        await using (var cluster = await Start(Path.Combine(_folder.Path, "data")))
        {
            version = await CreateTypeAndKey(cluster);
            await cluster.Repair();
            Assert.Equal(0, (await Run(cluster, "backup", "--all", "--to", saved)).ExitCode);
        }

        var data = Path.Combine(_folder.Path, "restored");
        foreach (var name in (string[])["node1", "node2", "node3"])
            Storage.RestoredFolder.Write(Path.Combine(saved, name), Path.Combine(data, name), wholeCluster: true);
        await using var restored = await Start(data);
        await AssertClosedUntilAccepted(restored, version);
    }

    [Theory]
    [InlineData(204, 0)]
    [InlineData(409, 1)]
    public async Task The_command_waits_for_the_merge_without_accepting_a_further_loss(int lastStatus, int exitCode)
    {
        using var server = new ScriptedServer(
            ScriptedServer.Response(503, "", "X-Dynamo-Merging-Partitions: 200"),
            ScriptedServer.Response(503, "A member is unreachable."),
            ScriptedServer.Response(503, "", "X-Dynamo-Merging-Partitions: 17"),
            ScriptedServer.Response(lastStatus, ""));

        var run = await server.Run("bucket-type", "accept-loss", "accounts", "--confirm");

        Assert.Equal(exitCode, run.ExitCode);
        Assert.Contains("Partitions left: 17", run.Error);
        Assert.Equal(
            Enumerable.Repeat("POST /admin/types/await-merge", 3).Prepend("POST /admin/types/accept-loss"),
            server.Requests.Where(static request => request != "GET /admin/cluster"));
        Assert.Equal(exitCode == 0, run.Error.Contains("dynamo wait restored", StringComparison.Ordinal));
    }

    private static async Task AssertClosedUntilAccepted(EmbeddedCluster cluster, long version)
    {
        Assert.False((await cluster["node1"].Get(Ann, Briefly)).IsSuccess);
        var accepted = await Run(cluster, "bucket-type", "accept-loss", "accounts", "--confirm");
        Assert.Equal((0, ""), (accepted.ExitCode, accepted.Error));
        var found = Assert.IsType<Found>(await cluster["node2"].Get(Ann));
        Assert.Equal("Ann"u8.ToArray(), Assert.Single(found.Siblings).Value!.Body.ToArray());
        Assert.True(await Write(cluster, WriteCondition.Exists) > version);
    }

    private static async Task<long> CreateTypeAndKey(EmbeddedCluster cluster)
    {
        var created = await Run(cluster, "bucket-type", "create", "accounts", """{"props":{"consistent":true}}""");
        Assert.Equal((0, ""), (created.ExitCode, created.Error));
        Assert.Equal(0, (await Run(cluster, "bucket-type", "activate", "accounts")).ExitCode);
        return await Write(cluster, WriteCondition.Absent);
    }

    private static async Task<long> Write(EmbeddedCluster cluster, WriteCondition condition)
    {
        var write = new ConsistentWriteRequest(Ann, new Value { Body = "Ann"u8.ToArray() }, condition, PutOptions.None);
        return Assert.IsType<Stored>(await cluster["node1"].Port.Execute(write)).Version;
    }

    private static async Task<EmbeddedCluster> Start(string? data)
    {
        var cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { Partitions = 8, HttpPort = 0, DataFolder = data });
        await cluster.WhenConnected();
        return cluster;
    }

    private static Task<ToolRun> Run(EmbeddedCluster cluster, params string[] args) =>
        ToolRun.Of([.. args, "--url", cluster["node1"].Url]);
}
