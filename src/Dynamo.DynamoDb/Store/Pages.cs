namespace Dynamo.DynamoDb;

/// <summary>Follows the pages of range reads and scans to their end. A failure throws <see cref="ApiException"/>.</summary>
internal static class Pages
{
    /// <summary>Returns the items of a range, requesting each page when it is needed.</summary>
    /// <inheritdoc cref="OfRange" path="/param"/>
    public static IAsyncEnumerable<KeyedValue> Range(
        INodePort node, RangeReadRequest request, Func<RangeReadRequest, RangeReadRequest>? prepare = null) =>
        OfRange(node, request, prepare).SelectMany(static page => page.Items);

    /// <summary>Returns the items of a scan, requesting each page when it is needed.</summary>
    /// <inheritdoc cref="OfRange" path="/param"/>
    public static IAsyncEnumerable<KeyedValue> Scan(
        INodePort node, ScanRequest request, Func<ScanRequest, ScanRequest>? prepare = null) =>
        OfScan(node, request, prepare).SelectMany(static page => page.Items);

    /// <summary>Returns the pages of a range, requesting each when it is needed.</summary>
    /// <param name="node">The node.</param>
    /// <param name="request">The request for the first page.</param>
    /// <param name="prepare">A function that sets each request's limit or timeout just before it is sent.</param>
    public static async IAsyncEnumerable<RangePage> OfRange(
        INodePort node, RangeReadRequest request, Func<RangeReadRequest, RangeReadRequest>? prepare)
    {
        while (true)
        {
            var outcome = await node.Execute(prepare?.Invoke(request) ?? request).ConfigureAwait(false);
            if (outcome is not RangePage page) throw ApiException.From(outcome);
            yield return page;
            if (page.ContinueAfter is not { } last) yield break;
            request = request with { Range = request.Range.After(last.Span) };
        }
    }

    /// <summary>Returns the pages of a scan, requesting each when it is needed.</summary>
    /// <inheritdoc cref="OfRange" path="/param"/>
    public static async IAsyncEnumerable<ScanPage> OfScan(
        INodePort node, ScanRequest request, Func<ScanRequest, ScanRequest>? prepare)
    {
        while (true)
        {
            var outcome = await node.Execute(prepare?.Invoke(request) ?? request).ConfigureAwait(false);
            if (outcome is not ScanPage page) throw ApiException.From(outcome);
            yield return page;
            if (page.Next is not { } next) yield break;
            request = request with { From = next };
        }
    }
}
