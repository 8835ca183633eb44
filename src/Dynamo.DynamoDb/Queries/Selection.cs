namespace Dynamo.DynamoDb;

/// <summary>The attributes that a Query or Scan returns, according to <c>Select</c> and the projection.</summary>
internal sealed class Selection
{
    private const string Specific = "SPECIFIC_ATTRIBUTES", Count = "COUNT";
    private const string All = "ALL_ATTRIBUTES", AllProjected = "ALL_PROJECTED_ATTRIBUTES";

    /// <summary>The values of <c>Select</c>, in the order of DynamoDB's error message.</summary>
    public static readonly string[] Names = [Specific, Count, All, AllProjected];

    private readonly string? _select;
    private readonly Projection? _projection;

    /// <summary>Creates a selection, and throws if its parameters contradict each other.</summary>
    public Selection(string? select, Projection? projection, bool isOnIndex, bool isQuery)
    {
        if (select == Specific && projection is null)
            throw ApiException.Validation(
                $"Must specify the AttributesToGet or ProjectionExpression when choosing to get {Specific}");
        if (select is not (null or Specific) && projection is not null)
            throw ApiException.Validation(
                $"Cannot specify the {(projection.IsLegacy ? "AttributesToGet" : "ProjectionExpression")} "
                + $"when choosing to get {(select == Count ? "only the Count" : select)}");
        if (select == AllProjected && !isOnIndex)
            throw ApiException.Validation(
                $"{AllProjected} can be used only when {(isQuery ? "Querying" : "Scanning")} using an IndexName");
        _select = select;
        _projection = projection;
    }

    /// <summary>Whether the response has only counts, and no items.</summary>
    public bool IsCount => _select == Count;

    /// <summary>Throws if a global index lacks selected attributes. A local index takes them from its table.</summary>
    public void CheckAvailableIn(ReadTarget target)
    {
        if (target.Index is not { IsLocal: false } index || !ExceedsProjectionOf(target)) return;
        throw ApiException.InvalidParameter(_projection is null
            ? $"Select type {All} is not supported for global secondary index {index.Name} because its projection type is not ALL"
            : $"Global secondary index {index.Name} does not project [{string.Join(", ", target.Unprojected(_projection.Attributes))}]");
    }

    /// <summary>Returns whether any selected attribute may be missing from an index.</summary>
    public bool ExceedsProjectionOf(ReadTarget target) =>
        !target.ProjectsAll && (_select == All || target.Unprojected(_projection?.Attributes ?? []).Any());

    /// <summary>Returns the selected attributes of an item.</summary>
    /// <param name="whole">The item in its table.</param>
    /// <param name="projected">The item in the table or index that is read.</param>
    public Item Apply(Item whole, Item projected) => _projection?.Apply(whole) ?? (_select == All ? whole : projected);
}
