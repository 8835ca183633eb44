using System.Text.Json;
using System.Text.Unicode;

namespace Dynamo.DynamoDb;

/// <summary>Parses request bodies.</summary>
internal static class RequestJson
{
    // An attribute takes two JSON levels for each of its 32, and must get its own error if it has somewhat more.
    private const int MaxDepth = 256;

    /// <summary>Parses a body, and ensures that reading any of its strings succeeds.</summary>
    /// <exception cref="ApiException">The body is not JSON, or is not valid Unicode.</exception>
    public static JsonDocument Parse(ReadOnlyMemory<byte> body)
    {
        if (!Utf8.IsValid(body.Span)) throw ApiException.Serialization("The request body is not valid UTF-8.");
        try
        {
            if (body.Span.IndexOf(@"\ud"u8) >= 0 || body.Span.IndexOf(@"\uD"u8) >= 0) CheckEscapes(body.Span);
            return JsonDocument.Parse(body, new JsonDocumentOptions { MaxDepth = MaxDepth });
        }
        catch (JsonException ex)
        {
            var reason = ex.Message.Split(" LineNumber:")[0];
            throw ApiException.Serialization(
                $"The request body is not valid JSON at line {ex.LineNumber + 1}, byte {ex.BytePositionInLine + 1}: "
                + reason[..Math.Min(reason.Length, 200)]);
        }
    }

    private static void CheckEscapes(ReadOnlySpan<byte> body)
    {
        var reader = new Utf8JsonReader(body, new JsonReaderOptions { MaxDepth = MaxDepth });
        try
        {
            while (reader.Read())
                if (reader.ValueIsEscaped) reader.GetString();
        }
        catch (InvalidOperationException)
        {
            throw ApiException.Serialization(
                $"The string at byte {reader.TokenStartIndex + 1} of the request body contains an unpaired surrogate.");
        }
    }
}
