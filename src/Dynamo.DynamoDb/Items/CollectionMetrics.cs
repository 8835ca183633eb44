using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>The <c>ItemCollectionMetrics</c> of a response. Only tables with a local index have them.</summary>
/// <remarks>
/// An item collection has no size limit here, and is not measured. Its estimate ranges from zero to the size of the
/// whole table and its local indexes.
/// </remarks>
internal readonly struct CollectionMetrics(bool isRequested)
{
    private const string Member = "ItemCollectionMetrics";
    private const double BytesPerGigabyte = 1 << 30;

    /// <summary>Reads a request's <c>ReturnItemCollectionMetrics</c>.</summary>
    public static CollectionMetrics Read(ApiCall call) =>
        new(call.Request.Enum("ReturnItemCollectionMetrics", "SIZE", "NONE") == "SIZE");

    /// <summary>Writes the member of a single write's response.</summary>
    public void WriteTo(Utf8JsonWriter writer, ItemWrite write)
    {
        if (!isRequested || !ChangesCollection(write)) return;
        writer.WritePropertyName(Member);
        WriteCollection(writer, write);
    }

    /// <summary>Writes the member of a batch's or transaction's response, with a list for each table.</summary>
    public void WriteTo(Utf8JsonWriter writer, IReadOnlyList<ItemWrite> writes)
    {
        if (!isRequested || !writes.Any(ChangesCollection)) return;
        writer.WriteStartObject(Member);
        foreach (var table in writes.Where(ChangesCollection).GroupBy(static write => write.Table.Name))
        {
            writer.WriteStartArray(table.Key);
            foreach (var write in table.DistinctBy(CollectionKeyOf)) WriteCollection(writer, write);
            writer.WriteEndArray();
        }

        writer.WriteEndObject();
    }

    private static bool ChangesCollection(ItemWrite write) =>
        write.Parameters.Kind != WriteKind.ConditionCheck && write.Table.Indexes.Any(static index => index.IsLocal);

    private static Item CollectionKeyOf(ItemWrite write) =>
        write.Parameters.Attributes.Only([write.Table.PartitionKey.Name]);

    private static void WriteCollection(Utf8JsonWriter writer, ItemWrite write)
    {
        var statistics = write.Table.Statistics;
        var bytes = statistics.Table.Bytes + write.Table.Indexes.Where(static index => index.IsLocal)
            .Sum(index => statistics.Indexes.TryGetValue(index.Id, out var totals) ? totals.Bytes : 0);
        writer.WriteStartObject();
        writer.WriteItem("ItemCollectionKey", CollectionKeyOf(write));
        writer.WriteStartArray("SizeEstimateRangeGB");
        writer.WriteNumberValue(0);
        writer.WriteNumberValue(Math.Floor(bytes / BytesPerGigabyte) + 1);
        writer.WriteEndArray();
        writer.WriteEndObject();
    }
}
