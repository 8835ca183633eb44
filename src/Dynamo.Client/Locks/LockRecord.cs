using System.Buffers;
using System.Globalization;
using System.Text.Json;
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
    public TimeSpan Ttl => Duration + TtlMargin;

    /// <exception cref="FormatException">The value is not a lock.</exception>
    public static LockRecord Parse(Key key, Value value)
    {
        Exception? cause = null;
        try
        {
            using var document = JsonDocument.Parse(value.Body);
            var json = document.RootElement;
            var record = new LockRecord(
                json.GetProperty("id").GetGuid(),
                json.TryGetProperty("renewal", out var renewal) ? renewal.GetInt64() : 0,
                TimeSpan.Parse(json.GetProperty("duration").GetString() ?? "", CultureInfo.InvariantCulture),
                json.TryGetProperty("owner", out var owner) ? owner.GetString() ?? "" : "");
            if (record.Id != Guid.Empty && record.Duration > TimeSpan.Zero) return record;
        }
        catch (Exception fault) when (fault
            is JsonException or KeyNotFoundException or InvalidOperationException or FormatException or OverflowException)
        {
            cause = fault;
        }

        throw new FormatException($"{key} holds a value that is not a lock. Keep locks in their own bucket.", cause);
    }

    // The serializer is avoided here and in Parse, because reflection-based JSON is disabled in a trimmed application.
    public Value ToValue()
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body))
        {
            json.WriteStartObject();
            json.WriteString("id", Id);
            json.WriteNumber("renewal", Renewal);
            json.WriteString("duration", Duration.ToString("c", CultureInfo.InvariantCulture));
            json.WriteString("owner", Owner);
            json.WriteEndObject();
        }

        return new Value { Body = body.WrittenMemory, ContentType = "application/json" };
    }
}
