namespace Dynamo.DynamoDb;

/// <summary>Estimates of the work that calls cause, in requests for one small item.</summary>
internal static class CallCost
{
    public const int Read = 1;

    /// <summary>The placeholder for a page, whose cost is estimated from the table's recent pages.</summary>
    public const int Page = 0;

    /// <summary>The same for a vector search, whose estimate is separate.</summary>
    public const int Search = -1;

    public const int MaxOfPage = 128, MaxOfSearch = 32;

    private const int BytesPerUnit = 32 << 10, RankedPerUnit = 32, TermBytesPerUnit = 1 << 20;

    // The limit follows the time of all calls. If pages were too cheap, one that writes have raised would admit many.
    private const int PageItemsPerUnit = 8, PageBytesPerUnit = 8 << 10;

    /// <summary>Returns the cost of a write. Publishing its change takes about as much work again.</summary>
    public static int Of(ItemWrite write) =>
        (1 + (write.Parameters.Attributes.Size / BytesPerUnit)) * (write.Table.IsCapturing ? 2 : 1)
        + (write.Table.HasBuilds ? write.Table.Builds.Count() : 0);

    /// <summary>Returns the cost of a page that has evaluated the given items.</summary>
    public static int OfPage(int items, long bytes) =>
        (int)Math.Min(MaxOfPage, 1 + Math.Max(items / PageItemsPerUnit, bytes / PageBytesPerUnit));

    /// <summary>Returns the cost of a search. Its reads share messages, so each counts as half a request.</summary>
    public static int OfSearch(int reads, int ranked, long termBytes) =>
        (int)Math.Min(MaxOfSearch, 1 + (reads / 2) + (ranked / RankedPerUnit) + (termBytes / TermBytesPerUnit));
}
