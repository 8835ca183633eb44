namespace Dynamo.DynamoDb;

/// <summary>Counts the items that one page evaluates, decides when the page is full, and charges for them.</summary>
/// <param name="call">The call.</param>
/// <param name="target">The table or index.</param>
/// <param name="limit">The most items to evaluate.</param>
/// <param name="isConsistent">Whether the request asks for a consistent read.</param>
/// <param name="capacity">The call's charges.</param>
internal sealed class PageBudget(
    ApiCall call, ReadTarget target, int limit, bool isConsistent, ConsumedCapacity capacity)
{
    private const int MinItemsOfSlowPage = 1000;

    private long _projectedBytes, _chargedBytes, _readBytes;
    private int _largest;

    /// <summary>Whether the page needs attributes that its local index does not project.</summary>
    public bool FetchesFromTable { get; init; }

    public int Evaluated { get; private set; }

    /// <summary>The number of further items that the limit allows.</summary>
    public int Remaining => limit - Evaluated;

    public bool IsFull => IsFullWith(items: 0, projectedBytes: 0, readBytes: 0);

    /// <summary>Returns whether the page would be full with further items of the given total sizes.</summary>
    /// <remarks>
    /// Both limits apply before the filter. A page of many items, or of small index entries for large items, also ends
    /// when the call is late, so that it does not time out on every attempt. No other page does, because many clients
    /// ignore LastEvaluatedKey when they expect few items.
    /// </remarks>
    public bool IsFullWith(int items, long projectedBytes, long readBytes)
    {
        var read = _readBytes + readBytes;
        return items >= Remaining
            || _projectedBytes + projectedBytes + (FetchesFromTable ? read : 0) >= PageReader.MaxBytes
            || ((Evaluated + items >= MinItemsOfSlowPage || read >= PageReader.MaxBytes) && call.IsLate);
    }

    /// <inheritdoc cref="ReadTarget.Project"/>
    public Item Project(Item item) => target.Project(item);

    /// <summary>Counts an item, and returns the attributes of it that the target has.</summary>
    public Item Add(Item item)
    {
        var projected = target.Project(item);
        Evaluated++;
        call.Usage?.OnScanned();
        _readBytes += item.Size;
        _largest = Math.Max(_largest, item.Size);
        _projectedBytes += projected.Size;
        if (FetchesFromTable) capacity.AddRead(target.Table, item.Size, isConsistent);
        return projected;
    }

    /// <summary>Charges for the items since the last charge as one read, even if there were none.</summary>
    public void Charge()
    {
        capacity.AddRead(target.Table, _projectedBytes - _chargedBytes, isConsistent, target.Index);
        _chargedBytes = _projectedBytes;
        call.Items.Sizes.Observe(target.Table.Bucket, _largest);
        call.Admission.OnPageRead(Evaluated, _readBytes);
    }
}
