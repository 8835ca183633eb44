using System.Text.Json;
using System.Text.Json.Serialization;
using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>The stored state of an export or an import. See docs/design/exports.md.</summary>
/// <param name="Kind"><see cref="Export"/> or <see cref="Import"/>.</param>
/// <param name="Id">The end of its ARN, which sorts by time.</param>
/// <param name="Table">The table's name.</param>
/// <param name="TableId">The table's id.</param>
/// <param name="Request">The JSON of the request, which has been validated.</param>
/// <param name="Location">The prefix that contains every object that it may use.</param>
/// <param name="StartedAt">The time of the request.</param>
/// <param name="Generation">The <see cref="LogExtent.Generation"/> in which it began.</param>
internal sealed record TransferRecord(
    string Kind, string Id, string Table, string TableId, string Request, ObjectLocation Location,
    DateTimeOffset StartedAt, long Generation)
{
    public const string Export = "export", Import = "import";

    /// <summary>The exported time.</summary>
    public DateTimeOffset Until { get; init; }

    /// <summary>The start of an incremental export's period, as a restore would have it; otherwise null.</summary>
    public CopyJob? Since { get; init; }

    /// <summary>The position of an incremental export in the table's log, once it has begun to read that.</summary>
    public ChangeCursor? Changes { get; init; }

    /// <summary>The name of its list of files, or null until the storage has responded.</summary>
    public string? FileList { get; init; }

    /// <summary>The number of finished files.</summary>
    public int Files { get; init; }

    /// <summary>The number of items and errors that an import has processed in the next file.</summary>
    public long Lines { get; init; }

    /// <summary>The partition in which an export continues.</summary>
    public int Partition { get; init; }

    /// <summary>The name after which it does, or null once all data files are written.</summary>
    public byte[]? After { get; set; } = [];

    /// <summary>The number of items read, including those that are invalid or filtered out.</summary>
    public long Processed { get; init; }

    /// <summary>The number of items written.</summary>
    public long Items { get; init; }

    public long Bytes { get; init; }

    /// <summary>The first errors in an import's files.</summary>
    public string[] Errors { get; set; } = [];

    /// <summary>The time at which an export's data files were complete, or null.</summary>
    public DateTimeOffset? WrittenAt { get; init; }

    /// <summary>The time since which the storage has been unavailable, or null.</summary>
    public DateTimeOffset? FailingSince { get; init; }

    /// <summary>The result, which is final, or null. Clients see it once the transfer has ended.</summary>
    public TransferResult? Result { get; init; }

    /// <summary>The time at which the result had been applied to the table or the hidden backup, or null.</summary>
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>The version that was read, for a compare-and-set.</summary>
    [JsonIgnore]
    public ReadOnlyMemory<byte> Context { get; init; }

    [JsonIgnore]
    public string Name => $"{Kind} {Id}";

    [JsonIgnore]
    public string Status => EndedAt is null ? "IN_PROGRESS" : Result!.Status;

    /// <summary>Returns the key of the imported table's or the hidden backup's definition.</summary>
    public static Key TargetOf(string name, string table) =>
        name.Split(' ') is [Export, var id] ? ArchiveEntry.KeyOf(table, id) : TableType.CatalogKey(table);

    public RequestReader ReadRequest() => new(JsonElement.Parse(Request, JsonSlice.ParseOptions));
}

/// <summary>The final status of a transfer, with the protocol's code and message for a failure.</summary>
internal sealed record TransferResult(string Status, string? Code = null, string? Message = null)
{
    public static TransferResult Completed { get; } = new("COMPLETED") { KeepsTable = true };

    /// <summary>Whether an import's table becomes active. Otherwise it is deleted.</summary>
    public bool KeepsTable { get; init; }

    public static TransferResult Failed(string code, string message) => new("FAILED", code, message);
}
