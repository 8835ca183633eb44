using Akka.Actor;
using Dynamo.Client;

namespace Dynamo.Actors.Benchmarks.DataTypes;

/// <summary>A set and a map in a Dynamo cluster, accessed through the client library.</summary>
internal sealed class DynamoDataTypes : IDataTypes
{
    private readonly ActorSystem _system;
    private readonly DynamoClient _client;
    private readonly StoredSet _set;
    private readonly StoredMap _map;

    private DynamoDataTypes(ActorSystem system, string[] contacts)
    {
        _system = system;
        _client = DynamoClient.Start(system, new DynamoClientOptions { Contacts = contacts });
        _set = _client.Set("bench", "set");
        _map = _client.Map("bench", "map");
    }

    public double? BytesPerElement => null;

    public static DynamoDataTypes Start(string[] contacts) => new(ActorSystem.Create("load"), contacts);

    public Task AddAll(IReadOnlyList<string> elements) => _set.Add(elements);

    public Task Add(string element) => _set.Add(element);

    public async Task<int> Read() => (await _set.Get()).Count;

    public Task SetAll(IReadOnlyList<string> fields) => _map.Update(map =>
    {
        foreach (var field in fields) map.Register(field).Assign("value000000");
    });

    public Task Set(string field, string value) => _map.Update(map => map.Register(field).Assign(value));

    public async Task<int> ReadMap() => (await _map.Get()).Fields.Length;

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _system.Terminate();
    }
}
