using System.Buffers;
using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>The JSON object of a response. It is buffered, because its checksum is sent in a header.</summary>
internal sealed class ResponseBody : IBufferWriter<byte>, IDisposable
{
    private const int InitialBytes = 4096, PageBytes = 32 << 10, MaxMessageLength = 8192;
    private byte[] _buffer = [];
    private int _length;

    public ResponseBody()
    {
        Json = HttpResponses.JsonWriter(this);
        Json.WriteStartObject();
    }

    /// <summary>The writer, positioned inside the object.</summary>
    public Utf8JsonWriter Json { get; }

    /// <summary>The likely size of a large response, so that it need not be copied each time it has doubled.</summary>
    public int ExpectedPageBytes { get; init; }

    /// <summary>Leaves out the middle of a long error message, which repeats a large part of the request.</summary>
    public static string Shorten(string message)
    {
        if (message.Length <= MaxMessageLength) return message;
        var headEnd = MaxMessageLength / 2;
        var tailStart = message.Length - headEnd;
        if (char.IsLowSurrogate(message[headEnd])) headEnd--;
        if (char.IsLowSurrogate(message[tailStart])) tailStart++;
        return $"{message[..headEnd]}...{message[tailStart..]}";
    }

    /// <summary>Replaces whatever has been written with an error.</summary>
    public void WriteError(ApiException error)
    {
        Clear();
        Json.WriteStartObject();
        Json.WriteString("__type", $"{NamespaceOf(error.Code)}#{error.Code}");
        // The API's model capitalizes the member in a few errors, and some SDKs read only that spelling.
        var isCapitalized = error.Code is "SerializationException" or "TransactionCanceledException"
            or "TransactionInProgressException" or "IdempotentParameterMismatchException";
        Json.WriteString(isCapitalized ? "Message" : "message", Shorten(error.Message));
        if (error.Hint is { } hint) Json.WriteString("Hint", hint);
        error.WriteDetails?.Invoke(Json);
    }

    /// <summary>Ends the object and returns its bytes, which are valid until it is cleared or disposed.</summary>
    public ReadOnlyMemory<byte> Complete()
    {
        Json.WriteEndObject();
        Json.Flush();
        return _buffer.AsMemory(0, _length);
    }

    public void Advance(int count) => _length += count;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        var needed = _length + Math.Max(sizeHint, 1);
        if (needed > _buffer.Length)
        {
            var expected = _length > PageBytes ? ExpectedPageBytes : InitialBytes;
            var larger = ArrayPool<byte>.Shared.Rent(Math.Max(needed, Math.Max(expected, 2 * _buffer.Length)));
            _buffer.AsSpan(0, _length).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = larger;
        }

        return _buffer.AsMemory(_length);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <summary>Discards everything, including the start of the object, and gives the buffer back.</summary>
    public void Clear()
    {
        Json.Reset();
        ArrayPool<byte>.Shared.Return(_buffer);
        (_buffer, _length) = ([], 0);
    }

    public void Dispose()
    {
        Clear();
        Json.Dispose();
    }

    private static string NamespaceOf(string code) => code switch
    {
        "ValidationException" => "com.amazon.coral.validate",
        "ThrottlingException" => "com.amazon.coral.availability",
        "SerializationException" or "UnknownOperationException" or "AccessDeniedException" or "ServiceUnavailable"
            or "MissingAuthenticationTokenException" or "IncompleteSignatureException" or "InvalidSignatureException"
            or "UnrecognizedClientException" => "com.amazon.coral.service",
        _ => "com.amazonaws.dynamodb.v20120810",
    };
}
