using Akka;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Dynamo.Actors;
using Dynamo.Node;
using Dynamo.Telemetry;
using Microsoft.Extensions.Configuration;

namespace Dynamo.Hosting;

/// <summary>Akka.Hosting extension methods that run a Dynamo node in the application's process.</summary>
public static class DynamoAkkaNodeExtensions
{
    // The time allowed, after draining, to leave the cluster and flush a buffered store to a slow disk.
    private static readonly TimeSpan StopTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Adds a node that starts and stops with the actor system, but runs in a separate one.</summary>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="section">The node's configuration section, in the format of <c>AddDynamoNode</c>.</param>
    public static AkkaConfigurationBuilder WithDynamoNode(this AkkaConfigurationBuilder builder, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return builder.WithDynamoNode(NodeSettingsSection.Read(section));
    }

    /// <summary>Adds a node that starts and stops with the actor system, but runs in a separate one.</summary>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="config">The node's settings.</param>
    public static AkkaConfigurationBuilder WithDynamoNode(this AkkaConfigurationBuilder builder, NodeConfig config)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(config);
        // Akka's default of five seconds per phase would let the process exit before the node has flushed its data.
        var timeout = $"{(config.HttpShutdownDelay + config.HttpDrainTimeout + StopTimeout).TotalMilliseconds:0} ms";
        builder.AddHocon(
            $"akka.coordinated-shutdown.phases.{CoordinatedShutdown.PhaseBeforeActorSystemTerminate}.timeout = {timeout}", HoconAddMode.Prepend);
        return builder.WithActors(async (system, _) =>
        {
            var node = await HostedNode.StartAsync(config, nodeEvent => Log(system, nodeEvent)).ConfigureAwait(false);
            CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "dynamo-node", async () =>
            {
                await node.Drain().ConfigureAwait(false);
                await node.DisposeAsync().ConfigureAwait(false);
                return Done.Instance;
            });
        });
    }

    private static void Log(ActorSystem system, NodeEvent nodeEvent) => system.Log.Log(
        nodeEvent.Level switch
        {
            EventLevel.Error => LogLevel.ErrorLevel,
            EventLevel.Warning => LogLevel.WarningLevel,
            EventLevel.Info => LogLevel.InfoLevel,
            _ => LogLevel.DebugLevel,
        },
        nodeEvent.Sentence);
}
