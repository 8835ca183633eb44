namespace Dynamo.DynamoDb;

/// <summary>The parameters that Query and Scan share.</summary>
internal sealed class PageRequest
{
    private readonly ApiCall _call;
    private readonly string _table;
    private readonly string? _index, _select;

    /// <summary>Reads the parameters. The caller then checks the limit, and reports all constraint violations.</summary>
    public PageRequest(ApiCall call, int? limit)
    {
        var request = call.Request;
        _call = call;
        _table = request.TableName();
        _index = request.Name("IndexName");
        Capacity = ConsumedCapacity.Read(call);
        _select = request.Enum("Select", Selection.Names);
        IsConsistent = request.Boolean("ConsistentRead") == true;
        Limit = limit ?? int.MaxValue;
    }

    /// <summary>The most items to evaluate, whether or not they pass the filter.</summary>
    public int Limit { get; }

    /// <summary>Whether the request asks for a consistent read. A table's own items are always read that way.</summary>
    public bool IsConsistent { get; }

    public ConsumedCapacity Capacity { get; }

    /// <summary>The keys that a Query selects, once it is open; null for a Scan.</summary>
    public KeySelection? Keys { get; private set; }

    /// <summary>Parses the expressions, looks up the table, and checks the request against its schema.</summary>
    /// <param name="kinds">The kinds of expressions besides the filter and the projection.</param>
    public async ValueTask<PageReader> Open(ExpressionKinds kinds)
    {
        var request = _call.Request;
        var start = request.Map("ExclusiveStartKey") is { } json ? Item.Read(json) : null;
        var expressions = RequestExpressions.Read(request.Json, kinds | ExpressionKinds.Filter | ExpressionKinds.Projection);
        var selection = new Selection(
            _select, expressions.Projection, _index is not null, kinds == ExpressionKinds.KeyCondition);

        var action = expressions.KeyCondition is null ? "Scan" : "Query";
        var target = await ReadTarget.Find(_call.Catalog, _table, _index, action).ConfigureAwait(false);
        if (IsConsistent && target.Index is { IsLocal: false })
            throw ApiException.Validation("Consistent reads are not supported on global secondary indexes");
        selection.CheckAvailableIn(target);
        if (start is not null) target.CheckStartingKey(start);
        Keys = expressions.KeyCondition?.Resolve(target.PartitionKeys, target.SortKeys);
        _call.Usage?.OnPage(target.Table, target.Index, Keys);
        await _call.Admission.Enter(target.Table, CallCost.Page, Limit).ConfigureAwait(false);
        return new PageReader(_call, this, target, selection, expressions, start);
    }
}
