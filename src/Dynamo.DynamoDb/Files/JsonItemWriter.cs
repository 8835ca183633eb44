using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>Writes the lines of an export's data file in DynamoDB JSON. It does not close the stream.</summary>
internal sealed class JsonItemWriter : IDisposable
{
    private const int BufferBytes = 64 << 10;

    private readonly Stream _text;
    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly Utf8JsonWriter _json;

    public JsonItemWriter(Stream text)
    {
        _text = text;
        _json = new(_buffer, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
    }

    /// <summary>The number of lines written.</summary>
    public long Items { get; private set; }

    /// <summary>The size of their items, as DynamoDB counts it.</summary>
    public long Bytes { get; private set; }

    public void Write(Item item)
    {
        _json.WriteStartObject();
        Write("Item", item);
        EndLine();
    }

    /// <summary>Writes a change of an incremental export. Its time is in microseconds since the Unix epoch.</summary>
    public void WriteChange(long time, Item keys, Item? oldImage, Item? newImage)
    {
        _json.WriteStartObject();
        _json.WriteStartObject("Metadata");
        _json.WriteStartObject("WriteTimestampMicros");
        _json.WriteString("N", $"{time}");
        _json.WriteEndObject();
        _json.WriteEndObject();
        Write("Keys", keys);
        Write("OldImage", oldImage);
        Write("NewImage", newImage);
        EndLine();
    }

    public void Flush()
    {
        _text.Write(_buffer.WrittenSpan);
        _buffer.ResetWrittenCount();
    }

    public void Dispose() => _json.Dispose();

    private void Write(string name, Item? item)
    {
        if (item is null) return;
        _json.WritePropertyName(name);
        item.Write(_json);
        Bytes += item.Size;
    }

    private void EndLine()
    {
        _json.WriteEndObject();
        _json.Flush();
        _json.Reset();
        _buffer.Write("\n"u8);
        Items++;
        if (_buffer.WrittenCount >= BufferBytes) Flush();
    }
}
