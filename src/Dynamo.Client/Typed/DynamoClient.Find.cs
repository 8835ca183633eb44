using System.Runtime.CompilerServices;
using Dynamo.Core;

namespace Dynamo.Client;

/// <content>Secondary index queries that return objects.</content>
public sealed partial class DynamoClient
{
    // Well below the 64 requests at which nodes may shed load. It also bounds the values buffered for a slow consumer.
    private const int ReadAhead = 16;

    // Returns the result for an index match, or null to skip the match.
    private delegate Task<TItem?> MatchReader<TItem>(IndexPlace match, CancellationToken cancellationToken)
        where TItem : class;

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
    [EditorBrowsable(EditorBrowsableState.Never)]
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
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IAsyncEnumerable<ReadItem<T>> Find<T>(
        string bucket, string field, object from, object to, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(bucket);
        ArgumentNullException.ThrowIfNull(field);
        ArgumentNullException.ThrowIfNull(from);
        ArgumentNullException.ThrowIfNull(to);
        var indexed = FieldOf(bucket, field, typeof(T).Name);
        if (indexed.IsComposite)
            throw new ArgumentException($"'{field}' is a composite index. Query it with FindAsync.", nameof(field));
        var range = new IndexRange(bucket, indexed.StoredName, indexed.TermOf(from), indexed.TermOf(to));
        return ReadMatches<ReadItem<T>>(
            token => ScanIndex(range, token), (match, token) => ReadMatch<T>(range, match, token), cancellationToken);
    }

    private IndexedField FieldOf(string bucket, string field, string typeName) =>
        _indexes.GetValueOrDefault(bucket)?.Find(field) ?? throw new InvalidOperationException(
            $"{TypedBucket.Show(bucket)} has no index field '{field}'. Define it in the client's options with "
            + $".Index<{typeName}>({BucketArguments(bucket)}, \"{field}\", x => …).");

    // Reads several matches at a time, and returns the results in the order of the matches.
    private static async IAsyncEnumerable<TItem> ReadMatches<TItem>(
        Func<CancellationToken, IAsyncEnumerable<IndexPlace>> scan, MatchReader<TItem> read,
        [EnumeratorCancellation] CancellationToken cancellationToken)
        where TItem : class
    {
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var matches = scan(abandoned.Token).GetAsyncEnumerator(CancellationToken.None);
        var reading = new Queue<Task<TItem?>>();
        try
        {
            for (var hasMore = true; ;)
            {
                while (hasMore && reading.Count < ReadAhead
                       && (hasMore = await matches.MoveNextAsync().ConfigureAwait(false)))
                    reading.Enqueue(read(matches.Current, abandoned.Token));
                if (!reading.TryDequeue(out var next)) yield break;
                var item = await next.ConfigureAwait(false);
                cancellationToken.ThrowIfCancellationRequested();
                if (item is not null) yield return item;
            }
        }
        finally
        {
            await abandoned.CancelAsync().ConfigureAwait(false);
            foreach (var rest in reading) await ((Task)rest).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await matches.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task<ReadItem<T>?> ReadMatch<T>(
        IndexRange range, IndexPlace match, CancellationToken cancellationToken)
    {
        if (!Key.TryIn(range.Bucket, match.Name.Span, out var key)) return null;
        try
        {
            return await ReadIfMatching(key, range.Field, match, cancellationToken).ConfigureAwait(false) is { } read
                ? new ReadItem<T>(key, _format.Read<T>(key, ValueOf(read)!))
                : null;
        }
        catch (Exception fault) when (fault is DynamoException or FormatException)
        {
            return new ReadItem<T>(key, default, fault);
        }
    }

    // Returns null if the object is gone or no longer has the term. The terms are derived from the object again,
    // because a client that does not declare the index keeps the old ones when it updates the object.
    private async Task<ReadAnswer?> ReadIfMatching(
        Key key, string field, IndexPlace match, CancellationToken cancellationToken)
    {
        var read = await ReadOrThrow(key, GetOptions.None, new Call(Timeout, Time), cancellationToken)
            .ConfigureAwait(false);
        if (ValueOf(read) is not { } value) return null;
        return IndexField.IsBuiltIn(field) || IndexRows.Has(WithIndexTerms(key, value), field, match.Term.Span)
            ? read
            : null;
    }

    // Serializes an object and adds its index terms.
    private Value ToValue<T>(Key key, T item) => WithIndexTerms(key, RawBytes.Write(_format, item), item);

    // Adds the index terms. Every value that a typed call stores passes through here, including merged values.
    private Value WithIndexTerms(Key key, Value value, object? item = null) =>
        _indexes.TryGetValue(key.Bucket, out var index) ? index.AddTerms(value, item, _format) : value;
}
