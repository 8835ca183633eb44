using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Dynamo.Core;
using Dynamo.Storage;

namespace Dynamo.Actors;

/// <summary>Starts a node's actors, and reports a failure that the user's <c>akka</c> section causes.</summary>
/// <remarks>Akka has no schema: each part reads its settings when it is first used, often inside an actor.</remarks>
internal static class AkkaStartup
{
    private const string SeedNodes = "akka.cluster.seed-nodes";

    /// <summary>Calls <see cref="DynamoSystem.StartAsync"/>.</summary>
    /// <exception cref="ConfigException">The actors cannot start with the settings in <c>user</c>.</exception>
    public static Task<DynamoSystem> Start(
        ActorSystem system, Config user, DynamoActorOptions options, IStorageEngine store, IStorageEngine? backup) =>
        user.HasPath("akka")
            ? Supervise(system, user, () => DynamoSystem.StartAsync(system, options, store, backup))
            : DynamoSystem.StartAsync(system, options, store, backup);

    /// <summary>Starts and discards a node with the same <c>akka</c> section, if there is one.</summary>
    /// <remarks>It has no peers, stores nothing, and listens on a free port of the loopback address.</remarks>
    /// <exception cref="ConfigException">A node would not start.</exception>
    public static async Task Check(NodeConfig config)
    {
        var (user, self) = (config.Hocon, config.Node.Self);
        if (!user.HasPath("akka")) return;
        var system = (config.Akka with { Host = "127.0.0.1", BindHost = "", Port = 0 })
            .CreateSystem(ConfigurationFactory.ParseString($"{SeedNodes} = []").WithFallback(user));
        using var store = new MemoryEngine();
        try
        {
            await Supervise(system, user, async () =>
            {
                foreach (var seed in user.GetStringList(SeedNodes, [])) _ = Address.Parse(seed);
                _ = Founding.TryCreate("check", PartitionId.MinCount, 1, [new RingMember(self)], out var alone, out _);
                var options = new DynamoActorOptions
                {
                    Self = self,
                    Founding = alone,
                    Endpoints = config.Node.Endpoints.Clear().Add(self, config.Node.Endpoints[self]),
                };
                return await DynamoSystem.StartAsync(system, options, store).ConfigureAwait(false);
            }).ConfigureAwait(false);
        }
        finally
        {
            // A coordinated shutdown could be configured to end the process.
            ((ExtendedActorSystem)system).Abort();
        }
    }

    private static async Task<DynamoSystem> Supervise(ActorSystem system, Config user, Func<Task<DynamoSystem>> start)
    {
        // Of the errors in a cascade, the first has the cause.
        var first = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            system.EventStream.Subscribe(system.ActorOf(Props.Create(() => new FirstError(first))), typeof(Error));
            var starting = Task.Run(async () =>
            {
                var node = await start().ConfigureAwait(false);
                await node.WhenActorsExist().ConfigureAwait(false);
                return node;
            });
            return await Task.WhenAny(starting, system.WhenTerminated).ConfigureAwait(false) == starting
                ? await starting.ConfigureAwait(false)
                : throw new NodeFailedException("The actor system has terminated.");
        }
        catch (Exception fault) when (fault is not DynamoStartException)
        {
            var isIndirect = fault is NodeFailedException && first.Task.IsCompleted;
            throw AkkaSettings.Invalid(isIndirect ? await first.Task.ConfigureAwait(false) : fault, user);
        }
        catch (DynamoStartException) when (NodeFailure.Of(system).IsCompleted && first.Task.IsCompleted)
        {
            var cause = await first.Task.ConfigureAwait(false);
            if (cause.GetBaseException() is StoreFailedException or OutOfMemoryException) throw;
            throw AkkaSettings.Invalid(cause, user);
        }
    }

    private sealed class FirstError(TaskCompletionSource<Exception> first) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is Error { Cause: { } cause } && first.TrySetResult(cause)) Context.Stop(Self);
        }
    }
}
