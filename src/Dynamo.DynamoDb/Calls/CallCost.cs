namespace Dynamo.DynamoDb;

/// <summary>Estimates of the work that calls cause, in requests for one small item.</summary>
internal static class CallCost
{
    public const int Read = 1;

    /// <summary>The placeholder for a page, whose cost is estimated from the table's recent pages.</summary>
    public const int Page = 0;

    /// <summary>The same for a vector search, whose estimate is separate.</summary>
    public const int Search = -1;

    public const int MaxOfPage = 32;

    private const int ItemsPerUnit = 32, BytesPerUnit = 32 << 10, TermBytesPerUnit = 1 << 20;

    /// <summary>Returns the cost of a write. Publishing its change takes about as much work again.</summary>
    public static int Of(ItemWrite write) =>
        (1 + (write.Parameters.Attributes.Size / BytesPerUnit)) * (write.Table.IsCapturing ? 2 : 1)
        + (write.Table.HasBuilds ? write.Table.Builds.Count() : 0);

    /// <summary>Returns the cost of a page that has evaluated the given items.</summary>
    public static int OfPage(int items, long bytes) =>
        (int)Math.Min(MaxOfPage, 1 + Math.Max(items / ItemsPerUnit, bytes / BytesPerUnit));

    /// <summary>Returns the cost of a search. Its reads share messages, so each counts as half a request.</summary>
    /// <remarks>The items that voters have ranked cost as much as those of a page.</remarks>
    public static int OfSearch(int reads, int ranked, long termBytes) =>
        (int)Math.Min(MaxOfPage, 1 + (reads / 2) + (ranked / ItemsPerUnit) + (termBytes / TermBytesPerUnit));
}
