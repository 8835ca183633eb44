using System.Net;
using Dynamo.Cli.Up;
using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Http;

namespace Dynamo.Cli.Bench;

/// <summary>The outcome of one benchmark operation.</summary>
internal enum BenchOutcome
{
    /// <summary>A value was read, or a write was acknowledged.</summary>
    Ok,

    /// <summary>The key was not found.</summary>
    NotFound,

    /// <summary>The node shed the request because of overload; over HTTP, 503 with Retry-After.</summary>
    Refused,

    /// <summary>Too few replicas responded, or the node's own timeout expired; over HTTP, any other 503.</summary>
    Unavailable,

    /// <summary>No response arrived in time.</summary>
    TimedOut,

    /// <summary>The connection failed, or the response was unexpected.</summary>
    Failed,
}

/// <summary>The cluster under test.</summary>
internal interface IBenchTarget
{
    /// <summary>Creates a connection. Its number determines the node that it connects to.</summary>
    IBenchConnection Connect(int number);
}

/// <summary>One client's connection, which runs one operation at a time.</summary>
internal interface IBenchConnection : IDisposable
{
    /// <summary>Reads a key.</summary>
    ValueTask<BenchOutcome> Get(long key);

    /// <summary>Writes a key, with the context of the last get if <paramref name="withContext"/>.</summary>
    ValueTask<BenchOutcome> Put(long key, bool withContext);

    /// <summary>Times out the in-flight operation if it started before a given time. Thread-safe.</summary>
    /// <param name="before">A <see cref="System.Diagnostics.Stopwatch"/> time.</param>
    void TimeOutIfStartedBefore(long before);
}

/// <summary>Nodes reached over HTTP or Protocol Buffers. Connections are assigned round-robin.</summary>
/// <param name="nodes">Their addresses, resolved.</param>
/// <param name="bucket">The bucket, which needs no escaping.</param>
/// <param name="valueBytes">The size of values written.</param>
/// <param name="token">The bearer token; null for none.</param>
internal sealed class HttpTarget(
    IReadOnlyList<(EndPoint To, string Host)> nodes, string bucket, int valueBytes, string? token) : IBenchTarget
{
    private readonly string _authorizationHeader = token is null ? "" : $"Authorization: Bearer {token}\r\n";

    /// <summary>Generates a pseudo-random value, which cannot be compressed.</summary>
    public static byte[] MakeValue(int bytes)
    {
        var value = new byte[bytes];
        new Random(bytes).NextBytes(value);
        return value;
    }

    /// <summary>The bucket that all keys are in.</summary>
    public string Bucket => bucket;

    /// <summary>Whether to use Protocol Buffers, on the ports that <c>dynamo up</c> assigns.</summary>
    public bool UsesProtocolBuffers { get; init; }

    /// <summary>The value that puts write.</summary>
    public byte[] Value { get; } = MakeValue(valueBytes);

    public IBenchConnection Connect(int number)
    {
        var (to, host) = nodes[number % nodes.Count];
        if (UsesProtocolBuffers && to is IPEndPoint http)
            return new RiakConnection(this, new IPEndPoint(http.Address, http.Port - UpOptions.RiakOffset), token);
        return new HttpConnection(this, to, $"Host: {host}\r\n{_authorizationHeader}");
    }
}

/// <summary>An in-memory cluster in this process. Connections are assigned to its nodes round-robin.</summary>
internal sealed class EmbeddedTarget : IBenchTarget, IAsyncDisposable
{
    private readonly EmbeddedCluster _cluster;
    private readonly string _bucket;
    private readonly byte[] _value;

    private EmbeddedTarget(EmbeddedCluster cluster, string bucket, byte[] value) => (_cluster, _bucket, _value) = (cluster, bucket, value);

    /// <summary>Starts the cluster and sets the bucket to keep one version of each key.</summary>
    /// <exception cref="CommandFailure">The bucket's properties could not be set.</exception>
    public static async Task<EmbeddedTarget> Start(string bucket, byte[] value, CancellationToken cancel)
    {
        var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions());
        await cluster.WhenConnected(cancel);
        var error = await cluster.Nodes[0].Port.TrySetProperties(bucket, BucketProperties.Standard with { AllowMult = false });
        if (error is null) return new EmbeddedTarget(cluster, bucket, value);
        await cluster.DisposeAsync();
        throw Failure(error.Message);
    }

    public IBenchConnection Connect(int number) => new Connection(this, _cluster.Nodes[number % _cluster.Nodes.Count]);

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    private sealed class Connection(EmbeddedTarget target, EmbeddedMember node) : IBenchConnection
    {
        private ReadOnlyMemory<byte> _context;

        public async ValueTask<BenchOutcome> Get(long key)
        {
            var outcome = await node.Get(target._bucket, NameOf(key));
            _context = outcome switch
            {
                Found found => found.Context,
                NotFound notFound => notFound.Context,
                _ => default,
            };
            return Classify(outcome);
        }

        public async ValueTask<BenchOutcome> Put(long key, bool withContext) =>
            Classify(await node.Put(target._bucket, NameOf(key), target._value, withContext ? _context : default));

        // An embedded node enforces the request timeout itself.
        public void TimeOutIfStartedBefore(long before)
        {
        }

        public void Dispose()
        {
        }

        private static string NameOf(long key) => $"{key:D10}";

        private static BenchOutcome Classify(Outcome outcome) => outcome switch
        {
            Found or Stored => BenchOutcome.Ok,
            NotFound => BenchOutcome.NotFound,
            Overloaded => BenchOutcome.Refused,
            Unavailable or NotReady => BenchOutcome.Unavailable,
            TimedOut => BenchOutcome.TimedOut,
            _ => BenchOutcome.Failed,
        };
    }
}
