using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Dynamo.Core;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Copy.Tables;

/// <summary>Identifies items and their contents.</summary>
internal static class TableItems
{
    private const int DigestBytes = 16;

    /// <summary>Returns a digest of an item's attributes, which does not depend on the table's indexes.</summary>
    public static string Digest(Item item) =>
        Convert.ToBase64String(SHA256.HashData(item.Bytes.Span).AsSpan(0, DigestBytes));

    /// <summary>Formats a table's name and an item's key for messages.</summary>
    public static string Format(TableDefinition table, Item item) =>
        TerminalText.EscapeMessage($"{TableSelection.Subject(table.Name)} {ToJson(table.KeyAttributesOf(item))}");

    /// <summary>Returns an item or a key as DynamoDB JSON.</summary>
    public static string ToJson(Item item)
    {
        var json = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(json)) item.Write(writer);
        return Encoding.UTF8.GetString(json.WrittenSpan);
    }

    /// <summary>Returns an item's key in a table.</summary>
    /// <exception cref="CommandFailure">The item does not fit the table's key schema.</exception>
    public static Key KeyOf(TableDefinition table, Item item)
    {
        try
        {
            return table.KeyOfItem(item);
        }
        catch (ApiException error)
        {
            throw Failure($"An item has an invalid key: {error.Message}");
        }
    }
}
