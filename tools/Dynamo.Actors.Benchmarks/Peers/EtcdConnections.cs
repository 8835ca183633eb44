using Etcdserverpb;
using Grpc.Net.Client;

namespace Dynamo.Actors.Benchmarks.Peers;

/// <summary>One multiplexed gRPC connection to each member of an etcd cluster.</summary>
internal sealed class EtcdConnections(string[] urls) : IDisposable
{
    // The default of 64 KiB would make a large response wait for HTTP/2 flow control.
    private const int StreamWindowBytes = 2 << 20;
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);
    private readonly GrpcChannel[] _channels = [.. urls.Select(Connect)];
    private KV.KVClient[] _targets = [];

    /// <summary>Sends subsequent requests to the current leader, or spreads them evenly over all members.</summary>
    public async Task Route(bool toLeader)
    {
        List<KV.KVClient> targets = [];
        foreach (var channel in _channels)
        {
            var status = await new Maintenance.MaintenanceClient(channel)
                .StatusAsync(new StatusRequest(), deadline: DateTime.UtcNow + StartTimeout);
            if (!toLeader || status.Leader == status.Header.MemberId) targets.Add(new KV.KVClient(channel));
        }

        _targets = targets.Count > 0 ? [.. targets] : throw new InvalidOperationException("etcd has no leader.");
    }

    /// <summary>Returns the client for a key or worker index. <see cref="Route"/> must have been called.</summary>
    public KV.KVClient For(int index) => _targets[index % _targets.Length];

    public void Dispose()
    {
        foreach (var channel in _channels) channel.Dispose();
    }

    private static GrpcChannel Connect(string url) => GrpcChannel.ForAddress(url, new GrpcChannelOptions
    {
        HttpHandler = new SocketsHttpHandler { UseProxy = false, InitialHttp2StreamWindowSize = StreamWindowBytes },
        DisposeHttpClient = true,
    });
}
