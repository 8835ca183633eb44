using System.Runtime.CompilerServices;
using System.Threading.Channels;

namespace Dynamo.Client;

/// <summary>Executes one request per item, with adaptive concurrency.</summary>
/// <param name="items">The items.</param>
/// <param name="execute">Executes the request for an item. It is called again after a rejection.</param>
/// <param name="isRejection">Returns whether a result is an overload rejection, which had no effect.</param>
/// <param name="timeout">The time for which a rejected request is retried.</param>
/// <param name="time">The clock of the retries.</param>
internal sealed class MultiKeyExecutor<TItem, TResult>(
    IEnumerable<TItem> items, Func<TItem, CancellationToken, Task<TResult>> execute, Func<TResult, bool> isRejection,
    TimeSpan timeout, TimeProvider time)
{
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(500);

    private TimeSpan Now => time.GetElapsedTime(0);

    /// <summary>Returns an item's key, if items with the same key must run in input order; else null.</summary>
    public Func<TItem, object>? KeyOf { get; init; }

    /// <summary>Yields the results in completion order, each with its item's index.</summary>
    public async IAsyncEnumerable<(int Index, TResult Result)> Execute([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var remaining = items.GetEnumerator();
        var window = new ConcurrencyWindow();
        var completions = Channel.CreateUnbounded<Completion>(new UnboundedChannelOptions { SingleReader = true });
        // For each key with a request in flight, the later items. They count towards the window.
        var waiting = new Dictionary<object, Queue<Request>>();
        var (next, inFlight, hasMore) = (0, 0, true);
        try
        {
            while (true)
            {
                while (hasMore && inFlight < window.Size && (hasMore = remaining.MoveNext()))
                {
                    inFlight++;
                    BeginOrQueue(new Request(next++, remaining.Current, Now + timeout));
                }

                if (inFlight == 0) yield break;
                var completion = await completions.Reader.ReadAsync(cancellationToken).ConfigureAwait(false);
                var result = await completion.Result.ConfigureAwait(false);
                if (isRejection(result))
                {
                    window.OnRejection(completion.Sequence);
                    var pause = BackoffAfter(completion.Request.Rejections);
                    if (Now + pause < completion.Request.Deadline)
                    {
                        Begin(completion.Request with { Rejections = completion.Request.Rejections + 1 }, pause);
                        continue;
                    }
                }

                window.OnResponse();
                inFlight--;
                BeginNextAfter(completion.Request);
                yield return (completion.Request.Index, result);
            }
        }
        finally
        {
            await abandoned.CancelAsync().ConfigureAwait(false);
        }

        void BeginOrQueue(Request request)
        {
            if (KeyOf?.Invoke(request.Item) is { } key && !waiting.TryAdd(key, [])) waiting[key].Enqueue(request);
            else Begin(request, TimeSpan.Zero);
        }

        void BeginNextAfter(Request request)
        {
            if (KeyOf?.Invoke(request.Item) is not { } key) return;
            if (waiting[key].TryDequeue(out var later)) Begin(later with { Deadline = Now + timeout }, TimeSpan.Zero);
            else waiting.Remove(key);
        }

        void Begin(Request request, TimeSpan pause) => _ = Run(request, window.Begin(), pause);

        async Task Run(Request request, long sequence, TimeSpan pause)
        {
            var result = ExecuteAfter(request, pause, abandoned.Token);
            await ((Task)result).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            completions.Writer.TryWrite(new Completion(request, sequence, result));
        }
    }

    private async Task<TResult> ExecuteAfter(Request request, TimeSpan pause, CancellationToken cancellationToken)
    {
        if (pause > TimeSpan.Zero) await Task.Delay(pause, time, cancellationToken).ConfigureAwait(false);
        return await execute(request.Item, cancellationToken).ConfigureAwait(false);
    }

    // Exponential backoff with jitter, so that requests that were rejected together are not retried together.
    private static TimeSpan BackoffAfter(int rejections)
    {
        var backoff = InitialBackoff * (1 << Math.Min(rejections, 10));
        return (backoff < MaxBackoff ? backoff : MaxBackoff) * (0.5 + Random.Shared.NextDouble());
    }

    private sealed record Request(int Index, TItem Item, TimeSpan Deadline, int Rejections = 0);

    private sealed record Completion(Request Request, long Sequence, Task<TResult> Result);
}

/// <summary>The adaptive limit on the requests that one multi-key call has in flight.</summary>
/// <remarks>
/// The window starts at half of the nodes' default <c>min-in-flight</c> (64), below which they shed no load. It doubles
/// with each round of responses until the first rejection, then grows by one per round. A rejection halves it, unless
/// the request was sent before the previous decrease.
/// Source: Chiu and Jain, Analysis of the Increase and Decrease Algorithms for Congestion Avoidance (1989).
/// </remarks>
internal sealed class ConcurrencyWindow
{
    private const int InitialSize = 32, MaxSize = 256, MinResponsesPerRound = 16;
    private int _responsesInRound;
    private long _lastSequence, _halvedAt;

    /// <summary>The maximum number of requests in flight.</summary>
    public int Size { get; private set; } = InitialSize;

    /// <summary>Returns the sequence number for a request that is being sent.</summary>
    public long Begin() => ++_lastSequence;

    /// <summary>Records a completed request, whether it succeeded or failed.</summary>
    public void OnResponse()
    {
        if (_halvedAt > 0 && ++_responsesInRound < Math.Max(Size, MinResponsesPerRound)) return;
        _responsesInRound = 0;
        if (Size < MaxSize) Size++;
    }

    /// <summary>Records that the request with the given sequence number was rejected as overloaded.</summary>
    public void OnRejection(long request)
    {
        if (request <= _halvedAt) return;
        (_halvedAt, _responsesInRound, Size) = (_lastSequence, 0, Math.Max(1, Size / 2));
    }
}
