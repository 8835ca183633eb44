using System.Runtime.CompilerServices;
using Dynamo.Core;

namespace Dynamo.Client;

/// <content>Secondary index queries that return objects.</content>
public sealed partial class DynamoClient
{
    // Well below the 64 requests at which nodes may shed load. It also bounds the values buffered for a slow consumer.
    private const int ReadAhead = 16;

    /// <summary>Streams the objects that have a given term in a secondary index.</summary>
    /// <remarks>
    /// Objects are read on demand, several at a time, as by <see cref="Read{T}(Key,CancellationToken)"/>. Those that no
    /// longer have the term are skipped. An object that cannot be read is returned with its
    /// <see cref="ReadItem{T}.Error"/> set, and its <see cref="ReadItem{T}.Value"/> throws.
    /// <code>
    /// await foreach (var order in client.Find&lt;Order&gt;("orders", "customer", id)) Console.WriteLine(order.Value);
    /// </code>
    /// </remarks>
    /// <param name="bucket">The bucket. For one in a bucket type, use <see cref="TypedBucket.Name"/>.</param>
    /// <param name="field">The index field, as registered with <see cref="Indexing"/>.</param>
    /// <param name="term">The term to match, of the field's type, such as a string, integer or timestamp.</param>
    /// <param name="cancellationToken">Cancels the query.</param>
    /// <returns>The matching objects, ordered by key.</returns>
    /// <exception cref="DynamoException">The query failed, and the results so far are incomplete.</exception>
    /// <exception cref="InvalidOperationException">The field is not registered in the client's options.</exception>
    /// <exception cref="ArgumentException">The term's type does not match the field's.</exception>
    public IAsyncEnumerable<ReadItem<T>> Find<T>(
        string bucket, string field, object term, CancellationToken cancellationToken = default) =>
        Find<T>(bucket, field, term, term, cancellationToken);

    /// <summary>Streams the objects whose terms are in a range. An object appears once per matching term.</summary>
    /// <inheritdoc cref="Find{T}(string,string,object,CancellationToken)"/>
    /// <param name="bucket">The bucket. For one in a bucket type, use <see cref="TypedBucket.Name"/>.</param>
    /// <param name="field">The index field.</param>
    /// <param name="from">The inclusive lower bound. Strings are ordered by their UTF-8 bytes.</param>
    /// <param name="to">The inclusive upper bound.</param>
    /// <param name="cancellationToken">Cancels the query.</param>
    /// <returns>The matching objects, ordered by term.</returns>
    public IAsyncEnumerable<ReadItem<T>> Find<T>(
        string bucket, string field, object from, object to, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(bucket);
        ArgumentNullException.ThrowIfNull(field);
        ArgumentNullException.ThrowIfNull(from);
        ArgumentNullException.ThrowIfNull(to);
        var indexed = _indexes.GetValueOrDefault(bucket)?.Find(field) ?? throw new InvalidOperationException(
            $"{TypedBucket.Show(bucket)} has no index field '{field}'. Define it in the client's options with "
            + $".Index<{typeof(T).Name}>({BucketArguments(bucket)}, \"{field}\", x => …).");
        var range = new IndexRange(bucket, indexed.StoredName, indexed.TermOf(from), indexed.TermOf(to));
        return ReadMatches<T>(range, cancellationToken);
    }

    private async IAsyncEnumerable<ReadItem<T>> ReadMatches<T>(
        IndexRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var matches = ScanIndex(range, abandoned.Token).GetAsyncEnumerator(CancellationToken.None);
        var reading = new Queue<Task<ReadItem<T>?>>();
        try
        {
            for (var hasMore = true; ;)
            {
                while (hasMore && reading.Count < ReadAhead
                       && (hasMore = await matches.MoveNextAsync().ConfigureAwait(false)))
                    reading.Enqueue(ReadMatch<T>(range, matches.Current, abandoned.Token));
                if (!reading.TryDequeue(out var next)) yield break;
                if (await next.ConfigureAwait(false) is { } item) yield return item;
            }
        }
        finally
        {
            await abandoned.CancelAsync().ConfigureAwait(false);
            foreach (var rest in reading) await ((Task)rest).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await matches.DisposeAsync().ConfigureAwait(false);
        }
    }

    // Returns null if the object no longer has the term.
    private async Task<ReadItem<T>?> ReadMatch<T>(
        IndexRange range, IndexPlace match, CancellationToken cancellationToken)
    {
        if (!Key.TryIn(range.Bucket, match.Name.Span, out var key)) return null;
        try
        {
            var read = await ReadOrThrow(key, GetOptions.None, new Call(Timeout), cancellationToken)
                .ConfigureAwait(false);
            if (ValueOf(read) is not { } value) return null;
            if (read.Merged is not null) value = WithIndexTerms(key, value);
            return IndexRows.Has(value, range.Field, match.Term.Span)
                ? new ReadItem<T>(key, _format.Read<T>(key, value)) : null;
        }
        catch (Exception fault) when (fault is DynamoException or FormatException)
        {
            return new ReadItem<T>(key, default, fault);
        }
    }

    // Serializes an object and adds its index terms.
    private Value ToValue<T>(Key key, T item) => WithIndexTerms(key, _format.Write(item), item);

    // Adds the index terms. Every value that a typed call stores passes through here, including merged values.
    private Value WithIndexTerms(Key key, Value value, object? item = null) =>
        _indexes.TryGetValue(key.Bucket, out var index) ? index.AddTerms(value, item, _format) : value;
}
