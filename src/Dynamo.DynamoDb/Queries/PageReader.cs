namespace Dynamo.DynamoDb;

/// <summary>Evaluates the items of one validated Query or Scan, and writes the response.</summary>
internal sealed class PageReader(
    ApiCall call, PageRequest request, ReadTarget target, Selection selection, RequestExpressions expressions,
    Item? exclusiveStart)
{
    /// <summary>The size of the evaluated items at which a page ends. Its last item may exceed it.</summary>
    public const int MaxBytes = 1 << 20;

    private const int MinItemsOfSlowPage = 1000;

    // Only a local index can fetch other attributes. A filter on a global one sees just those that are projected.
    private readonly bool _fetchesFromTable = target.Index is { IsLocal: true }
        && (selection.ExceedsProjectionOf(target) || target.Unprojected(expressions.Filter?.Attributes ?? []).Any());

    private int _evaluated, _matched;
    private long _projectedBytes, _fetchedBytes, _readBytes;

    public ReadTarget Target => target;

    public RequestExpressions Expressions => expressions;

    public Item? ExclusiveStart => exclusiveStart;

    public IItemSource Source { get; } = target.Index is { } index
        ? new IndexSource(call, target.Table, index, request.IsConsistent)
        : new TableSource(call, target.Table);

    // Both limits apply before the filter. A page of many items, or of small index entries for large items, also ends
    // when the call is late, so that it does not time out on every attempt. No other page does, because many clients
    // ignore LastEvaluatedKey when they expect few items.
    private bool IsFull => _evaluated == request.Limit || _projectedBytes + _fetchedBytes >= MaxBytes
        || ((_evaluated >= MinItemsOfSlowPage || _readBytes >= MaxBytes) && call.IsLate);

    /// <summary>Takes one page from the items, and writes it.</summary>
    public async Task Respond(IAsyncEnumerable<Item> items)
    {
        var response = call.Response;
        Item? last = null;
        if (!selection.IsCount) response.WriteStartArray("Items");
        await foreach (var item in items.ConfigureAwait(false))
        {
            Evaluate(item);
            if (!IsFull) continue;
            last = item;
            break;
        }

        last ??= Source.StoppedAt;
        if (!selection.IsCount) response.WriteEndArray();
        response.WriteNumber("Count", _matched);
        response.WriteNumber("ScannedCount", _evaluated);
        if (last is not null)
        {
            response.WritePropertyName("LastEvaluatedKey");
            target.PositionOf(last).Write(response);
        }

        request.Capacity.AddRead(target.Table, _projectedBytes, request.IsConsistent, target.Index);
        request.Capacity.WriteTo(response);
    }

    private void Evaluate(Item item)
    {
        var projected = target.Project(item);
        _evaluated++;
        _readBytes += item.Size;
        _projectedBytes += projected.Size;
        if (_fetchesFromTable)
        {
            _fetchedBytes += item.Size;
            request.Capacity.AddRead(target.Table, item.Size, request.IsConsistent);
        }

        if (expressions.Filter?.Matches(_fetchesFromTable ? item : projected) == false) return;
        _matched++;
        if (!selection.IsCount) selection.Apply(item, projected).Write(call.Response);
    }
}
