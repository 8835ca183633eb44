using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using System.Threading.Channels;
using Dynamo.Core;

namespace Dynamo.Client;

/// <content>Multi-key calls.</content>
/// <remarks>
/// In a multi-key call, each key has its own result. Concurrency adapts to the cluster's load, and a request that is
/// rejected as overloaded is retried until its timeout.
/// <code>
/// await foreach (var cart in client.ReadMany&lt;Cart&gt;("carts", names)) Console.WriteLine(cart.Value);
/// var failed = (await client.WriteMany("carts", carts)).Where(write => !write.IsSuccess);
/// </code>
/// </remarks>
public sealed partial class DynamoClient
{
    /// <summary>Reads many objects from a bucket concurrently. Each key succeeds or fails separately.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="keys">The keys, 1..4096 bytes each.</param>
    /// <param name="options">Overrides of the bucket's properties, applied to each key.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Results to await as a list in input order, or to enumerate as they arrive.</returns>
    public Answers<ReadItem<T>> ReadMany<T>(
        string bucket, IEnumerable<string> keys, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        ReadMany<T>(keys.Select(key => Key.Of(bucket, key)), options, cancellationToken);

    /// <inheritdoc cref="ReadMany{T}(string,IEnumerable{string},GetOptions,CancellationToken)"/>
    /// <summary>Reads many objects concurrently. Each key succeeds or fails separately.</summary>
    public Answers<ReadItem<T>> ReadMany<T>(
        IEnumerable<Key> keys, GetOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return Many(keys, One, static item => IsRejection(item.Error), options?.Timeout, cancellationToken);

        async Task<ReadItem<T>> One(Key key, CancellationToken cancel)
        {
            try
            {
                var seen = await ReadOrThrow(key, options ?? GetOptions.None, CallWithoutRetries(options?.Timeout), cancel).ConfigureAwait(false);
                return new ReadItem<T>(key, ValueOf(seen) is { } value ? _format.Read<T>(key, value) : default);
            }
            catch (Exception fault) when (fault is DynamoException or FormatException)
            {
                return new ReadItem<T>(key, default, fault);
            }
        }
    }

    /// <summary>Writes many objects to a bucket concurrently, each replacing its key's current value.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="items">The objects by key, such as a dictionary.</param>
    /// <param name="options">Overrides of the bucket's properties, applied to each key.</param>
    /// <param name="cancellationToken">Cancels the call. Writes already sent may still take effect.</param>
    /// <returns>Results to await as a list in input order, or to enumerate as they arrive.</returns>
    public Answers<WriteAnswer> WriteMany<T>(
        string bucket, IEnumerable<KeyValuePair<string, T>> items, PutOptions? options = null,
        CancellationToken cancellationToken = default) =>
        WriteMany(items.Select(item => KeyValuePair.Create(Key.Of(bucket, item.Key), item.Value)), options, cancellationToken);

    /// <inheritdoc cref="WriteMany{T}(string,IEnumerable{KeyValuePair{string,T}},PutOptions,CancellationToken)"/>
    /// <summary>Writes many objects concurrently, each replacing its key's current value.</summary>
    public Answers<WriteAnswer> WriteMany<T>(
        IEnumerable<KeyValuePair<Key, T>> items, PutOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(items);
        return Many(items, One, static result => result.Outcome is Overloaded, options?.Timeout, cancellationToken);

        async Task<WriteAnswer> One(KeyValuePair<Key, T> item, CancellationToken cancel)
        {
            ArgumentNullException.ThrowIfNull(item.Value, nameof(items));
            var value = ToValue(item.Key, item.Value);
            try
            {
                var (_, written) = await Replace(item.Key, _ => value, _ => options ?? PutOptions.None, CallWithoutRetries(options?.Timeout), cancel)
                    .ConfigureAwait(false);
                return written!;
            }
            catch (DynamoException fault)
            {
                return new WriteAnswer(item.Key, fault.Outcome);
            }
        }
    }

    /// <summary>Reads the values and causal contexts of many keys in a bucket concurrently.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="keys">The keys, 1..4096 bytes each.</param>
    /// <param name="options">Overrides of the bucket's properties, applied to each key.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Results to await as a list in input order, or to enumerate as they arrive.</returns>
    public Answers<ReadAnswer> GetMany(
        string bucket, IEnumerable<string> keys, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        GetMany(keys.Select(key => Key.Of(bucket, key)), options, cancellationToken);

    /// <inheritdoc cref="GetMany(string,IEnumerable{string},GetOptions,CancellationToken)"/>
    /// <summary>Reads the values and causal contexts of many keys concurrently.</summary>
    public Answers<ReadAnswer> GetMany(
        IEnumerable<Key> keys, GetOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return Many(
            keys, (key, cancel) => Get(key, cancel, options), static result => result.Outcome is Overloaded, options?.Timeout,
            cancellationToken);
    }

    /// <summary>Executes many puts concurrently, each with its own context and options.</summary>
    /// <param name="puts">The puts.</param>
    /// <param name="cancellationToken">Cancels the call. Writes already sent may still take effect.</param>
    /// <returns>Results to await as a list in input order, or to enumerate as they arrive.</returns>
    public Answers<WriteAnswer> PutMany(IEnumerable<Put> puts, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(puts);
        return Many(
            puts, (put, cancel) => Put(put.Key, put.Value, put.Context, cancel, put.Options),
            static result => result.Outcome is Overloaded, null, cancellationToken);
    }

    // The concurrency window must see every overload rejection, so the individual calls do not retry.
    private Call CallWithoutRetries(TimeSpan? timeout) => new(timeout ?? Timeout) { RetriesOnOverload = false };

    private static bool IsRejection(Exception? error) => error is DynamoException { Outcome: Overloaded };

    private Answers<TResult> Many<TItem, TResult>(
        IEnumerable<TItem> items, Func<TItem, CancellationToken, Task<TResult>> execute, Func<TResult, bool> isRejection,
        TimeSpan? timeout, CancellationToken cancellationToken) =>
        new(
            new MultiKeyExecutor<TItem, TResult>(items, execute, isRejection, timeout ?? Timeout).Execute, cancellationToken);
}

/// <summary>Executes one request per item, with adaptive concurrency.</summary>
/// <param name="items">The items.</param>
/// <param name="execute">Executes the request for an item. It is called again after a rejection.</param>
/// <param name="isRejection">Returns whether a result is an overload rejection, which had no effect.</param>
/// <param name="timeout">The time for which a rejected request is retried.</param>
internal sealed class MultiKeyExecutor<TItem, TResult>(
    IEnumerable<TItem> items, Func<TItem, CancellationToken, Task<TResult>> execute, Func<TResult, bool> isRejection, TimeSpan timeout)
{
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(500);

    private static TimeSpan Now => TimeSpan.FromMilliseconds(Environment.TickCount64);

    /// <summary>Yields the results in completion order, each with its item's index.</summary>
    public async IAsyncEnumerable<(int Index, TResult Answer)> Execute([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var remaining = items.GetEnumerator();
        var window = new ConcurrencyWindow();
        var completions = Channel.CreateUnbounded<Completion>(new UnboundedChannelOptions { SingleReader = true });
        var (next, inFlight, hasMore) = (0, 0, true);
        try
        {
            while (true)
            {
                while (hasMore && inFlight < window.Size && (hasMore = remaining.MoveNext()))
                {
                    inFlight++;
                    Begin(new Request(next++, remaining.Current, Now + timeout), TimeSpan.Zero);
                }

                if (inFlight == 0) yield break;
                var completion = await completions.Reader.ReadAsync(cancellationToken).ConfigureAwait(false);
                var result = await completion.Answer.ConfigureAwait(false);
                if (isRejection(result))
                {
                    window.OnRejection(completion.Number);
                    var pause = BackoffAfter(completion.Request.Rejections);
                    if (Now + pause < completion.Request.Deadline)
                    {
                        Begin(completion.Request with { Rejections = completion.Request.Rejections + 1 }, pause);
                        continue;
                    }
                }

                window.OnResponse();
                inFlight--;
                yield return (completion.Request.Index, result);
            }
        }
        finally
        {
            await abandoned.CancelAsync().ConfigureAwait(false);
        }

        void Begin(Request request, TimeSpan pause) => _ = Run(request, window.Begin(), pause);

        async Task Run(Request request, long number, TimeSpan pause)
        {
            var result = ExecuteAfter(request, pause, abandoned.Token);
            await ((Task)result).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            completions.Writer.TryWrite(new Completion(request, number, result));
        }
    }

    private async Task<TResult> ExecuteAfter(Request request, TimeSpan pause, CancellationToken cancellationToken)
    {
        if (pause > TimeSpan.Zero) await Task.Delay(pause, cancellationToken).ConfigureAwait(false);
        return await execute(request.Item, cancellationToken).ConfigureAwait(false);
    }

    // Exponential backoff with jitter, so that requests that were rejected together are not retried together.
    private static TimeSpan BackoffAfter(int rejections)
    {
        var backoff = InitialBackoff * (1 << Math.Min(rejections, 10));
        return (backoff < MaxBackoff ? backoff : MaxBackoff) * (0.5 + Random.Shared.NextDouble());
    }

    private sealed record Request(int Index, TItem Item, TimeSpan Deadline, int Rejections = 0);

    private sealed record Completion(Request Request, long Number, Task<TResult> Answer);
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

/// <summary>The result for one object of a multi-key read or an index query.</summary>
/// <typeparam name="T">The object's type.</typeparam>
public sealed class ReadItem<T>
{
    private readonly T? _value;

    internal ReadItem(Key key, T? value, Exception? error = null) => (Key, _value, Error) = (key, value, error);

    /// <summary>The key.</summary>
    public Key Key { get; }

    /// <summary>The key's name as a string, without its bucket.</summary>
    public string Name => Key.NameText;

    /// <summary>
    /// The error, or null on success: a <see cref="DynamoException"/> if the read failed, or a
    /// <see cref="FormatException"/> if the value could not be deserialized.
    /// </summary>
    public Exception? Error { get; }

    /// <summary>The object, or <c>default</c> (null for reference types) if the key was not found.</summary>
    /// <exception cref="DynamoException">The read failed.</exception>
    /// <exception cref="FormatException">The stored value cannot be deserialized as this type.</exception>
    public T? Value
    {
        get
        {
            if (Error is not null) ExceptionDispatchInfo.Throw(Error);
            return _value;
        }
    }
}

/// <summary>
/// The results of a multi-key call. Use <c>await</c> for a list in input order, or <c>await foreach</c> to process the
/// results as they arrive.
/// </summary>
/// <remarks>
/// Execution is deferred, and each await or enumeration sends all requests again. A slow consumer applies backpressure:
/// no more results are buffered than there were requests in flight.
/// </remarks>
/// <typeparam name="T">The result type for one key.</typeparam>
public sealed class Answers<T> : IAsyncEnumerable<T>
{
    private readonly Func<CancellationToken, IAsyncEnumerable<(int Index, T Answer)>> _execute;
    private readonly CancellationToken _cancel;

    internal Answers(
        Func<CancellationToken, IAsyncEnumerable<(int Index, T Answer)>> execute, CancellationToken cancel) =>
        (_execute, _cancel) = (execute, cancel);

    /// <summary>Executes the requests and returns all results in input order.</summary>
    public async Task<IReadOnlyList<T>> ToListAsync()
    {
        var results = new List<(int Index, T Answer)>();
        await foreach (var result in _execute(_cancel).ConfigureAwait(false)) results.Add(result);
        results.Sort(static (a, b) => a.Index.CompareTo(b.Index));
        return [.. results.Select(static a => a.Answer)];
    }

    /// <summary>Returns the awaiter of <see cref="ToListAsync"/>, so that the results can be awaited.</summary>
    public TaskAwaiter<IReadOnlyList<T>> GetAwaiter() => ToListAsync().GetAwaiter();

    /// <inheritdoc/>
    public async IAsyncEnumerator<T> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(_cancel, cancellationToken);
        await foreach (var (_, result) in _execute(either.Token).ConfigureAwait(false)) yield return result;
    }
}
