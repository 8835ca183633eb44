namespace Dynamo.DynamoDb;

/// <summary>The clients that have recently used this node under the name of a peer region. It is thread-safe.</summary>
internal sealed class MisdirectedClients
{
    private const int MaxClients = 16;
    private static readonly TimeSpan Retention = TimeSpan.FromHours(1);

    private readonly List<MisdirectedClient> _clients = [];

    public void Add(MisdirectedClient client)
    {
        lock (_clients)
        {
            _clients.RemoveAll(old => (old.SignedRegion, old.AccessKey) == (client.SignedRegion, client.AccessKey));
            if (_clients.Count == MaxClients) _clients.RemoveAt(0);
            _clients.Add(client);
        }
    }

    public List<MisdirectedClient> List(DateTimeOffset now)
    {
        lock (_clients) return _clients.FindAll(client => now - client.At < Retention);
    }
}

/// <summary>The latest call that one access key has signed for a peer region, and that was served locally.</summary>
internal sealed record MisdirectedClient(string SignedRegion, string AccessKey, string Operation, DateTimeOffset At);
