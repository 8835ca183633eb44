using System.Text.Json;
using System.Text.Json.Serialization;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The value of a lock's key, which is stored as JSON whatever the client's format is.</summary>
/// <remarks>Clients of different versions share locks, so the format must not change.</remarks>
/// <param name="Id">The random ID of the acquisition.</param>
/// <param name="Renewal">The number of renewals that were attempted, which makes every write distinct.</param>
/// <param name="Duration">The holder's <see cref="LockOptions.Duration"/>, for which others must wait.</param>
/// <param name="Owner">The holder's <see cref="LockOptions.Owner"/>.</param>
internal sealed record LockRecord(Guid Id, long Renewal, TimeSpan Duration, string Owner)
{
    // The margin is far above the clock skew that a cluster tolerates, so that no node expires a lock whose holder
    // still relies on it.
    private static readonly TimeSpan TtlMargin = TimeSpan.FromMinutes(5);

    /// <summary>The key's time to live, which only serves to remove abandoned locks.</summary>
    [JsonIgnore]
    public TimeSpan Ttl => Duration + TtlMargin;

    /// <exception cref="FormatException">The value is not a lock.</exception>
    public static LockRecord Parse(Key key, Value value)
    {
        JsonException? cause = null;
        try
        {
            var record = JsonSerializer.Deserialize(value.Body.Span, LockJson.Default.LockRecord);
            if (record is not null && record.Id != Guid.Empty && record.Duration > TimeSpan.Zero) return record;
        }
        catch (JsonException fault)
        {
            cause = fault;
        }

        throw new FormatException($"{key} holds a value that is not a lock. Keep locks in their own bucket.", cause);
    }

    public Value ToValue() => new()
    {
        Body = JsonSerializer.SerializeToUtf8Bytes(this, LockJson.Default.LockRecord),
        ContentType = "application/json",
    };
}

/// <summary>The generated serializer of locks. Reflection-based JSON is disabled in a trimmed application.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(LockRecord))]
internal sealed partial class LockJson : JsonSerializerContext;
