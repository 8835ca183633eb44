namespace Dynamo.DynamoDb;

/// <summary>The parameters of ExportTableToPointInTime, validated as far as is possible without the table.</summary>
internal sealed class ExportRequest
{
    public const string BothImages = "NEW_AND_OLD_IMAGES";

    private readonly RequestExpressions? _expressions;

    public ExportRequest(RequestReader request)
    {
        Table = request.TableName("TableArn");
        var period = request.Structure("IncrementalExportSpecification");
        From = ReadTime(period, "ExportFromTime");
        Until = ReadTime(request, "ExportTime") ?? ReadTime(period, "ExportToTime");
        View = period?.Enum("ExportViewType", "NEW_IMAGE", BothImages) ?? BothImages;
        Type = request.Enum("ExportType", ExportManifest.Full, ExportManifest.Incremental) ?? ExportManifest.Full;
        Algorithm = request.Enum("S3SseAlgorithm", "AES256", "KMS");
        var format = request.Enum("ExportFormat", ExportManifest.JsonFormat, "ION");
        var keyId = request.String("S3SseKmsKeyId", 1, 2048);
        Destination = new S3Parameters(request, "S3Prefix");
        Headers = new S3Headers(Destination.Owner, Algorithm == "KMS" ? "aws:kms" : Algorithm, keyId);
        if (request.Structure("FilterSpecification") is { } filter)
        {
            _expressions = RequestExpressions.Read(
                filter.Json,
                ExpressionKinds.Filter | ExpressionKinds.Projection | ExpressionKinds.NoLegacy
                | (filter.Has("KeyConditionExpression") ? ExpressionKinds.KeyCondition : ExpressionKinds.None));
        }

        if (format == "ION") throw ApiException.Validation(JsonItemReader.IonError);
        if (keyId is not null && (Algorithm != "KMS" || keyId.Any(static c => c is <= ' ' or > '~')))
            throw ApiException.Validation("S3SseKmsKeyId must be a key's ID or ARN, and needs the S3SseAlgorithm KMS.");
        if (Type == ExportManifest.Full && period is not null)
            throw ApiException.Validation("IncrementalExportSpecification needs the ExportType INCREMENTAL_EXPORT.");
        if (Type == ExportManifest.Incremental && (From is null || request.Has("ExportTime")))
            throw ApiException.Validation(
                "An incremental export needs IncrementalExportSpecification.ExportFromTime, and has no ExportTime.");
    }

    public string Table { get; }

    public S3Parameters Destination { get; }

    public S3Headers Headers { get; }

    /// <summary>The <c>S3SseAlgorithm</c>, or null.</summary>
    public string? Algorithm { get; }

    public string Type { get; }

    public string View { get; }

    /// <summary>The start of an incremental export's period, otherwise null.</summary>
    public DateTimeOffset? From { get; }

    /// <summary>The time to export, or null for the latest.</summary>
    public DateTimeOffset? Until { get; }

    /// <summary>Returns the test of whether an item is exported.</summary>
    /// <exception cref="ApiException">The expressions do not fit the table's keys.</exception>
    public Func<Item, bool> FilterFor(TableDefinition table)
    {
        var keys = _expressions?.KeyCondition?.Resolve([table.PartitionKey], table.Keys[1..]);
        if (keys is not null) _expressions!.CheckFilterOmits(table.Keys.AsSpan());
        return item => keys?.Matches(item) != false && _expressions?.Filter?.Matches(item) != false;
    }

    public Item? Project(Item? item) => item is null ? null : _expressions?.Projection?.Apply(item) ?? item;

    // Responses and manifests have milliseconds, and the next export must start at exactly the same time.
    private static DateTimeOffset? ReadTime(RequestReader? request, string name) =>
        request?.Time(name) is { } time ? DateTimeOffset.FromUnixTimeMilliseconds(time.ToUnixTimeMilliseconds()) : null;
}
