using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>A change as the Streams API shows it.</summary>
internal sealed class StreamRecord
{
    private readonly TableStream _stream;
    private readonly ShardIterator _position;
    private readonly CapturedChange _change;
    private readonly Item _keys;
    private readonly Item? _old, _new;

    private StreamRecord(TableStream stream, ShardIterator position, CapturedChange change, Item? old, Item? next)
    {
        (_stream, _position, _change) = (stream, position, change);
        _keys = stream.Table.KeyAttributesOf(next ?? old!);
        _old = stream.Definition.ViewType is "OLD_IMAGE" or "NEW_AND_OLD_IMAGES" ? old : null;
        _new = stream.Definition.ViewType is "NEW_IMAGE" or "NEW_AND_OLD_IMAGES" ? next : null;
    }

    /// <summary>The position from which the record is read first.</summary>
    public ShardIterator Position => _position;

    public Item Keys => _keys;

    public string SequenceNumber => field ??= _stream.SequenceNumber(_position.Shard, _position.Page, _position.Index);

    public string EventName => _change.Old is null ? "INSERT" : _change.New is null ? "REMOVE" : "MODIFY";

    /// <summary>The time of the change, of which the record shows only whole seconds.</summary>
    public DateTimeOffset Time => DateTimeOffset.UnixEpoch + TimeSpan.FromMicroseconds(_change.Time);

    /// <summary>The record's <c>SizeBytes</c>.</summary>
    public int Size => _keys.Size + (_old?.Size ?? 0) + (_new?.Size ?? 0);

    /// <summary>Returns the record of a change, or null if the item has not changed.</summary>
    /// <remarks>A corrupt image is left out, because an error would stop the shard's consumers for good.</remarks>
    public static StreamRecord? Of(TableStream stream, ShardIterator position, CapturedChange change)
    {
        change = change with { Old = StoredItem.WithoutStamp(change.Old), New = StoredItem.WithoutStamp(change.New) };
        var (old, next) = (StoredItem.TryDecode(change.Old), StoredItem.TryDecode(change.New));
        return (old ?? next) is null || Equals(change.Old, change.New)
            ? null
            : new StreamRecord(stream, position, change, old, next);
    }

    public void Write(Utf8JsonWriter json, bool isForLambda = false)
    {
        json.WriteString("eventID", $"{_position.Log:x16}{_position.Shard:x2}{_position.Page:x11}{_position.Index:x3}");
        json.WriteString("eventName", EventName);
        json.WriteString("eventVersion", "1.1");
        json.WriteString("eventSource", "aws:dynamodb");
        if (isForLambda) json.WriteString("eventSourceARN", _stream.Arn);
        json.WriteString("awsRegion", _stream.Table.Region);
        json.WriteStartObject("dynamodb");
        json.WriteNumber("ApproximateCreationDateTime", _change.Time / 1_000_000);
        Write(json, "Keys", _keys);
        Write(json, "NewImage", _new);
        Write(json, "OldImage", _old);
        json.WriteString("SequenceNumber"u8, SequenceNumber);
        json.WriteNumber("SizeBytes", Size);
        json.WriteString("StreamViewType", _stream.Definition.ViewType);
        json.WriteEndObject();
        if (!_change.IsExpiry) return;
        json.WriteStartObject("userIdentity");
        json.WriteString(isForLambda ? "principalId" : "PrincipalId", "dynamodb.amazonaws.com");
        json.WriteString(isForLambda ? "type" : "Type", "Service");
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, string name, Item? item)
    {
        if (item is null) return;
        json.WritePropertyName(name);
        item.Write(json);
    }
}
