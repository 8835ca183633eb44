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

    /// <summary>Returns whether a read of a key gets a 404 or a gateway's page instead of the object.</summary>
    public Func<string, bool> Misreads { get; set; } = static _ => false;

    /// <summary>Returns the error for a verb ("read" or "write") and a key, or null.</summary>
    public Func<string, string, ObjectFault?> Rejects { get; set; } = static (_, _) => null;

    /// <summary>The keys of the objects that have moved to an archive class.</summary>
    public HashSet<string> Archived { get; } = [];

    /// <summary>The number of objects from which writes fail.</summary>
    public int Capacity { get; set; } = int.MaxValue;

    public bool SortsListings { get; set; } = true;

    public long Requests { get; private set; }

    public TimeSpan ExtraLatency { get; set; }

    public long DownUntil { get; set; }

    public long UploadedBytes { get; private set; }

    public OffsiteSettings Settings { get; init; } = new(ObjectLocation.Parse(Location)!);

    private TableCluster Cluster => cluster;

    private OffsiteMutant? Mutant => cluster.Mutant as OffsiteMutant;

    /// <summary>Returns a process's access, or for null, access without delays and random faults.</summary>
    public ObjectStorage Connect(TimeProvider? time) => new Connection(this, time) { Offsite = Settings };

    private async Task Request(TimeProvider? time, Action? write, CancellationToken cancel)
    {
        if (time is null)
        {
            write?.Invoke();
            return;
        }

        Requests++;
        await RetryLoop.Pause(time, ExtraLatency + TimeSpan.FromMilliseconds(1 + cluster.Random.Below(20)), cancel);
        Mutant?.OnRequest(this, cluster.Now);
        if (cluster.Now < DownUntil || cluster.Random.Chance(FaultRate))
        {
            if (write is not null && cluster.Random.Chance(0.5))
                cluster.Runtime.After(node: null, cluster.Random.Jitter(Second), write);
            throw new ObjectStoreException(ObjectFault.Unavailable, $"{Location} is unreachable.");
        }

        write?.Invoke();
    }

    private void Admit(string verb, string key)
    {
        var fault = verb == "read" && Archived.Contains(key) ? ObjectFault.Archived
            : verb == "write" && Objects.Count >= Capacity ? ObjectFault.Unavailable
            : Rejects(verb, key);
        if (fault is not null) throw new ObjectStoreException(fault.Value, $"Cannot {verb} {Location}/{key}: {fault}.");
    }

    private void Store(string key, byte[] content)
    {
        Archived.Remove(key);
        Objects[key] = (content, cluster.Now);
        UploadedBytes += key.Length + content.Length;
    }

    private sealed class Connection(SimulatedBucket bucket, TimeProvider? time)
        : ObjectStorage(null, TimeProvider.System), IObjectStore
    {
        string IObjectStore.Location => Location;

        public TimeProvider Time { get; } =
            time ?? new VirtualTimeProvider(bucket.Cluster.Simulator, bucket.Cluster.Runtime, node: null);

        public override IObjectStore Open(ObjectLocation location, S3Headers? headers = null) => this;

        public async Task Put(string key, ReadOnlyMemory<byte> content, CancellationToken cancel)
        {
            bucket.Admit("write", key);
            await bucket.Request(time, () => bucket.Store(key, content.ToArray()), cancel);
        }

        public Task Delete(string key, CancellationToken cancel) => bucket.Request(
            time,
            () =>
            {
                bucket.Objects.Remove(key);
                bucket.Mutant?.OnDelete(bucket, key);
            },
            cancel);

        public async Task<byte[]?> Get(string key, CancellationToken cancel)
        {
            await bucket.Request(time, null, cancel);
            bucket.Admit("read", key);
            if (time is null || !bucket.Misreads(key)) return bucket.Objects.GetValueOrDefault(key).Content;
            return bucket.Cluster.Random.Chance(0.5) ? null : "<html>Please wait</html>"u8.ToArray();
        }

        public IAsyncEnumerable<string> ListDirectories(CancellationToken cancel) =>
            List("", cancel).Select(static found => found.Key.Split('/')[0]).Distinct();

        public async IAsyncEnumerable<StoredObject> List(
            string prefix, [EnumeratorCancellation] CancellationToken cancel)
        {
            await bucket.Request(time, null, cancel);
            var listed = bucket.Objects.Where(stored => stored.Key.StartsWith(prefix, StringComparison.Ordinal))
                .OrderBy(stored => bucket.SortsListings ? 0 : StableHash.Of(stored.Key)).ToList();
            foreach (var (key, found) in listed)
            {
                var modified = DateTimeOffset.UnixEpoch + TimeSpan.FromMicroseconds(Epoch + found.At);
                yield return new StoredObject(key, found.Content.Length, "", modified);
            }
        }
    }
}
