using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Dynamo.DynamoDb;

/// <summary>The stored form of a <see cref="TableDefinition"/>: JSON, so that any client can inspect it.</summary>
/// <remarks>
/// A node rewrites a definition from the members that it knows. A new member therefore needs a new
/// <see cref="Format"/>, written only from the protocol level at which every node reads it, unless losing it is
/// harmless, as with <c>on_demand_at</c>.
/// </remarks>
internal static class TableCodec
{
    // The second format has members for streams, backups or restores, and needs protocol level 8.
    // The third has replicas, and needs level 9. The fourth, for off-site backups and vectors, needs level 10.
    // The fifth has triggers, and needs level 11.
    private const int Format = 1, FormatWithHistory = 2, FormatWithReplicas = 3, FormatWithOffsite = 4;
    private const int NewestFormat = 5;

    /// <summary>The source of the JSON metadata, which is set when the assembly is loaded.</summary>
    public static Func<JsonSerializerContext> Context { private get; set; } = null!;

    /// <summary>Returns the JSON of a part of a table's history.</summary>
    public static byte[] Serialize<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value, TypeOf<T>());

    /// <summary>Reads the result of <see cref="Serialize"/>.</summary>
    public static T Deserialize<T>(string json) =>
        JsonSerializer.Deserialize(json, TypeOf<T>()) ?? throw new FormatException("A member is null.");

    /// <inheritdoc cref="Deserialize{T}(string)"/>
    public static T Deserialize<T>(JsonElement json) =>
        json.Deserialize(TypeOf<T>()) ?? throw new FormatException("A member is null.");

    /// <summary>Returns a definition's stored value. Equal definitions have equal values.</summary>
    public static Value Encode(TableDefinition table)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body)) Write(json, table);
        return new Value { Body = body.WrittenMemory, ContentType = "application/json" };
    }

    /// <exception cref="ApiException">The value is not a definition that this version can read.</exception>
    public static TableDefinition Decode(Value value)
    {
        try
        {
            using var document = JsonDocument.Parse(value.Body);
            var format = document.RootElement.GetProperty("format").GetInt32();
            if (format is >= Format and <= NewestFormat) return ReadTable(document.RootElement);
            throw ApiException.Internal(
                $"A table definition has format {format}, but this version reads up to {NewestFormat}. "
                + "Upgrade this node.");
        }
        catch (Exception error) when (error is JsonException or KeyNotFoundException or InvalidOperationException
            or FormatException or ArgumentException)
        {
            throw ApiException.Internal($"A table definition is malformed: {error.Message}");
        }
    }

    private static JsonTypeInfo<T> TypeOf<T>() => Context().Options.GetTypeInfo<T>();

    private static void Write(Utf8JsonWriter json, TableDefinition table)
    {
        json.WriteStartObject();
        json.WriteNumber(
            "format",
            !table.Triggers.IsEmpty ? NewestFormat
            : table is { History.Offsite: not null } or { Filling.IsOffsite: true } or { HasVectors: true }
                ? FormatWithOffsite
            : table.NeedsExactWrites ? FormatWithReplicas
            : table is { History: null, Archived: null, Filling: null, Holds.IsEmpty: true }
                ? Format
                : FormatWithHistory);
        json.WriteString("name", table.Name);
        json.WriteString("id", table.Id);
        json.WriteString("created_at", table.CreatedAt);
        json.WriteBoolean("deleting", table.IsDeleting);
        json.WriteBoolean("deletion_protection", table.IsDeletionProtected);
        json.WriteNumber("schema_version", table.SchemaVersion);
        json.WriteNumber("last_index_id", table.LastIndexId);
        if (table.ConclusiveAfter is { } conclusiveAfter) json.WriteNumber("conclusive_after", conclusiveAfter);
        WriteOptional(json, "indexed_in", table.IndexedIn);
        Write(json, "keys", table.Keys);
        json.WriteObjects("indexes", table.Indexes, index => Write(json, index));
        if (table.TimeToLive is { } ttl)
        {
            json.WriteString("ttl_attribute", ttl.Attribute);
            json.WriteNumber("ttl_index_id", ttl.IndexId);
        }

        json.WriteStartObject("tags");
        foreach (var (key, value) in table.Tags) json.WriteString(key, value);
        json.WriteEndObject();
        json.WriteBoolean("on_demand", table.Settings.IsOnDemand);
        if (table.Settings.OnDemandAt is { } onDemandAt) json.WriteString("on_demand_at", onDemandAt);
        json.WriteString("table_class", table.Settings.TableClass);
        json.WriteString("kms_key", table.Settings.KmsKey);
        if (table.Settings.MayDisassociate) json.WriteBoolean("may_disassociate", true);
        Write(json, table.Settings.Throughput);
        WriteOptional(json, "insights", table.Insights);
        WriteOptional(json, "replicas", table.Replicas);
        WriteOptional(json, "history", table.History);
        WriteOptional(json, "archived", table.Archived);
        WriteOptional(json, "filling", table.Filling);
        WriteOptional(json, "transfer", table.Transfer);
        WriteOptional(json, "holds", table.Holds.IsEmpty ? null : table.Holds.ToArray());
        WriteOptional(json, "triggers", table.Triggers.IsEmpty ? null : table.Triggers.ToArray());
        json.WriteEndObject();
    }

    private static void WriteOptional<T>(Utf8JsonWriter json, string name, T? value)
    {
        if (value is null) return;
        json.WritePropertyName(name);
        JsonSerializer.Serialize(json, value, TypeOf<T>());
    }

    private static T? ReadOptional<T>(JsonElement json, string name) =>
        json.TryGetProperty(name, out var member) ? member.Deserialize(TypeOf<T>()) : default;

    private static TableDefinition ReadTable(JsonElement json)
    {
        var keys = ReadKeys(json, "keys");
        if (keys.Length is not (1 or 2)) throw new FormatException($"It has {keys.Length} key attributes.");
        return new TableDefinition(Text(json, "name"), Text(json, "id"), keys[0], keys.Length == 2 ? keys[1] : null)
        {
            CreatedAt = json.GetProperty("created_at").GetDateTimeOffset(),
            IsDeleting = json.GetProperty("deleting").GetBoolean(),
            IsDeletionProtected = json.GetProperty("deletion_protection").GetBoolean(),
            SchemaVersion = json.GetProperty("schema_version").GetInt32(),
            LastIndexId = json.GetProperty("last_index_id").GetInt32(),
            ConclusiveAfter = json.TryGetProperty("conclusive_after", out var after) ? after.GetInt32() : null,
            IndexedIn = ReadOptional<long?>(json, "indexed_in"),
            Indexes = [.. json.GetProperty("indexes").EnumerateArray().Select(ReadIndex)],
            TimeToLive = json.TryGetProperty("ttl_index_id", out var id)
                ? new TimeToLiveDefinition(Text(json, "ttl_attribute"), id.GetInt32())
                : null,
            Tags = json.GetProperty("tags").EnumerateObject().ToImmutableSortedDictionary(
                static tag => tag.Name, static tag => Text(tag.Value), StringComparer.Ordinal),
            Insights = ReadOptional<InsightsSetting[]>(json, "insights"),
            Replicas = ReadOptional<ReplicaSet>(json, "replicas"),
            History = ReadOptional<TableHistory>(json, "history"),
            Archived = ReadOptional<ArchiveEntry>(json, "archived"),
            Filling = ReadOptional<CopyJob>(json, "filling"),
            Transfer = ReadOptional<TransferMark>(json, "transfer"),
            Holds = [.. ReadOptional<CopyHold[]>(json, "holds") ?? []],
            Triggers = [.. ReadOptional<TriggerDefinition[]>(json, "triggers") ?? []],
            Settings = new TableSettings
            {
                IsOnDemand = json.GetProperty("on_demand").GetBoolean(),
                OnDemandAt = json.TryGetProperty("on_demand_at", out var at) ? at.GetDateTimeOffset() : null,
                TableClass = json.GetProperty("table_class").GetString(),
                KmsKey = json.GetProperty("kms_key").GetString(),
                MayDisassociate = ReadOptional<bool>(json, "may_disassociate"),
                Throughput = ReadThroughput(json),
            },
        };
    }

    private static void Write(Utf8JsonWriter json, IndexDefinition index)
    {
        json.WriteString("name", index.Name);
        json.WriteNumber("id", index.Id);
        json.WriteBoolean("local", index.IsLocal);
        json.WriteBoolean("backfilling", index.IsBackfilling);
        Write(json, "partition_keys", index.PartitionKeys);
        Write(json, "sort_keys", index.SortKeys);
        json.WriteNumber("projection", (int)index.Projection);
        json.WriteStrings("non_key_attributes", index.NonKeyAttributes);
        Write(json, index.Throughput);
        WriteOptional(json, "build", index.Build);
        WriteOptional(json, "initial_kind", index.InitialKind);
        WriteOptional(json, "vector", index.Vector);
        if (index.HasNumberTerms) json.WriteBoolean("number_terms", true);
    }

    private static IndexDefinition ReadIndex(JsonElement json) => new(
        Text(json, "name"), json.GetProperty("id").GetInt32(), json.GetProperty("local").GetBoolean(),
        ReadKeys(json, "partition_keys"), ReadKeys(json, "sort_keys"))
    {
        Build = ReadOptional<IndexBuild>(json, "build"),
        InitialKind = ReadOptional<string>(json, "initial_kind"),
        Vector = ReadOptional<VectorDefinition>(json, "vector") is not { } vector ? null
            : vector.Dimensions is > 0 and <= VectorLayout.MaxDimensions && Enum.IsDefined(vector.Metric) ? vector
            : throw new FormatException("A vector index is invalid."),
        HasNumberTerms = ReadOptional<bool>(json, "number_terms"),
        IsBackfilling = json.GetProperty("backfilling").GetBoolean(),
        Projection = (ProjectionType)json.GetProperty("projection").GetInt32(),
        NonKeyAttributes = [.. json.GetProperty("non_key_attributes").EnumerateArray().Select(Text)],
        Throughput = ReadThroughput(json),
    };

    private static void Write(Utf8JsonWriter json, string name, ImmutableArray<KeyAttribute> keys) =>
        json.WriteObjects(name, keys, key =>
        {
            json.WriteString("name", key.Name);
            json.WriteString("type", key.Type.ToString());
        });

    private static ImmutableArray<KeyAttribute> ReadKeys(JsonElement json, string name) =>
    [
        .. json.GetProperty(name).EnumerateArray()
            .Select(static key => new KeyAttribute(Text(key, "name"), Enum.Parse<AttributeType>(Text(key, "type")))),
    ];

    private static void Write(Utf8JsonWriter json, Throughput throughput)
    {
        Write(json, "provisioned_units", throughput.Provisioned);
        Write(json, "maximum_units", throughput.Maximum);
        Write(json, "warm_units", throughput.Warm);
    }

    private static Throughput ReadThroughput(JsonElement json) =>
        new(ReadUnits(json, "provisioned_units"), ReadUnits(json, "maximum_units"), ReadUnits(json, "warm_units"));

    private static void Write(Utf8JsonWriter json, string name, Units? units)
    {
        if (units is null) return;
        json.WriteStartObject(name);
        if (units.Read is { } read) json.WriteNumber("read", read);
        if (units.Write is { } write) json.WriteNumber("write", write);
        json.WriteEndObject();
    }

    private static Units? ReadUnits(JsonElement json, string name) => json.TryGetProperty(name, out var units)
        ? new Units(
            units.TryGetProperty("read", out var read) ? read.GetInt64() : null,
            units.TryGetProperty("write", out var write) ? write.GetInt64() : null)
        : null;

    private static string Text(JsonElement json, string name) => Text(json.GetProperty(name));

    private static string Text(JsonElement json) => json.GetString() ?? throw new FormatException("A string is null.");
}
