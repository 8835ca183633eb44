using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>Coalesces the identical polls of a client's watches into one request. Thread-safe.</summary>
/// <remarks>
/// A node gives the same cursor to all watchers of a bucket and prefix that are up to date, so their next polls are
/// identical. A response depends only on the cursor, not on when it was requested, so it is valid for each of them.
/// </remarks>
internal sealed class SharedPolls
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, (WatchRequest Request, Task<Outcome> Response)> _byCursor = [];

    /// <summary>Waits for the response to an identical poll in flight, or else sends the poll.</summary>
    /// <param name="request">The poll.</param>
    /// <param name="send">
    /// Sends a poll. Its task must run continuations asynchronously, so that no consumer can block the others.
    /// </param>
    /// <param name="cancellationToken">Cancels this caller's wait, but not the request.</param>
    public async Task<Outcome> Poll(
        WatchRequest request, Func<WatchRequest, Task<Outcome>> send, CancellationToken cancellationToken)
    {
        var response = Join(request, send);
        try
        {
            return await response.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            lock (_lock)
            {
                if (_byCursor.GetValueOrDefault(request.Cursor).Response == response) _byCursor.Remove(request.Cursor);
            }
        }
    }

    private Task<Outcome> Join(WatchRequest request, Func<WatchRequest, Task<Outcome>> send)
    {
        // A watch without a cursor starts now, so it must not get the position of an earlier request.
        if (request.Cursor.Length == 0) return send(request);
        lock (_lock)
        {
            if (_byCursor.TryGetValue(request.Cursor, out var open) && open.Request.Equals(request))
                return open.Response;
            var response = send(request);
            _byCursor[request.Cursor] = (request, response);
            return response;
        }
    }
}
