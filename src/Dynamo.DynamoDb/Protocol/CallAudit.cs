using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>Writes administrative and rejected calls to the audit log.</summary>
internal static class CallAudit
{
    private static readonly string[] Members =
    [
        "TableName", "ResourceArn", "BackupArn", "SourceTableName", "SourceTableArn", "TargetTableName", "IndexName",
        "BackupName", "RegionName", "TableArn", "S3Bucket", "S3Prefix", "S3KeyPrefix",
    ];

    public static void Record(
        AuditLog log, CallOrigin origin, ApiOperation? operation, byte[] body, string? table, ApiException? error)
    {
        if (origin.IsAccepted && operation is { Permission: Right.Administer }
            && Describe(operation, body) is var (action, target))
            log.Action(EntryOf(action, target));
        else if (error?.Code is "AccessDeniedException" or "UnrecognizedClientException" or "InvalidSignatureException"
            or "IncompleteSignatureException" or "MissingAuthenticationTokenException")
            log.Denied(EntryOf(operation?.Name ?? "unknown", ShownText.Of(table ?? "")));

        AuditEntry EntryOf(string name, string on) =>
            new("dynamodb", origin.Caller, origin.Address, origin.RequestId, name, on, error?.Code ?? "ok");
    }

    // Returns null for the routine calls between regions. A denied call has not been parsed yet.
    private static (string Action, string Target)? Describe(ApiOperation operation, byte[] body)
    {
        if (operation.IsBetweenRegions() && operation.Name is not ("Join" or "Forward")) return null;
        try
        {
            using var json = RequestJson.Parse(body);
            var target = HttpAudit.TargetIn(json.RootElement, Members);
            if (operation.Name == "ImportTable")
                target = $"{TargetIn("TableCreationParameters")},{TargetIn("S3BucketSource")}";
            if (operation.Name != "Forward") return (operation.Name, target);
            var name = new RequestReader(json.RootElement).Structure("Request")?.String("operation");
            var forwarded = ApiOperations.All.FirstOrDefault(known => known.Name == name) ?? operation;
            return forwarded.Permission == Right.Administer ? (forwarded.Name, target) : null;

            string TargetIn(string member) =>
                HttpAudit.TargetIn(JsonInput.Member(json.RootElement, member) ?? default, Members);
        }
        catch (ApiException)
        {
            return (operation.Name, "");
        }
    }
}
