namespace Dynamo.DynamoDb;

/// <summary>CreateBackup, DescribeBackup, ListBackups and DeleteBackup.</summary>
/// <remarks>As in DynamoDB, a table that was deleted with recovery enabled appears as a <c>SYSTEM</c> backup.</remarks>
internal static class BackupOperations
{
    private const int MaxListed = 100, MinArnLength = 37, MaxArnLength = 1024;

    public static async Task CreateBackup(ApiCall call)
    {
        var name = call.Request.TableName();
        var backupName = call.Request.RequiredName("BackupName");
        call.Request.ThrowIfInvalid();
        var table = await ReadTable(call, name);
        var backup = await new BackupCreation(call, table, backupName).Run();
        new BackupDescription(call.Response, backup).WriteDetails();
    }

    public static async Task DescribeBackup(ApiCall call) =>
        new BackupDescription(call.Response, await Find(call, ReadArn(call.Request))).Write();

    public static async Task ListBackups(ApiCall call)
    {
        var request = call.Request;
        var name = request.Has("TableName") ? request.TableName() : null;
        var limit = request.Integer("Limit", 1, MaxListed) ?? MaxListed;
        var (from, until) = (request.Time("TimeRangeLowerBound"), request.Time("TimeRangeUpperBound"));
        var after = request.String("ExclusiveStartBackupArn", MinArnLength, MaxArnLength) ?? "";
        var type = request.Enum("BackupType", "USER", "SYSTEM", "AWS_BACKUP", "ALL") ?? "USER";
        request.ThrowIfInvalid();
        var backups = (await call.Catalog.ListArchive(name))
            .Where(backup => backup is { IsBackup: true, Transfer: null }
                && request.Authorization?.Allows(backup.Name) != false
                && (type == "ALL" || type == BackupDescription.TypeOf(backup))
                && !(backup.Archived!.CreatedAt < from || backup.Archived.CreatedAt >= until)
                && string.CompareOrdinal(backup.BackupArn, after) > 0)
            .OrderBy(static backup => backup.BackupArn, StringComparer.Ordinal).Take(limit + 1).ToList();
        call.Response.WriteObjects(
            "BackupSummaries",
            backups.Take(limit),
            backup => new BackupDescription(call.Response, backup).WriteSummary());
        if (backups.Count > limit) call.Response.WriteString("LastEvaluatedBackupArn", backups[limit - 1].BackupArn);
    }

    public static async Task DeleteBackup(ApiCall call)
    {
        var backup = await Find(call, ReadArn(call.Request));
        _ = await call.Catalog.TryChange(backup, current => current.Holds.IsEmpty
            ? current with
            {
                Archived = current.Archived! with { IsDiscarded = true },
                History = current.History is null ? null : current.History with { RecoveryDays = 0 },
                Filling = null,
            }
            : throw InUse(backup, "a table is being restored from it"))
            ?? throw InUse(backup, "it is being created");
        if (backup.Filling is { } job) await CopySource.Release(call.Catalog, job);
        call.Jobs.Wake();
        new BackupDescription(call.Response, backup) { IsDeleted = true }.Write();
    }

    /// <summary>Reads <c>BackupArn</c>, checks the permission on its table, and returns the backup's key.</summary>
    /// <param name="request">The request.</param>
    /// <param name="suffix">The text that follows the ARN in the member.</param>
    public static Key ReadArn(RequestReader request, string suffix = "")
    {
        var arn = request.RequiredString("BackupArn", MinArnLength, MaxArnLength);
        request.ThrowIfInvalid();
        if (RequestReader.SplitArn(arn[..^suffix.Length], "backup") is not (var tableArn, { Length: < 64 } id))
            throw ApiException.Validation("Invalid Backup ARN");
        var table = request.TableNameOf(tableArn, "backupArn");
        request.ThrowIfInvalid();
        return ArchiveEntry.KeyOf(table, id);
    }

    public static async Task<TableDefinition> Find(ApiCall call, Key key) =>
        await call.Catalog.Read(key) is { IsBackup: true, Transfer: null } backup
            ? backup
            : throw NotFound();

    /// <summary>
    /// Returns a table that serves requests, or throws the error that the backup operations have for others.
    /// </summary>
    public static async Task<TableDefinition> ReadTable(ApiCall call, string name) =>
        await call.Catalog.Read(name) switch
        {
            null => throw TableNotFound(name),
            { IsServing: false } or { IsIncompleteReplica: true } =>
                throw new ApiException("TableInUseException", $"Table is being created or deleted: {name}"),
            var table => table,
        };

    public static ApiException TableNotFound(string name) => new("TableNotFoundException", $"Table not found: {name}");

    public static ApiException NotFound() => new("BackupNotFoundException", "Backup not found");

    public static ApiException InUse(TableDefinition backup, string reason) =>
        new("BackupInUseException", $"The backup {backup.BackupArn} is in use: {reason}.");
}
