namespace Dynamo.DynamoDb;

/// <summary>Evaluates the items of one validated Query or Scan, and writes the response.</summary>
internal sealed class PageReader(
    ApiCall call, PageRequest request, ReadTarget target, Selection selection, RequestExpressions expressions,
    Item? exclusiveStart)
{
    /// <summary>The size of the evaluated items at which a page ends. Its last item may exceed it.</summary>
    public const int MaxBytes = 1 << 20;

    // Only a local index can fetch other attributes. The filter of a global one's Scan sees just the projected ones.
    private readonly PageBudget _budget = new(call, target, request.Limit, request.IsConsistent, request.Capacity)
    {
        FetchesFromTable = target.Index is { IsLocal: true }
            && (selection.ExceedsProjectionOf(target)
                || target.Unprojected(expressions.Filter?.Attributes ?? []).Any()),
    };

    private int _matched;

    public ReadTarget Target => target;

    public RequestExpressions Expressions => expressions;

    public Item? ExclusiveStart => exclusiveStart;

    public IItemSource Source => field ??= target.Open(call, request.IsConsistent, _budget);

    /// <summary>Takes one page from the items, and writes it.</summary>
    public async Task Respond(IAsyncEnumerable<Item> items)
    {
        var response = call.Response;
        Item? last = null;
        if (!selection.IsCount) response.WriteStartArray("Items");
        await foreach (var item in items.ConfigureAwait(false))
        {
            Evaluate(item);
            if (!_budget.IsFull) continue;
            last = item;
            break;
        }

        last ??= Source.StoppedAt;
        if (!selection.IsCount) response.WriteEndArray();
        response.WriteNumber("Count", _matched);
        response.WriteNumber("ScannedCount", _budget.Evaluated);
        if (last is not null) response.WriteItem("LastEvaluatedKey", target.PositionOf(last));
        _budget.Charge();
        request.Capacity.WriteTo(response);
    }

    private void Evaluate(Item item)
    {
        var projected = _budget.Add(item);
        if (expressions.Filter?.Matches(_budget.FetchesFromTable ? item : projected, call.Deadline) == false) return;
        _matched++;
        call.Usage?.OnReturned();
        if (!selection.IsCount) selection.Apply(item, projected).Write(call.Response);
    }
}
