using Dynamo.Actors.Benchmarks.Load;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Dynamo.Actors.Benchmarks.Peers;

/// <summary>
/// A MongoDB replica set with one document per key. Writes use <c>w: majority, j: true</c>; reads go to the primary.
/// </summary>
internal sealed class MongoDriver : IStoreDriver
{
    private const string Id = "_id", Field = "v";
    private static readonly ReplaceOptions Upsert = new() { IsUpsert = true };
    private readonly MongoClient _client;
    private readonly MongoClient[] _members;
    private readonly IMongoCollection<BsonDocument> _values;

    private MongoDriver(string[] hosts, string replicaSet, MongoClient[] members)
    {
        // The default pool of up to 100 connections has one for each request in flight.
        _client = new MongoClient(
            $"mongodb://{string.Join(',', hosts)}/?replicaSet={replicaSet}&w=majority&journal=true");
        _members = members;
        _values = _client.GetDatabase("bench").GetCollection<BsonDocument>("values");
    }

    /// <summary>Forms a replica set from new servers and waits until all of them replicate.</summary>
    public static async Task<MongoDriver> Initiate(string[] hosts, string replicaSet)
    {
        MongoClient[] members = [.. hosts.Select(static h => new MongoClient($"mongodb://{h}/?directConnection=true"))];
        foreach (var member in members) await Command(member, "ping", 1);
        var entries = hosts.Select(static (host, i) => new BsonDocument { [Id] = i, ["host"] = host });
        var config = new BsonDocument { [Id] = replicaSet, ["members"] = new BsonArray(entries) };
        await Command(members[0], "replSetInitiate", config);
        // Without this, the first election would start only after the election timeout of 10 s.
        await Retry.Run(() => Command(members[0], "replSetStepUp", 1));
        var driver = new MongoDriver(hosts, replicaSet, members);
        await Retry.Run(driver.WhenReplicated);
        return driver;
    }

    public Task Put(int worker, string key, byte[] value) =>
        _values.ReplaceOneAsync(new BsonDocument(Id, key), new BsonDocument { [Id] = key, [Field] = value }, Upsert);

    public async Task<int> Get(int worker, string key) =>
        (await _values.Find(new BsonDocument(Id, key)).FirstOrDefaultAsync())?[Field].AsByteArray.Length ?? 0;

    public async Task Checkpoint()
    {
        await WhenReplicated();
        await Task.WhenAll(_members.Select(static member => Command(member, "fsync", 1)));
    }

    public ValueTask DisposeAsync()
    {
        foreach (var client in _members.Append(_client)) client.Dispose();
        return ValueTask.CompletedTask;
    }

    private static Task Command(MongoClient member, string name, BsonValue argument) =>
        member.GetDatabase("admin").RunCommandAsync<BsonDocument>(new BsonDocument(name, argument));

    // Members apply the oplog in order, so a write that all of them have also covers every earlier write.
    private Task WhenReplicated() => _values.WithWriteConcern(new WriteConcern(_members.Length, journal: true))
        .InsertOneAsync(new BsonDocument());
}
