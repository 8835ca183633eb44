using System.Text.Json;
using System.Text.Json.Serialization;

namespace Dynamo.Testing.Load;

/// <summary>The kind of a client operation.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<LoadKind>))]
public enum LoadKind
{
    /// <summary>A get.</summary>
    Get,

    /// <summary>A put, with a context or blind.</summary>
    Put,

    /// <summary>A delete with a context.</summary>
    Delete,
}

/// <summary>One operation of a client as the client saw it: a line of a history, in JSON.</summary>
/// <remarks>Every put writes its own number, in ASCII, so that a value names the put it comes from.</remarks>
public sealed record HistoryLine
{
    private static readonly JsonSerializerOptions Format = new()
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>The number, 1 or more; no two operations of a run have the same.</summary>
    public required long Id { get; init; }

    /// <summary>The client's name.</summary>
    public required string Client { get; init; }

    /// <summary>The zero-based index of the target node, or null if the client library chose it.</summary>
    public int? Node { get; init; }

    /// <summary>The kind of operation.</summary>
    public required LoadKind Kind { get; init; }

    /// <summary>The key's name.</summary>
    public required string Key { get; init; }

    /// <summary>When it began, in microseconds since 1970, by the clock of the machine.</summary>
    public required long Began { get; init; }

    /// <summary>When it ended, in microseconds since 1970.</summary>
    public required long Ended { get; init; }

    /// <summary>Whether the operation succeeded. A get that finds nothing counts as successful.</summary>
    public required bool Succeeded { get; init; }

    /// <summary>Whether a delete found nothing to delete.</summary>
    public bool? Nothing { get; init; }

    /// <summary>Whether this is a final read, made after all faults had healed.</summary>
    public bool? AtTheEnd { get; init; }

    /// <summary>The error, or null on success.</summary>
    public string? Error { get; init; }

    /// <summary>The IDs of the puts that were read with the supplied context, or null for none.</summary>
    public IReadOnlyList<long>? Given { get; init; }

    /// <summary>The context given, in base64; null for none.</summary>
    public string? Context { get; init; }

    /// <summary>The IDs of the puts whose values were returned, or null for none.</summary>
    public IReadOnlyList<long>? Shown { get; init; }

    /// <summary>Whether it is a put or delete that was acknowledged.</summary>
    [JsonIgnore]
    public bool IsAcknowledgedWrite => Succeeded && Kind != LoadKind.Get;

    /// <summary>The current time in microseconds since 1970.</summary>
    public static long Now => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    /// <summary>Serializes the line, without a line terminator.</summary>
    public string ToJson() => JsonSerializer.Serialize(this, Format);

    /// <summary>Parses a line, or returns null if it is invalid.</summary>
    public static HistoryLine? Parse(string line)
    {
        try
        {
            return JsonSerializer.Deserialize<HistoryLine>(line, Format);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
