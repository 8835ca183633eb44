using System.Runtime.CompilerServices;
using Dynamo.DynamoDb;
using Dynamo.Platform;

namespace Dynamo.Simulation.Tables;

/// <summary>Object storage that is slow, fails, and completes uploads after their sender has given up.</summary>
internal sealed class SimulatedBucket(TableCluster cluster)
{
    public const string Location = "s3://backups/shop";

    public SortedDictionary<string, (byte[] Content, long At)> Objects { get; } = new(StringComparer.Ordinal);

    public double FaultRate { get; set; }

    public TimeSpan ExtraLatency { get; set; }

    public long DownUntil { get; set; }

    public long UploadedBytes { get; private set; }

    public OffsiteSettings Settings { get; init; } = new(ObjectLocation.Parse(Location)!);

    private OffsiteMutant? Mutant => cluster.Mutant as OffsiteMutant;

    /// <summary>Returns a process's access, or for null, access without delays and faults.</summary>
    public ObjectStorage Connect(TimeProvider? time) => new Connection(this, time) { Offsite = Settings };

    private async Task Request(TimeProvider? time, Action? write = null)
    {
        if (time is null) return;
        await Task.Delay(ExtraLatency + TimeSpan.FromMilliseconds(1 + cluster.Random.Below(20)), time);
        Mutant?.OnRequest(this, cluster.Now);
        if (cluster.Now < DownUntil || cluster.Random.Chance(FaultRate))
        {
            if (write is not null && cluster.Random.Chance(0.5))
                cluster.Runtime.After(node: null, cluster.Random.Jitter(Second), write);
            throw new ObjectStoreException(ObjectFault.Unavailable, $"{Location} is unreachable.");
        }

        write?.Invoke();
    }

    private void Store(string key, byte[] content)
    {
        Objects[key] = (content, cluster.Now);
        UploadedBytes += key.Length + content.Length;
    }

    private sealed class Connection(SimulatedBucket bucket, TimeProvider? time)
        : ObjectStorage(null, TimeProvider.System), IObjectStore
    {
        string IObjectStore.Location => Location;

        public override IObjectStore Open(ObjectLocation location, S3Headers? headers = null) => this;

        public Task Put(string key, ReadOnlyMemory<byte> content, CancellationToken cancel) =>
            bucket.Request(time, () => bucket.Store(key, content.ToArray()));

        public Task Delete(string key, CancellationToken cancel) => bucket.Request(time, () =>
        {
            bucket.Objects.Remove(key);
            bucket.Mutant?.OnDelete(bucket, key);
        });

        public async Task<byte[]?> Get(string key, CancellationToken cancel)
        {
            await bucket.Request(time);
            return bucket.Objects.GetValueOrDefault(key).Content;
        }

        public async IAsyncEnumerable<StoredObject> List(
            string prefix, [EnumeratorCancellation] CancellationToken cancel)
        {
            await bucket.Request(time);
            var keys = bucket.Objects.Keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal)).ToList();
            foreach (var key in keys) yield return new StoredObject(key, 0, "", default);
        }
    }
}
