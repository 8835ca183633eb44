using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.DistributedData;
using Dynamo.Actors.Benchmarks.Frames;

namespace Dynamo.Actors.Benchmarks.DataTypes;

/// <summary>An Akka.DistributedData <c>ORSet</c> and <c>ORDictionary</c> on three nodes in this process.</summary>
internal sealed class ReplicatedDataTypes : IDataTypes
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);
    private static readonly ORSetKey<string> SetKey = new("set");
    private static readonly ORDictionaryKey<string, LWWRegister<string>> MapKey = new("map");
    private readonly ImmutableArray<ActorSystem> _systems;
    private readonly IActorRef _replicator;
    private readonly Cluster _self;
    private readonly ReadMajority _read = new(MaxWait);
    private readonly WriteMajority _write = new(MaxWait);

    private ReplicatedDataTypes(ImmutableArray<ActorSystem> systems) =>
        (_systems, _replicator, _self) = (systems, DistributedData.Get(systems[0]).Replicator, Cluster.Get(systems[0]));

    public double? BytesPerElement { get; private set; }

    public static async Task<ReplicatedDataTypes> Start()
    {
        // The whole set must fit in one message.
        var config = ConfigurationFactory.ParseString("""
            akka.actor.provider = cluster
            akka.cluster.downing-provider-class = "Akka.Cluster.NoDowning, Akka.Cluster"
            akka.remote.dot-netty.tcp {
              maximum-frame-size = 30000000b
              send-buffer-size = 30000000b
              receive-buffer-size = 30000000b
            }
            """).WithFallback(DistributedData.DefaultConfig()).ToString();
        var systems = ImmutableArray.CreateBuilder<ActorSystem>();
        for (var i = 0; i < 3; i++)
        {
            systems.Add(FrameSystem.Start(0, config));
            var up = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Cluster.Get(systems[i]).Join(Cluster.Get(systems[0]).SelfAddress);
            Cluster.Get(systems[i]).RegisterOnMemberUp(up.SetResult);
            await up.Task;
            _ = DistributedData.Get(systems[i]).Replicator;
        }

        var types = new ReplicatedDataTypes(systems.ToImmutable());
        while ((await types._replicator.Ask<ReplicaCount>(Dsl.GetReplicaCount, MaxWait)).N < 3) await Task.Delay(100);
        return types;
    }

    // Each node holds the whole set in memory. The element strings are allocated beforehand.
    public async Task AddAll(IReadOnlyList<string> elements)
    {
        var before = GC.GetTotalMemory(forceFullCollection: true);
        await Update(SetKey, ORSet<string>.Empty, old => elements.Aggregate(old, (set, e) => set.Add(_self, e)));
        await Read();
        var grown = (double)(GC.GetTotalMemory(forceFullCollection: true) - before);
        BytesPerElement = Math.Round(grown / _systems.Length / elements.Count, 1);
    }

    public Task Add(string element) => Update(SetKey, ORSet<string>.Empty, old => old.Add(_self, element));

    public async Task<int> Read() => (await Get(SetKey)).Get(SetKey).Count;

    public Task SetAll(IReadOnlyList<string> fields) => Update(
        MapKey, ORDictionary<string, LWWRegister<string>>.Empty, old =>
            fields.Aggregate(old, (map, f) => Assigned(map, f, "value000000")));

    public Task Set(string field, string value) =>
        Update(MapKey, ORDictionary<string, LWWRegister<string>>.Empty, old => Assigned(old, field, value));

    public async Task<int> ReadMap() => (await Get(MapKey)).Get(MapKey).Entries.Count;

    public async ValueTask DisposeAsync()
    {
        foreach (var system in _systems) await system.Terminate();
    }

    private ORDictionary<string, LWWRegister<string>> Assigned(
        ORDictionary<string, LWWRegister<string>> map, string field, string value) =>
        map.SetItem(_self, field, new LWWRegister<string>(_self.SelfUniqueAddress, value));

    private async Task<IGetResponse> Get(IKey key) =>
        await _replicator.Ask<IGetResponse>(new Get(key, _read), MaxWait) is { IsSuccessful: true } got
            ? got : throw new InvalidOperationException($"{key.Id} could not be read.");

    private async Task Update<T>(IKey<T> key, T empty, Func<T, T> change)
        where T : IReplicatedData<T>
    {
        var done = await _replicator.Ask<IUpdateResponse>(Dsl.Update(key, empty, _write, change), MaxWait);
        if (!done.IsSuccessful) throw new InvalidOperationException($"{key.Id} could not be written: {done}.");
    }
}
