using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>The <c>ItemCollectionMetrics</c> of a response. Only tables with a local index have them.</summary>
/// <remarks>
/// An item collection has no size limit here, and is not measured. Its estimate ranges from zero to the last known size
/// of the whole table and its local indexes.
/// </remarks>
internal readonly struct CollectionMetrics(bool isRequested)
{
    private const string Member = "ItemCollectionMetrics";
    private const long BytesPerGigabyte = 1 << 30;

    /// <summary>Reads a request's <c>ReturnItemCollectionMetrics</c>.</summary>
    public static CollectionMetrics Read(ApiCall call) =>
        new(call.Request.Enum("ReturnItemCollectionMetrics", "SIZE", "NONE") == "SIZE");

    /// <summary>Writes the member of a single write's response.</summary>
    public async ValueTask Write(ApiCall call, ItemWrite write)
    {
        if (!isRequested || !ChangesCollection(write)) return;
        var maxGigabytes = await MaxGigabytes(call, write.Table).ConfigureAwait(false);
        call.Response.WritePropertyName(Member);
        WriteCollection(call.Response, CollectionKeyOf(write), maxGigabytes);
    }

    /// <summary>Writes the member of a batch's or transaction's response, with a list for each table.</summary>
    public async ValueTask Write(ApiCall call, IReadOnlyList<ItemWrite> writes)
    {
        if (!isRequested || !writes.Any(ChangesCollection)) return;
        call.Response.WriteStartObject(Member);
        foreach (var table in writes.Where(ChangesCollection).GroupBy(static write => write.Table.Name))
        {
            var maxGigabytes = await MaxGigabytes(call, table.First().Table).ConfigureAwait(false);
            call.Response.WriteStartArray(table.Key);
            foreach (var key in table.Select(CollectionKeyOf).Distinct())
                WriteCollection(call.Response, key, maxGigabytes);
            call.Response.WriteEndArray();
        }

        call.Response.WriteEndObject();
    }

    private static bool ChangesCollection(ItemWrite write) =>
        write.Parameters.Kind != WriteKind.ConditionCheck && write.Table.Indexes.Any(static index => index.IsLocal);

    private static Item CollectionKeyOf(ItemWrite write) =>
        write.Parameters.Attributes.Only([write.Table.PartitionKey.Name]);

    // The write has been applied, so statistics that cannot be read must not fail the call.
    private static async Task<long> MaxGigabytes(ApiCall call, TableDefinition table)
    {
        var statistics = await call.Store.TryReadStatistics(table).ConfigureAwait(false) ?? new();
        var indexes = table.Indexes.Where(static index => index.IsLocal);
        return ((statistics.SizeBytes + indexes.Sum(index => statistics.Of(index).SizeBytes)) / BytesPerGigabyte) + 1;
    }

    private static void WriteCollection(Utf8JsonWriter writer, Item key, long maxGigabytes)
    {
        writer.WriteStartObject();
        writer.WriteItem("ItemCollectionKey", key);
        writer.WriteStartArray("SizeEstimateRangeGB");
        writer.WriteNumberValue(0);
        writer.WriteNumberValue(maxGigabytes);
        writer.WriteEndArray();
        writer.WriteEndObject();
    }
}
