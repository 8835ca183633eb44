namespace Dynamo.DynamoDb;

/// <summary>One node's turn at a transfer. It ends when another node changes the record.</summary>
internal sealed class TransferAttempt(DynamoDbService service, TransferRecord record)
{
    private readonly JobPace _pace = new(service.Store, JobPace.Prompt);

    public DynamoDbService Service => service;

    public TransferStore Store { get; } = new(service.Store);

    public CancellationToken Cancel { get; private set; }

    /// <summary>The record as it was last stored.</summary>
    public TransferRecord Record { get; private set; } = record;

    /// <summary>Runs the work on the target until it ends, or the target is deleted.</summary>
    /// <exception cref="TaskAbandonedException">The target is gone.</exception>
    public Task<T> Run<T>(Func<TableDefinition, Task<T>> work, CancellationToken cancel) => Interruption.Run(
        service.Time, async () => await FindTarget() is null ? Abandoned() : null,
        async token =>
        {
            Cancel = token;
            return await work(await ReadTarget());
        },
        cancel);

    /// <summary>Opens the transfer's location. A node without the setting leaves the work to the others.</summary>
    public IObjectStore Open(S3Headers headers) => service.Objects.S3 is not null
        ? service.Objects.Open(Record.Location, headers)
        : throw new ObjectStoreException(ObjectFault.Unavailable, $"Set dynamo.s3.endpoint on {service.Node.Self}.");

    /// <summary>Returns the imported table or the hidden backup, or null if it has been deleted.</summary>
    public async Task<TableDefinition?> FindTarget() =>
        await service.Catalog.Read(TransferRecord.TargetOf(Record.Name, Record.Table))
            is { IsDeleting: false, KeepsItems: true } target && target.Transfer?.Name == Record.Name
            ? target
            : null;

    /// <summary>Returns the target, which still has everything that was written to it.</summary>
    /// <exception cref="TaskAbandonedException">It does not.</exception>
    public Task<TableDefinition> ReadTarget() => Retry(async () =>
        await FindTarget() is { } target
        && await service.Histories.ReadGeneration(target) == Record.Generation
            ? target
            : throw Abandoned());

    public TaskAbandonedException Abandoned() =>
        new($"the table {Record.Table} or its history has been replaced, or a loss was accepted");

    /// <summary>Stores progress, from which another attempt can continue.</summary>
    /// <param name="reached">A changed copy of a record of this attempt.</param>
    /// <param name="fraction">The finished share, for the status, or null if it is unknown.</param>
    public async Task Save(TransferRecord reached, double? fraction = null)
    {
        Invariant.Holds(Record.Result is null, "A transfer with a result makes no progress.");
        Invariant.Holds(reached.Items <= reached.Processed, "A transfer writes only items that it has read.");
        Invariant.Holds(
            reached.Files >= Record.Files && reached.Processed >= Record.Processed, "A transfer never goes back.");
        Invariant.Holds((Record.FileList ?? reached.FileList) == reached.FileList, "A transfer keeps its files.");
        await ReadTarget();
        Record =
            await Store.Write(reached with { Context = Record.Context, FailingSince = null });
        await Store.Report(Record.Name, new ReportedProgress(Record.Processed, fraction))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Writes items, which take effect only while the record is unchanged.</summary>
    public Task Flush(ItemBatches items) =>
        items.Flush(() => new WriteGuard(TransferStore.KeyOf(Record.Name), Record.Context), EndPage, Cancel);

    /// <summary>Yields to clients.</summary>
    public Task EndPage() => _pace.EndPage(Cancel);

    /// <inheritdoc cref="JobRunner.Retry"/>
    public Task<T> Retry<T>(Func<Task<T>> request) => service.Jobs.Retry(request, Cancel);
}
