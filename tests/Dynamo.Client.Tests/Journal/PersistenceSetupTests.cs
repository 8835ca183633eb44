using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Hosting;
using Dynamo.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static Dynamo.Client.Tests.Journal.EntityRef;

namespace Dynamo.Client.Tests.Journal;

/// <summary>The plugins' client, settings and bucket type.</summary>
[Collection(nameof(JournalCluster))]
public sealed class PersistenceSetupTests(JournalCluster shared)
{
    [Fact]
    public async Task WithDynamoPersistence_uses_the_registered_client_but_not_its_value_format()
    {
        await using var client = shared.Cluster.Connect(static options => options with { Format = new NoFormat() });
        var options = new DynamoPersistenceOptions { Bucket = "hosted \"1\"", MaxValueBytes = 8_192 };
        using var host = HostWith(options, client);
        await host.StartAsync();

        var recovered = new TaskCompletionSource();
        var system = host.Services.GetRequiredService<ActorSystem>();
        var entity = new EntityRef(system.ActorOf(Props.Create(() => new Entity("a", null, recovered, null))));
        await entity.Persist("event");
        await entity.Snapshot();
        await Fails(PersistenceFault.TooLarge, entity.Persist(new string('x', 8_192)));

        var keys = shared.Client.ListKeysAsync(BucketName.Sorted(JournalCluster.Type, options.Bucket));
        Assert.Equal(["a/head", $"a/snapshot-{1:D19}"], (await keys.ToListAsync()).Order());
        await host.StopAsync();
    }

    [Theory]
    [InlineData(null, "dynamo.persistence.contacts")]
    [InlineData(10, "max-value-bytes is 10")]
    public async Task WithDynamoPersistence_fails_at_startup_without_a_client_or_with_an_invalid_setting(
        int? maxValueBytes, string expected)
    {
        using var host = HostWith(new DynamoPersistenceOptions { MaxValueBytes = maxValueBytes }, client: null);

        Assert.Contains(expected, (await Assert.ThrowsAsync<ConfigurationException>(() => host.StartAsync())).Message);
    }

    [Fact]
    public async Task Without_permission_the_error_names_the_command_and_a_type_created_later_is_used()
    {
        var client = DispatchProxy.Create<IDynamoClient, Unprivileged>();
        ((Unprivileged)client).Target = shared.Client;
        await using var app = new Application(client, "dynamo.persistence.bucket-type = later");

        var message = await Fails(PersistenceFault.Misconfigured, app.Start("a"));
        Assert.EndsWith("dynamo bucket-type create later consistent=true", message);

        await shared.Cluster.CreateBucketType("later", new BucketProperties { Consistent = true, NVal = 1 });
        Assert.Equal(1, (await (await app.Start("a")).Persist("event")).SequenceNr);
    }

    [Theory]
    [InlineData("ordinary", false, "is not consistent")]
    [InlineData("expiring", true, "events would expire")]
    public async Task A_type_that_could_lose_events_is_rejected(string type, bool isConsistent, string expected)
    {
        var properties = new BucketProperties { Consistent = isConsistent, Ttl = TimeSpan.FromDays(1) };
        await shared.Cluster.CreateBucketType(type, properties);
        await using var app = new Application(shared.Client, $"dynamo.persistence.bucket-type = {type}");

        Assert.Contains(expected, await Fails(PersistenceFault.Misconfigured, app.Start("a")));
    }

    [Fact]
    public async Task A_limit_above_that_of_the_nodes_fails_the_write_and_names_both_settings()
    {
        await using var app = new Application(shared.Client, "dynamo.persistence.max-value-bytes = 2MiB");
        var entity = await app.Start("oversized");

        var message = await Fails(PersistenceFault.Misconfigured, entity.Persist(new string('x', 1 << 20)));

        Assert.Contains("dynamo.requests.max-value-bytes", message);
    }

    private static IHost HostWith(DynamoPersistenceOptions options, IDynamoClient? client)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        if (client is not null) builder.Services.AddSingleton(client);
        builder.Services.AddAkka(
            "app", akka => akka.AddHocon("akka.loglevel = OFF", HoconAddMode.Prepend).WithDynamoPersistence(options));
        return builder.Build();
    }

    private sealed class NoFormat : IValueFormat
    {
        public Value Write<T>(T item) => throw new NotSupportedException();

        public T? Read<T>(Value value) => throw new NotSupportedException();
    }

    // A client, and its administration, that may not create bucket types.
    internal class Unprivileged : DispatchProxy
    {
        public object Target { get; set; } = null!;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (targetMethod!.Name == nameof(IDynamoAdmin.EnsureBucketTypeAsync))
                return Task.FromException(new DynamoException(Key.Of("b", "k"), new BadRequest("No permission.")));
            var result = targetMethod.Invoke(Target, args);
            if (result is not IDynamoAdmin) return result;
            var admin = Create<IDynamoAdmin, Unprivileged>();
            ((Unprivileged)admin).Target = result;
            return admin;
        }
    }
}
