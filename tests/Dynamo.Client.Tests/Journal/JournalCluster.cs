using System.Collections.Concurrent;
using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Persistence;

namespace Dynamo.Client.Tests.Journal;

/// <summary>An embedded cluster that the journal's tests share. The plugins create its bucket type.</summary>
[CollectionDefinition(nameof(JournalCluster))]
public sealed class JournalCluster : ICollectionFixture<JournalCluster>, IAsyncLifetime
{
    public const string Type = "journals";

    public JournalCluster() => Client = Cluster.Connect();

    public static string Bucket { get; } = BucketName.Sorted(Type, "akka");

    public EmbeddedCluster Cluster { get; } = EmbeddedCluster.Start(new EmbeddedOptions { Partitions = 8 });

    public DynamoClient Client { get; }

    /// <summary>Returns the keys of an entity whose sort keys have a prefix.</summary>
    public async Task<List<string>> Keys(string id, string prefix) => await Client
        .ReadRangeAsync<byte[]>(Bucket, new RangeQuery(id) { StartsWith = prefix })
        .Select(static entry => entry.Key).ToListAsync();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Client.DisposeAsync();
        await Cluster.DisposeAsync();
    }
}

/// <summary>An actor system with the plugins, whose conditional writes a test can intercept.</summary>
internal sealed class Application : IAsyncDisposable
{
    private readonly ClientProxy _proxy;

    public Application(IDynamoClient client, string hocon = "")
    {
        var defaults = ConfigurationFactory.ParseString($$"""
            akka.loglevel = OFF
            akka.stdout-loglevel = OFF
            akka.coordinated-shutdown.run-by-actor-system-terminate = off
            akka.persistence {
              ask-timeout = 3m
              journal.plugin = "{{DynamoPersistence.JournalPluginId}}"
              journal.dynamo { circuit-breaker.call-timeout = 3m, recovery-event-timeout = 3m }
              snapshot-store.plugin = "{{DynamoPersistence.SnapshotPluginId}}"
              snapshot-store.dynamo.circuit-breaker.call-timeout = 3m
              query.journal.dynamo.refresh-interval = 10ms
            }
            """).WithFallback(DynamoPersistence.DefaultConfig());
        System = ActorSystem.Create("app", ConfigurationFactory.ParseString(hocon).WithFallback(defaults));
        var proxy = DispatchProxy.Create<IDynamoClient, ClientProxy>();
        _proxy = (ClientProxy)proxy;
        _proxy.Target = client;
        DynamoPersistence.UseClient(System, proxy);
    }

    public ActorSystem System { get; }

    /// <summary>The range queries and write options that the plugins have passed to the client.</summary>
    public IEnumerable<object> Arguments => _proxy.Arguments;

    public DynamoReadJournal Queries => System.ReadJournalFor<DynamoReadJournal>(DynamoReadJournal.Identifier);

    /// <summary>Returns the failure of a write whose outcome is unknown.</summary>
    public static DynamoException Unknown() =>
        new(Key.Of("b", "k"), new TimedOut(QuorumKind.W, 2, 1, MayTakeEffect: true));

    /// <summary>Replaces the next write of a key that contains a string. The function may send the write.</summary>
    public void InterceptWrite(string keyPart, Func<Func<Task<ConditionalResult>>, Task<ConditionalResult>> write) =>
        _proxy.Interceptor = new Interceptor(keyPart, write);

    /// <summary>Starts an entity, and waits for its recovery.</summary>
    public async Task<EntityRef> Start(string id, Recovery? recovery = null, Func<Task>? onSnapshot = null)
    {
        var recovered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var actor = System.ActorOf(Props.Create(() => new Entity(id, recovery, recovered, onSnapshot)));
        await recovered.Task.WaitAsync(DefaultLimit);
        return new EntityRef(actor);
    }

    /// <summary>Returns the state that a new incarnation recovers.</summary>
    public async Task<EntityState> Recover(string id, Recovery? recovery = null) =>
        await (await Start(id, recovery)).State();

    public async Task<List<T>> Collect<T>(Source<T, Akka.NotUsed> source) =>
        [.. await source.RunWith(Sink.Seq<T>(), System.Materializer()).WaitAsync(DefaultLimit)];

    public async ValueTask DisposeAsync() => await System.Terminate();

    internal sealed record Interceptor(
        string KeyPart, Func<Func<Task<ConditionalResult>>, Task<ConditionalResult>> Write);

    internal class ClientProxy : DispatchProxy
    {
        private Interceptor? _interceptor;

        public IDynamoClient Target { get; set; } = null!;

        public ConcurrentQueue<object> Arguments { get; } = new();

        public Interceptor Interceptor
        {
            set => Volatile.Write(ref _interceptor, value);
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (args?.FirstOrDefault(static a => a is RangeQuery or WriteOptions) is { } seen) Arguments.Enqueue(seen);
            object? Call() => targetMethod!.Invoke(Target, BindingFlags.DoNotWrapExceptions, null, args, null);
            return targetMethod!.Name == nameof(IDynamoClient.TryReplaceAsync)
                && Volatile.Read(ref _interceptor) is { } next
                && ((string)args![1]!).Contains(next.KeyPart, StringComparison.Ordinal)
                && ReferenceEquals(Interlocked.CompareExchange(ref _interceptor, null, next), next)
                    ? next.Write(() => (Task<ConditionalResult>)Call()!)
                    : Call();
        }
    }
}
