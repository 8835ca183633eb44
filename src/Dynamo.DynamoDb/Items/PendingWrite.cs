namespace Dynamo.DynamoDb;

/// <summary>A write that awaits its result, which the request that has the item's turn supplies.</summary>
/// <param name="call">The write's call.</param>
/// <param name="write">The write.</param>
/// <param name="needsOldItem">Whether the result must have the old item even if the write does not need it.</param>
internal sealed class PendingWrite(ApiCall call, ItemWrite write, bool needsOldItem) : TaskCompletionSource<ItemChange>
{
    private Exception? _error;

    public ApiCall Call => call;

    public ItemWrite Write => write;

    public bool NeedsRead => needsOldItem || !write.IsBlind;

    /// <summary>The effect in the latest evaluation, or null if the write has failed.</summary>
    public ItemChange? Change { get; private set; }

    /// <summary>Evaluates the write on an item, without reporting the result.</summary>
    public void Evaluate(TableDefinition table, Item? item)
    {
        try
        {
            Change = write.On(table).Evaluate(item);
        }
        catch (ApiException error)
        {
            Fail(error);
        }
    }

    /// <summary>Replaces the result with an error, without reporting it.</summary>
    public void Fail(Exception error)
    {
        Change = null;
        _error = error;
    }

    /// <summary>Completes the task, whose continuation runs within this call.</summary>
    public void Report()
    {
        if (Change is { } change) SetResult(change);
        else SetException(_error!);
    }

    /// <summary>Calls <see cref="Report"/> on another thread, so that the response delays no other write.</summary>
    public void ReportInBackground() => TableRuntime.Current.Post(Report);
}
