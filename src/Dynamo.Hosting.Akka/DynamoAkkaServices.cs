using Akka.Actor;
using Dynamo.Client;
using Dynamo.Hosting;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that register an actor system's Dynamo client for dependency injection.</summary>
public static class DynamoAkkaServices
{
    /// <summary>
    /// Registers the client from <c>WithDynamoClient</c> as <see cref="IDynamoClient"/> and <see cref="DynamoClient"/>,
    /// for use by endpoints, health checks and the distributed cache.
    /// </summary>
    /// <remarks>
    /// <code>
    /// services.AddAkka("shop", (akka, _) => akka.WithDynamoClient(configuration.GetSection("Dynamo")));
    /// services.AddDynamoClientFromAkka().AddHealthChecks().AddDynamo();
    /// </code>
    /// </remarks>
    /// <param name="services">The service collection. <c>AddAkka</c> may be called before or after this method.</param>
    public static IServiceCollection AddDynamoClientFromAkka(this IServiceCollection services)
    {
        services.TryAddSingleton<IDynamoClient>(static provider => provider.GetRequiredService<DynamoClient>());
        return services.AddSingleton(static provider => (provider.GetService<ActorSystem>()
            ?? throw new InvalidOperationException("The application has no actor system. Call AddAkka(…) to add one."))
            .GetDynamoClient());
    }
}
