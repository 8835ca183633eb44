using System.Net;
using System.Net.Sockets;
using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Hosting;
using Dynamo.Coordination;
using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Dynamo.Client.Tests.Consistent;

/// <summary>The lease as the split-brain resolver uses it, and its configuration.</summary>
public sealed class LeaseTests(ConsistentCluster shared) : IClassFixture<ConsistentCluster>
{
    [Fact]
    public async Task The_lease_of_a_terminated_system_is_acquired_at_the_first_attempt_after_its_timeout()
    {
        await using var client = shared.Cluster.Connect();
        using var leader = StartSystem("heartbeat-timeout = 2s, heartbeat-interval = 100ms");
        using var survivor = StartSystem("");
        DynamoLease.UseClient(leader, client);
        DynamoLease.UseClient(survivor, client);
        var held = LeaseOf(leader, "sbr");
        await Eventually("the leader holds the lease", held.Acquire);

        // The client outlives the system, and the resolver does not release its lease.
        await leader.Terminate();
        await Eventually("the lease is no longer held", () => !held.CheckLease());
        Assert.True((await client.ReadEntryAsync<byte[]>(ConsistentCluster.Bucket("akka-leases"), "sbr")).Exists);
        var owners = 0;
        await Eventually("a first attempt succeeds", () => LeaseOf(survivor, "sbr", $"owner{owners++}").Acquire());
    }

    [Fact]
    public async Task One_acquisition_outlasts_transient_failures()
    {
        var failures = new Queue<Outcome>([new NotReady("Starting."), new TimedOut(QuorumKind.PW, 2, 0, true)]);
        await using var client = shared.Cluster.Connect();
        var real = client.CreateLock(ConsistentCluster.Bucket("locks"), "transient");
        using var system = StartSystem("", new ScriptedLock(token => failures.TryDequeue(out var outcome)
            ? throw new DynamoException(Key.Of("locks", "k"), outcome)
            : real.TryAcquireAsync(token)));
        Assert.True(await LeaseOf(system, "transient").Acquire());
        Assert.Empty(failures);
    }

    [Fact]
    public async Task An_acquisition_that_keeps_failing_times_out_and_names_the_cause()
    {
        using var system = StartSystem("lease-operation-timeout = 300ms", new ScriptedLock(
            static _ => throw new DynamoException(Key.Of("locks", "k"), new NotReady("No contact responds."))));
        await Eventually("a timeout names the cause", async () =>
        {
            var fault = await Assert.ThrowsAsync<LeaseTimeoutException>(LeaseOf(system, "failing").Acquire);
            return fault.Message.Contains("No contact responds.", StringComparison.Ordinal);
        });
    }

    [Theory]
    [InlineData("\"{0}\"")]
    [InlineData("\"{0}, {0}\"")]
    [InlineData("[\"{0}\"]")]
    public async Task The_client_connects_to_its_contacts_before_the_first_acquisition(string contacts)
    {
        using var node = new TcpListener(IPAddress.Loopback, 0);
        node.Start();
        var value = contacts.Replace("{0}", $"{node.LocalEndpoint}", StringComparison.Ordinal);
        using var system = StartSystem($"contacts = {value}");
        LeaseOf(system, "early");
        await Eventually("the client connects", node.Pending);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task WithDynamoLease_applies_its_options_and_uses_the_applications_client(bool isInActorSystem)
    {
        var option = new DynamoLeaseOption
        {
            BucketType = ConsistentCluster.Type,
            Bucket = $"a \"quoted\\\" ${{name}} {isInActorSystem}",
            HeartbeatTimeout = TimeSpan.FromMinutes(1),
            LeaseOperationTimeout = TimeSpan.FromMinutes(2),
        };
        await using var client = shared.Cluster.Connect();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        if (isInActorSystem) builder.Services.UseEmbeddedDynamo(shared.Cluster, "node1");
        else builder.Services.AddSingleton<IDynamoClient>(client);
        builder.Services.AddAkka("shop", akka =>
        {
            const string hocon = "akka.loglevel = OFF\ndynamo.lease { bucket = other, heartbeat-interval = 7s }";
            akka.AddHocon(hocon, HoconAddMode.Prepend).WithDynamoLease(option);
            if (isInActorSystem) akka.WithDynamoClient(new DynamoClientOptions { Contacts = ["127.0.0.1:1"] });
        });
        using var host = builder.Build();
        await host.StartAsync();

        var system = host.Services.GetRequiredService<ActorSystem>();
        var lease = LeaseProvider.Get(system).GetLease("k", option.ConfigPath, "ann");
        Assert.IsType(option.Class, lease);
        var timeouts = lease.Settings.TimeoutSettings;
        Assert.Equal((60, 7), (timeouts.HeartbeatTimeout.TotalSeconds, timeouts.HeartbeatInterval.TotalSeconds));
        Assert.True(await lease.Acquire());
        Assert.True((await client.ReadEntryAsync<byte[]>(ConsistentCluster.Bucket(option.Bucket), "k")).Exists);
        await host.StopAsync();
    }

    [Fact]
    public async Task WithDynamoLease_fails_at_startup_without_a_cluster()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka(
            "shop", static akka => akka.AddHocon("akka.loglevel = OFF", HoconAddMode.Prepend).WithDynamoLease());
        using var host = builder.Build();
        var fault = await Assert.ThrowsAsync<ConfigurationException>(() => host.StartAsync());
        Assert.Contains("dynamo.lease.contacts", fault.Message, StringComparison.Ordinal);
    }

    private static Lease LeaseOf(ActorSystem system, string name, string owner = "ann") =>
        LeaseProvider.Get(system).GetLease(name, DynamoLease.ConfigPath, owner);

    private static ActorSystem StartSystem(string settings, DistributedLock? fake = null)
    {
        var config = ConfigurationFactory.ParseString($$"""
            akka.loglevel = OFF
            dynamo.lease { bucket-type = {{ConsistentCluster.Type}}, lease-operation-timeout = 2m }
            dynamo.lease { {{settings}} }
            """);
        var system = ActorSystem.Create("leases", config.WithFallback(DynamoLease.DefaultConfig()));
        if (fake is null) return system;

        var client = DispatchProxy.Create<IDynamoClient, ClientMock>();
        ((ClientMock)client).Lock = fake;
        DynamoLease.UseClient(system, client);
        return system;
    }

    public class ClientMock : DispatchProxy
    {
        public DistributedLock? Lock { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => Lock;
    }

    private sealed class ScriptedLock(Func<CancellationToken, Task<LockHandle?>> attempt) : DistributedLock
    {
        public override Task<LockHandle?> TryAcquireAsync(CancellationToken cancellationToken = default) =>
            attempt(cancellationToken);
    }
}
