using System.Security.Cryptography;
using System.Text;

namespace Dynamo.DynamoDb;

/// <summary>The records of transfers, their client tokens, their lists of files, and their tasks.</summary>
internal sealed class TransferStore(TableStore store)
{
    private const string Records = "transfers", TaskPrefix = "transfer ";
    private const int PageSize = 100;

    private static readonly TimeSpan TokenLifetime = TimeSpan.FromHours(8), RecordLifetime = TimeSpan.FromDays(90);

    // A node that has yet to activate the type gets an error from the store, rather than an empty result.
    private bool MayHaveRecords => store.Node.BucketTypes.GetValueOrDefault(TableType.Name) is { IsActive: true }
        || store.Node.MayLackType(TableType.Name);

    public static Key KeyOf(string name) => TableStore.KeyOf(Records, name);

    public static string TaskIdOf(string name) => TaskPrefix + name;

    public async Task<TransferRecord?> Read(string name) =>
        MayHaveRecords && await store.Read(KeyOf(name)) is { } found ? Decode(found) : null;

    /// <summary>Returns the transfer that a client token has started in the last eight hours, or null.</summary>
    public async Task<TransferRecord?> Find(string kind, string token) =>
        MayHaveRecords && await store.Read(TokenKey(kind, token)) is { } found
            ? await Read(StoredJson.Decode<string>(found))
            : null;

    /// <summary>Returns the transfers of a kind, newest first, optionally only those before an id.</summary>
    public IAsyncEnumerable<TransferRecord> List(string kind, string? before)
    {
        var range = SortRange.WithPrefix(Encoding.UTF8.GetBytes($"{kind} ")) with { IsDescending = true };
        if (before is not null) range = range.After(KeyOf($"{kind} {before}").SortKey);
        return !MayHaveRecords ? AsyncEnumerable.Empty<TransferRecord>()
            : Pages.Range(store.Node, new RangeReadRequest(KeyOf(""), range, PageSize))
                .Select(static row => Decode(row.Found));
    }

    /// <summary>Returns the tasks of the unfinished transfers. Each has the record's name as its subject.</summary>
    public async Task<List<TaskState>> ListRunning() => !MayHaveRecords ? []
        : (await store.List(StoredTask.Tasks, TaskPrefix))
            .ConvertAll(static row => TaskState.Of(row.Found));

    /// <summary>Stores a transfer atomically with its task, its token and the definition of its target.</summary>
    public async Task Create(TransferRecord record, TableDefinition target, string? token)
    {
        var task = new TaskState(record.Kind, record.Table, record.Name) { Reported = new(0, null) };
        List<TransactionAction> actions =
        [
            Add(KeyOf(record.Name), StoredJson.Encode(record)),
            Add(TaskOf(record.Name).Key, StoredJson.Encode(task)),
            Add(target.StoredKey, TableCodec.Encode(target)),
        ];
        if (token is not null)
            actions.Add(Add(TokenKey(record.Kind, token), StoredJson.Encode(record.Name)) with { Ttl = TokenLifetime });
        var outcome = await store.Execute(new CommitRequest([.. actions]) { MayWriteTables = true });
        if (outcome is Canceled) throw ApiException.Unavailable("A concurrent request has interfered. Repeat it.");
        if (outcome is not Committed) throw ApiException.From(outcome);

        static TransactionAction Add(Key key, Value value) =>
            new(key, ActionKind.Put, WriteCondition.Absent, Value: value);
    }

    /// <exception cref="TaskSupersededException">The record has changed since it was read.</exception>
    public async Task<TransferRecord> Write(TransferRecord record)
    {
        Invariant.Holds(record.EndedAt is null || record.Result is not null, "A transfer ends with a result.");
        TimeSpan? ttl = record.EndedAt is null ? null : RecordLifetime;
        var stored = await store.CompareAndSet(KeyOf(record.Name), record.Context, StoredJson.Encode(record), ttl);
        return record with { Context = stored?.Context ?? throw new TaskSupersededException() };
    }

    /// <summary>Updates the progress that the status shows.</summary>
    public async Task Report(string name, ReportedProgress progress)
    {
        if (await TaskOf(name).Read() is { } state)
            await TaskOf(name).Write(state with { Reported = progress });
    }

    /// <summary>Stores a part of a list of files, which can be too long for the record.</summary>
    public async Task WriteFiles<T>(TransferRecord record, int part, T[] files)
    {
        var key = TableStore.KeyOf(FilesOf(record.Name), $"{record.FileList} {part:D10}");
        var old = await store.Read(key);
        _ = await store.CompareAndSet(key, old?.Context ?? default, StoredJson.Encode(files))
            ?? throw new TaskSupersededException();
    }

    public async Task<List<T>> ReadFiles<T>(TransferRecord record) =>
        [.. (await store.List(FilesOf(record.Name), record.FileList!))
            .SelectMany(static row => StoredJson.Decode<T[]>(row.Found))];

    /// <summary>Removes everything of a transfer except its record and its token, which expire.</summary>
    public async Task End(string name, CancellationToken cancel)
    {
        var files = await store.List(FilesOf(name));
        await store.Change(files, row => store.CompareAndSet(row.Key, row.Found.Context, null), cancel);
        await TaskOf(name).End(await TaskOf(name).Read(), cancel);
    }

    private static TransferRecord Decode(Found found) =>
        StoredJson.Decode<TransferRecord>(found) with { Context = found.Context };

    private static string FilesOf(string name) => $"files-{name}";

    private static Key TokenKey(string kind, string token) =>
        TableStore.KeyOf($"{kind}-token-{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(token)))}");

    private StoredTask TaskOf(string name) => new(store, TaskIdOf(name));
}
