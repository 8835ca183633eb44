namespace Dynamo.Core;

public sealed partial class ListCoordinator
{
    // These overloads serve callers that track only the final deadline, so they never replace unresponsive nodes.
    private static readonly TimeSpan NoTimeout = TimeSpan.FromDays(36_500);

    /// <summary>Creates a listing that waits for unresponsive nodes until its deadline.</summary>
    /// <param name="id">The request's id at this coordinator.</param>
    /// <param name="bucket">The bucket whose keys to list, or null to list buckets.</param>
    /// <param name="view">The cluster view to use for the whole listing.</param>
    /// <param name="deadline">The time at which the listing times out.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ListCoordinator(RequestId id, string? bucket, ClusterView view, Instant deadline)
        : this(id, new ListRequest(bucket, NoTimeout), view, NoTimeout / 4, default) => _deadline = deadline;

    /// <summary>Starts the listing.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Start(Effects effects) => Start(default, effects);

    /// <summary>Handles a node's response.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void OnReply(NodeId from, ListPageReply reply, Effects effects) => OnReply(from, reply, default, effects);

    /// <summary>Ends the listing if its deadline has passed.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void OnTime(Instant now)
    {
        if (now >= _deadline) OnTime(now, new Effects());
    }
}
