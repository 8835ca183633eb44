using System.Collections.Concurrent;
using Dynamo.Core;
using Dynamo.Http;

namespace Dynamo.Embedded;

/// <summary>The listings that clients are paging through. The node itself expires abandoned listings.</summary>
internal sealed class EmbeddedListings
{
    private readonly ConcurrentDictionary<ulong, IAsyncEnumerator<Outcome>> _open = new();

    /// <summary>Executes one step of a listing. Clients never send two steps of a listing concurrently.</summary>
    public async Task<Outcome> Execute(INodePort node, ReadListing step)
    {
        if (step.Step == ListingStep.Begin)
            _open[step.Listing] = node.List(new ListRequest(step.Bucket), CancellationToken.None).GetAsyncEnumerator();
        if (!_open.TryGetValue(step.Listing, out var pages))
            return new NotReady("This node does not know the listing.");
        Outcome page = new Listing(step.Bucket, [], Last: true);
        if (step.Step != ListingStep.Cancel && await pages.MoveNextAsync().ConfigureAwait(false)) page = pages.Current;
        if (page is Listing { Last: false }) return page;
        _open.TryRemove(step.Listing, out _);
        await pages.DisposeAsync().ConfigureAwait(false);
        return page;
    }
}
