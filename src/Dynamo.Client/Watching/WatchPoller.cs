using Akka.Actor;
using Akka.Event;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>Sends the polls of one watch, and resets it when the client has switched clusters.</summary>
/// <remarks>
/// A node resets a cursor from another cluster. That is not enough: the client may switch away and back between two
/// polls, so that the consumer has read from a cluster whose changes the cursor does not cover.
/// </remarks>
/// <param name="send">Sends a poll to any node.</param>
/// <param name="shared">The polls that the client's watches have in flight.</param>
/// <param name="status">The client's status.</param>
/// <param name="log">Receives the first of each series of failures.</param>
internal sealed class WatchPoller(
    Func<WatchRequest, Task<Outcome>> send, SharedPolls shared, ClientStatus status, ILoggingAdapter log)
{
    private int _clusterSwitches = status.ClusterSwitches;
    private bool _isFailing;

    /// <summary>Creates a poller that sends through a client's actor, and throws once that has stopped.</summary>
    public static WatchPoller Of(
        IActorRef client, AsyncRequestTracker requests, SharedPolls shared, ClientStatus status, ILoggingAdapter log)
    {
        return new WatchPoller(Send, shared, status, log);

        Task<Outcome> Send(WatchRequest request)
        {
            ObjectDisposedException.ThrowIf(requests.IsClosed, typeof(DynamoClient));
            return requests.Send(new AsyncRequest(request), client);
        }
    }

    /// <summary>Sends one poll for <see cref="WatchStream"/>.</summary>
    public async Task<Outcome> Poll(WatchRequest request, CancellationToken cancellationToken)
    {
        var mustReset = request.Cursor.Length > 0 && status.ClusterSwitches != _clusterSwitches;
        if (mustReset) request = request with { Cursor = "" };
        var outcome = await shared.Poll(request, send, cancellationToken).ConfigureAwait(false);
        if (outcome is not WatchPage page)
        {
            if (!_isFailing && outcome is not BadRequest && !ReferenceEquals(outcome, RequestRouter.Stopped))
                log.Warning(
                    "The watch on {0} is interrupted, and will be retried: {1}", TypedBucket.Show(request.Bucket),
                    outcome.Message);
            _isFailing = true;
            return outcome;
        }

        _isFailing = false;
        // The consumer loads its state after this page, so earlier switches no longer matter.
        if (page.IsReset || request.Cursor.Length == 0) _clusterSwitches = status.ClusterSwitches;
        return mustReset ? page with { IsReset = true } : page;
    }
}
