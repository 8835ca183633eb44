using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>The parts of responses that the item operations share.</summary>
internal static class ItemResponses
{
    /// <summary>Writes an item as a member of the current object.</summary>
    public static void WriteItem(this Utf8JsonWriter writer, string name, Item item)
    {
        writer.WritePropertyName(name);
        item.Write(writer);
    }
}
