using System.Security.Cryptography;
using System.Text;

namespace Dynamo.DynamoDb;

/// <summary>One attempt of a call to CreateBackup, which can take longer than an SDK waits before it retries.</summary>
/// <remarks>
/// The attempts of a call derive the same job id from the SDK's invocation id. They therefore share a hold, and compete
/// for one key in the archive.
/// </remarks>
internal sealed class BackupCreation(ApiCall call, TableDefinition table, string backupName)
{
    /// <summary>Returns the backup that this attempt or another has created.</summary>
    public async Task<TableDefinition> Run()
    {
        if (string.IsNullOrEmpty(call.InvocationId))
            return await CopySource.Hold(call, table, Create);
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{table.Id} {backupName} {call.InvocationId}"));
        var jobId = Convert.ToHexStringLower(hash.AsSpan(0, 16));

        // A job that ends between the first search and the hold has released the hold that named its key.
        return await Find(jobId) ?? await CopySource.Hold(
            call,
            table,
            async (source, _) =>
                await Find(jobId) ?? await Create(source, jobId),
            jobId);
    }

    // An id has only 32 bits of the job's, so the search is limited to the time in which an SDK may retry.
    private async Task<TableDefinition?> Find(string jobId) =>
        (await call.Catalog.ListArchive(table.Name)).FirstOrDefault(backup =>
            backup is { IsBackup: true, Archived: { } entry } && entry.Name == backupName && entry.HasIdOf(jobId)
            && entry.CreatedAt > call.Time.GetUtcNow().AddHours(-2));

    private async Task<TableDefinition> Create(TableDefinition source, string jobId)
    {
        var hold = source.Holds.FirstOrDefault(hold => hold.Id == jobId) ?? throw CopySource.Changed(source);
        var job = await CopySource.Latest(call, source, jobId);
        var created = source.WithoutHistory().WithId(TableRuntime.NewId()) with
        {
            Archived = new ArchiveEntry(ArchiveEntry.IdOf(hold.Since, jobId), backupName, job.RestoredTo, source.Id)
            {
                StreamViewType = source.History?.EnabledStream()?.ViewType,
            },
            Filling = job,
        };
        return await call.Catalog.AddToArchive(created)
            ? created
            : await BackupOperations.Find(call, created.StoredKey);
    }
}
