using System.Text;
using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>Writes administrative and rejected calls to the audit log.</summary>
internal static class CallAudit
{
    private static readonly string[] Members =
    [
        "TableName", "ResourceArn", "BackupArn", "SourceTableName", "SourceTableArn", "TargetTableName", "IndexName",
        "BackupName", "RegionName", "TableArn", "S3Bucket", "S3Prefix", "S3KeyPrefix", "TriggerName",
    ];

    // Tags' values and the filters of exports are left out, because they can hold user data.
    private static readonly string[] Changes =
    [
        .. Below("GlobalSecondaryIndexUpdates", "Create.IndexName", "Update.IndexName", "Delete.IndexName"),
        .. Below("VectorIndexUpdates", "Create.IndexName", "Delete.IndexName"),
        .. Below("ReplicaUpdates", "Create.RegionName", "Update.RegionName", "Delete.RegionName"),
        .. Below("ReplicaUpdates.Update", "TableClassOverride", "KMSMasterKeyId"),
        "DeletionProtectionEnabled", "DisassociationProtectionEnabled", "TableClass", "BillingMode",
        .. Below("StreamSpecification", "StreamEnabled", "StreamViewType"),
        .. Below("SSESpecification", "Enabled", "KMSMasterKeyId"),
        .. Below("ProvisionedThroughput", "ReadCapacityUnits", "WriteCapacityUnits"),
        .. Below("OnDemandThroughput", "MaxReadRequestUnits", "MaxWriteRequestUnits"),
        .. Below("WarmThroughput", "ReadUnitsPerSecond", "WriteUnitsPerSecond"),
        .. Below("PointInTimeRecoverySpecification", "PointInTimeRecoveryEnabled", "RecoveryPeriodInDays"),
        .. Below("TimeToLiveSpecification", "Enabled", "AttributeName"),
        "ContributorInsightsAction", "ContributorInsightsMode", "Tags.Key", "TagKeys", "MultiRegionConsistency",
        "RestoreDateTime", "UseLatestRestorableTime", "AcceptPartial",
        "From", "FromTime", "BatchSize", "TimeoutSeconds", "Concurrency", "Events", "MaxAttempts", "DeadLetterTable",
        "AcceptGap", "SequenceNumber", "TableDeleted",
    ];

    public static void Record(
        AuditLog log, CallOrigin origin, ApiOperation? operation, ReadOnlyMemory<byte> body, RequestReader? request,
        ApiException? error)
    {
        if (origin.IsAccepted && operation is { Permission: Right.Administer }
            && Describe(operation, body) is var (action, target, change))
            log.Action(EntryOf(action, target, error?.Code ?? "ok") with { Change = change });
        else if (request?.Authorization?.DeniedTables is { } tables)
            Deny(string.Join(',', tables.Distinct()), "AccessDeniedException");
        else if (error?.Code is "AccessDeniedException" or "UnrecognizedClientException" or "InvalidSignatureException"
            or "IncompleteSignatureException" or "MissingAuthenticationTokenException")
            Deny(request?.OnlyTable ?? "", error.Code);

        void Deny(string on, string code) => log.Denied(EntryOf(operation?.Name ?? "unknown", ShownText.Of(on), code));

        AuditEntry EntryOf(string name, string on, string outcome) =>
            new("dynamodb", origin.Caller, origin.Address, origin.RequestId, name, on, outcome);
    }

    private static IEnumerable<string> Below(string parent, params string[] members) =>
        members.Select(member => $"{parent}.{member}");

    // Returns null for the routine calls between regions. A denied call has not been parsed yet.
    private static (string Action, string Target, string Change)? Describe(
        ApiOperation operation, ReadOnlyMemory<byte> body)
    {
        if (operation.IsBetweenRegions() && operation.Name is not ("Join" or "Forward")) return null;
        try
        {
            using var json = RequestJson.Parse(body);
            var target = HttpAudit.TargetIn(json.RootElement, Members);
            if (operation.Name == "ImportTable")
                target = $"{TargetIn("TableCreationParameters")},{TargetIn("S3BucketSource")}";

            // A trigger's URL is left out if it is invalid, because it may then have a password.
            var hasUrl = Platform.TriggerTarget.ParseUrl($"{JsonInput.Member(json.RootElement, "Url")}") is not null;
            var changes = hasUrl ? ["Url", .. Changes] : Changes;
            if (operation.Name != "Forward")
                return (operation.Name, target, HttpAudit.ChangesIn(json.RootElement, changes));
            var request = new RequestReader(json.RootElement).Structure("Request");
            var name = request?.String("operation");
            var forwarded = ApiOperations.All.FirstOrDefault(known => known.Name == name) ?? operation;
            if (forwarded.Permission != Right.Administer) return null;
            using var inner = RequestJson.Parse(Encoding.UTF8.GetBytes(request?.String("json") ?? "{}"));
            return (forwarded.Name, target, HttpAudit.ChangesIn(inner.RootElement, Changes));

            string TargetIn(string member) =>
                HttpAudit.TargetIn(JsonInput.Member(json.RootElement, member) ?? default, Members);
        }
        catch (ApiException)
        {
            return (operation.Name, "", "");
        }
    }
}
