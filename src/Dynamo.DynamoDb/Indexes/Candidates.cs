namespace Dynamo.DynamoDb;

/// <summary>Queries the voters' local indexes for the items that may have a term in a range.</summary>
internal static class Candidates
{
    /// <summary>Returns a page of candidates, which is empty only if it is the last.</summary>
    /// <param name="node">The node.</param>
    /// <param name="range">The terms, and the position after which to continue.</param>
    /// <param name="limit">The most candidates to return.</param>
    /// <param name="timeout">The time that the query may take.</param>
    /// <param name="partition">The only ring partition that can have such items, or null for all.</param>
    /// <exception cref="ApiException">Too few voters of some partition are available.</exception>
    public static async Task<Matches> Find(
        INodePort node, IndexRange range, int limit, TimeSpan timeout, PartitionId? partition = null)
    {
        var request = new FindRequest(range, limit)
        {
            ReturnsCandidates = true,
            Partition = partition,
            Timeout = timeout,
        };
        var outcome = await node.Execute(request).ConfigureAwait(false);
        return outcome as Matches ?? throw ApiException.From(outcome);
    }

    /// <summary>Returns a candidate's key.</summary>
    public static Key KeyOf(TableDefinition table, IndexPlace place)
    {
        Invariant.Holds(Key.TryIn(table.Bucket, place.Name.Span, out var key), "A match is a valid key.");
        return key;
    }
}
