using System.Collections.Concurrent;
using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>Sends one call to another region, and returns the body of a successful response.</summary>
/// <exception cref="ApiException">The call has failed.</exception>
internal delegate Task<JsonElement> PeerConnection(ApiOperation operation, byte[] body);

/// <summary>A cluster's region, and its connections to the configured peers. It is thread-safe.</summary>
internal sealed class Region(string name)
{
    public string Name => name;

    /// <summary>The connections by region. A request never supplies an address.</summary>
    public ConcurrentDictionary<string, PeerConnection> Peers { get; } = new(StringComparer.Ordinal);

    public MisdirectedClients Misdirected { get; } = new();

    /// <summary>Decodes a message of another region.</summary>
    public static T Parse<T>(JsonElement json)
    {
        try
        {
            return TableCodec.Deserialize<T>(json);
        }
        catch (Exception error) when (error is JsonException or FormatException or InvalidOperationException)
        {
            throw ApiException.Serialization($"A replication message is malformed: {error.Message}");
        }
    }
}
