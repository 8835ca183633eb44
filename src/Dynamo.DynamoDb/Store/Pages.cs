namespace Dynamo.DynamoDb;

/// <summary>Follows the pages of range reads and scans to their end. A failure throws <see cref="ApiException"/>.</summary>
internal static class Pages
{
    /// <summary>Returns the items of a range, requesting each page when it is needed.</summary>
    /// <param name="node">The node.</param>
    /// <param name="request">The request for the first page.</param>
    /// <param name="prepare">A function that sets each request's limit or timeout just before it is sent.</param>
    /// <param name="stopsAfter">A function that may end the read between two pages, after a sort key or name.</param>
    public static async IAsyncEnumerable<KeyedValue> Range(
        INodePort node, RangeReadRequest request, Func<RangeReadRequest, RangeReadRequest>? prepare = null,
        Func<ReadOnlyMemory<byte>, bool>? stopsAfter = null)
    {
        while (true)
        {
            var outcome = await node.Execute(prepare?.Invoke(request) ?? request).ConfigureAwait(false);
            if (outcome is not RangePage page) throw ApiException.From(outcome);
            foreach (var item in page.Items) yield return item;
            if (page.ContinueAfter is not { } last || stopsAfter?.Invoke(last) == true) yield break;
            request = request with { Range = request.Range.After(last.Span) };
        }
    }

    /// <summary>Returns the items of a scan, requesting each page when it is needed.</summary>
    /// <inheritdoc cref="Range" path="/param"/>
    public static async IAsyncEnumerable<KeyedValue> Scan(
        INodePort node, ScanRequest request, Func<ScanRequest, ScanRequest>? prepare = null,
        Func<ReadOnlyMemory<byte>, bool>? stopsAfter = null)
    {
        while (true)
        {
            var outcome = await node.Execute(prepare?.Invoke(request) ?? request).ConfigureAwait(false);
            if (outcome is not ScanPage page) throw ApiException.From(outcome);
            foreach (var item in page.Items) yield return item;
            if (page.Next is not { } next || stopsAfter?.Invoke(next.After) == true) yield break;
            request = request with { From = next };
        }
    }
}
