using Akka.Actor;
using Akka.Coordination;
using Akka.DependencyInjection;
using Akka.Hosting;
using Dynamo.Client;
using Dynamo.Coordination;

namespace Dynamo.Hosting;

/// <summary>Akka.Hosting extension methods that add a <see cref="DynamoLease"/> to an actor system.</summary>
public static class DynamoLeaseExtensions
{
    /// <summary>Adds the lease for cluster singletons, sharding and the split-brain resolver.</summary>
    /// <remarks>
    /// <code>
    /// var lease = new DynamoLeaseOption();
    /// akka.WithDynamoClient(configuration.GetSection("Dynamo"))
    ///     .WithDynamoLease(lease)
    ///     .WithSingleton&lt;Billing&gt;("billing", props, new() { LeaseImplementation = lease });
    /// </code>
    /// Without contacts of its own, the lease uses the client from <c>WithDynamoClient</c>, or else the registered
    /// <see cref="IDynamoClient"/>. If there is none, or a setting is invalid, the actor system fails to start.
    /// </remarks>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="options">The lease's settings, or null for the defaults.</param>
    public static AkkaConfigurationBuilder WithDynamoLease(
        this AkkaConfigurationBuilder builder, DynamoLeaseOption? options = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (options is not null) builder.AddHocon(options.ToConfig(), HoconAddMode.Prepend);
        return builder.AddHocon(DynamoLease.DefaultConfig(), HoconAddMode.Append)
            .AddSetup(new LeaseClientSetup(FindClient))
            .WithActors(static (system, _) => Verify(system));
    }

    private static IDynamoClient? FindClient(ActorSystem system) =>
        system.FindDynamoClient() ?? DependencyResolver.For(system).Resolver.GetService<IDynamoClient>();

    // Otherwise the split-brain resolver would find a wrong setting only during a partition.
    private static void Verify(ActorSystem system)
    {
        var settings = LeaseSettings.Create(system.Settings.Config.GetConfig(DynamoLease.ConfigPath), "check", "check");
        new DynamoLease(settings, (ExtendedActorSystem)system).Verify();
    }
}
