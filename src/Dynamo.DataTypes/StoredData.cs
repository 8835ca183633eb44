using System.Text;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The name of a data type in a cluster, and what can be done with each.</summary>
public abstract class StoredData
{
    private readonly DataTypeStore _store;
    private readonly Key _key;
    private readonly string? _version;

    private protected StoredData(DataTypeStore store, Key key, DataKind kind, string? version = null)
    {
        ArgumentNullException.ThrowIfNull(key);
        Key = key.ToPlain();
        if (!Key.TryCreateData(
            TypedBucket.TypeOf(Key.Bucket), TypedBucket.BucketOf(Key.Bucket), Key.Name, out _key, out var wrong))
            throw new ArgumentException(wrong, nameof(key));
        (_store, Root, _version) = (store, DataPath.Root(kind), version);
    }

    /// <summary>The key.</summary>
    public Key Key { get; }

    private protected DataPath Root { get; }

    private protected DataTypeStore Store => _store;

    /// <summary>Whether removes take what somebody has seen who saw that there was nothing.</summary>
    private protected bool HasSeenNothing => _version is "";

    /// <summary>Deletes it with all that is in it. What somebody else adds at the same moment stays.</summary>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Ends the waiting; it may take effect.</param>
    /// <exception cref="DynamoException">It has failed.</exception>
    public Task Delete(PutOptions? options = null, CancellationToken cancellationToken = default) =>
        HasSeenNothing ? Task.CompletedTask
            : Change(new DataUpdate(Root.Kind).Remove(Root), options, cancellationToken);

    /// <inheritdoc cref="Delete(PutOptions,CancellationToken)"/>
    public Task Delete(CancellationToken cancellationToken) => Delete(null, cancellationToken);

    private protected async Task<(DataValue? Value, string Version)> ReadWithVersion(
        GetOptions? options, CancellationToken cancellationToken) =>
        await _store.Read(Key, _key, options, cancellationToken).ConfigureAwait(false) is Found found
            && DataValue.Of(found.Siblings, Root.Kind) is { } value
                ? (value, SeenVersion.Write(found.Context)) : (null, "");

    private protected async Task<bool> Has(
        ReadOnlyMemory<byte> element, GetOptions? options, CancellationToken cancellationToken) =>
        await _store.Read(Key, _key.At(Root.Of(element.Span, out _)), options, cancellationToken)
            .ConfigureAwait(false) is Found;

    private protected Task Change(DataUpdate update, PutOptions? options, CancellationToken cancellationToken)
    {
        if (update.Count == 0) return Task.CompletedTask;
        var context = SeenVersion.Read(_version);
        return _store.Write(
            Key, asked => update.ToRequest(_key, context, asked), !update.Counts, options, cancellationToken);
    }

    // Many elements go in several updates, each of which is small enough for every node.
    private protected async Task ChangeAll<T>(
        IEnumerable<T> elements, Func<DataUpdate, T, int> change, PutOptions? options,
        CancellationToken cancellationToken)
    {
        const int most = 1000, mostBytes = 128 * 1024;
        ArgumentNullException.ThrowIfNull(elements);
        var (update, bytes) = (new DataUpdate(Root.Kind), 0);
        foreach (var element in elements)
        {
            bytes += change(update, element);
            if (update.Count < most && bytes < mostBytes) continue;
            await Change(update, options, cancellationToken).ConfigureAwait(false);
            (update, bytes) = (new DataUpdate(Root.Kind), 0);
        }

        await Change(update, options, cancellationToken).ConfigureAwait(false);
    }
}

/// <summary>A set in a cluster, of whichever kind.</summary>
public abstract class StoredElements : StoredData
{
    private protected StoredElements(DataTypeStore store, Key key, DataKind kind, string? version = null)
        : base(store, key, kind, version)
    {
    }

    /// <summary>Adds an element. It is there once, however often it is added.</summary>
    /// <param name="element">The element.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Ends the waiting; it may take effect.</param>
    /// <exception cref="DynamoException">It has failed.</exception>
    public Task Add(string element, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        Add([element], options, cancellationToken);

    /// <inheritdoc cref="Add(string,PutOptions,CancellationToken)"/>
    public Task Add(string element, CancellationToken cancellationToken) => Add(element, null, cancellationToken);

    /// <summary>Adds bytes.</summary>
    /// <inheritdoc cref="Add(string,PutOptions,CancellationToken)"/>
    public Task Add(
        ReadOnlyMemory<byte> element, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        Change(new DataUpdate(Root.Kind).Add(Root, element.Span), options, cancellationToken);

    /// <summary>Adds elements, of many a thousand at a time.</summary>
    /// <inheritdoc cref="Add(string,PutOptions,CancellationToken)"/>
    /// <param name="elements">The elements.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Ends the waiting; it may take effect.</param>
    public Task Add(
        IEnumerable<string> elements, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        ChangeAll(elements, AddTo, options, cancellationToken);

    /// <summary>Reads all elements; none when there is no such set.</summary>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="DynamoException">It has failed.</exception>
    public async Task<SeenSet> Get(GetOptions? options = null, CancellationToken cancellationToken = default)
    {
        var (value, version) = await ReadWithVersion(options, cancellationToken).ConfigureAwait(false);
        return new SeenSet(value, version);
    }

    /// <inheritdoc cref="Get(GetOptions,CancellationToken)"/>
    public Task<SeenSet> Get(CancellationToken cancellationToken) => Get(null, cancellationToken);

    /// <summary>Whether an element is there. It reads that alone, however large the set is.</summary>
    /// <param name="element">The element.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="DynamoException">It has failed.</exception>
    public Task<bool> Contains(
        string element, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        Contains(Encoding.UTF8.GetBytes(element), options, cancellationToken);

    /// <inheritdoc cref="Contains(string,GetOptions,CancellationToken)"/>
    public Task<bool> Contains(string element, CancellationToken cancellationToken) =>
        Contains(element, null, cancellationToken);

    /// <inheritdoc cref="Contains(string,GetOptions,CancellationToken)"/>
    public Task<bool> Contains(
        ReadOnlyMemory<byte> element, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        Has(element, options, cancellationToken);

    private int AddTo(DataUpdate update, string element)
    {
        var bytes = Encoding.UTF8.GetBytes(element);
        update.Add(Root, bytes);
        return bytes.Length;
    }
}

/// <summary>A set in a cluster: elements that are added and removed.</summary>
/// <remarks>
/// A remove takes what the cluster shows when it arrives, or with <see cref="AsOf(SeenSet)"/> what somebody has read
/// before. What is added beside it stays.
/// </remarks>
public sealed class StoredSet : StoredElements
{
    internal StoredSet(DataTypeStore store, Key key, string? version)
        : base(store, key, DataKind.Set, version)
    {
    }

    /// <summary>The same set, whose removes take what a read has shown, and nothing that came after it.</summary>
    /// <remarks>
    /// <code>
    /// var cart = await client.Set("carts", "alice").Get();
    /// await client.Set("carts", "alice").AsOf(cart).Remove("milk");      // milk that was put in meanwhile stays
    /// </code>
    /// </remarks>
    /// <param name="seen">What was read.</param>
    public StoredSet AsOf(SeenSet seen)
    {
        ArgumentNullException.ThrowIfNull(seen);
        return AsOf(seen.Version);
    }

    /// <summary>The same for who has only kept the <see cref="SeenSet.Version"/>, in a page for instance.</summary>
    /// <param name="version">The version.</param>
    /// <exception cref="ArgumentException">It is none.</exception>
    public StoredSet AsOf(string version) => new(Store, Key, SeenVersion.Checked(version));

    /// <summary>Removes an element; nothing happens when it is not there.</summary>
    /// <inheritdoc cref="StoredElements.Add(string,PutOptions,CancellationToken)"/>
    public Task Remove(string element, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        Remove([element], options, cancellationToken);

    /// <inheritdoc cref="Remove(string,PutOptions,CancellationToken)"/>
    public Task Remove(string element, CancellationToken cancellationToken) => Remove(element, null, cancellationToken);

    /// <summary>Removes bytes; nothing happens when they are not there.</summary>
    /// <inheritdoc cref="StoredElements.Add(string,PutOptions,CancellationToken)"/>
    public Task Remove(
        ReadOnlyMemory<byte> element, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        HasSeenNothing ? Task.CompletedTask
            : Change(new DataUpdate(Root.Kind).Remove(Root, element.Span), options, cancellationToken);

    /// <summary>Removes elements, of many a thousand at a time.</summary>
    /// <inheritdoc cref="StoredElements.Add(IEnumerable{string},PutOptions,CancellationToken)"/>
    public Task Remove(
        IEnumerable<string> elements, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        HasSeenNothing ? Task.CompletedTask : ChangeAll(elements, RemoveFrom, options, cancellationToken);

    private int RemoveFrom(DataUpdate update, string element)
    {
        var bytes = Encoding.UTF8.GetBytes(element);
        update.Remove(Root, bytes);
        return bytes.Length;
    }
}

/// <summary>A set in a cluster whose elements stay.</summary>
public sealed class StoredGrowOnlySet : StoredElements
{
    internal StoredGrowOnlySet(DataTypeStore store, Key key)
        : base(store, key, DataKind.GrowOnlySet)
    {
    }
}

/// <summary>A counter in a cluster.</summary>
public sealed class StoredCounter
{
    private readonly DataTypeStore _store;

    internal StoredCounter(DataTypeStore store, Key key)
    {
        ArgumentNullException.ThrowIfNull(key);
        (_store, Key) = (store, key.ToPlain());
    }

    /// <summary>The key.</summary>
    public Key Key { get; }

    /// <summary>Adds to it.</summary>
    /// <param name="delta">What to add; negative takes away.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Ends the waiting; it may count.</param>
    /// <exception cref="DynamoException">
    /// It has failed; whoever tries again when it <see cref="DynamoException.MayTakeEffect"/> may count twice.
    /// </exception>
    public Task Increment(long delta = 1, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        _store.Write(Key, asked => new IncrementRequest(Key, delta, asked), false, options, cancellationToken);

    /// <inheritdoc cref="Increment(long,PutOptions,CancellationToken)"/>
    public Task Increment(long delta, CancellationToken cancellationToken) => Increment(delta, null, cancellationToken);

    /// <summary>What it stands at; 0 when nobody has counted.</summary>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="DynamoException">It has failed.</exception>
    /// <exception cref="FormatException">There is a value, and no counter.</exception>
    /// <exception cref="OverflowException">The number does not fit.</exception>
    public async Task<long> Get(GetOptions? options = null, CancellationToken cancellationToken = default) =>
        await _store.Read(Key, Key, options, cancellationToken).ConfigureAwait(false) is not Found found ? 0
            : Core.Counter.ValueOf(found.Siblings) is { } number ? checked((long)number)
            : throw new FormatException($"{Key} holds a value and no counter.");

    /// <inheritdoc cref="Get(GetOptions,CancellationToken)"/>
    public Task<long> Get(CancellationToken cancellationToken) => Get(null, cancellationToken);
}

/// <summary>Counts in a cluster how many different things were added, without keeping them.</summary>
public sealed class StoredDistinctCount : StoredData
{
    internal StoredDistinctCount(DataTypeStore store, Key key)
        : base(store, key, DataKind.HyperLogLog)
    {
    }

    /// <summary>Adds a thing; added again it counts no more.</summary>
    /// <param name="thing">The thing.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Ends the waiting; it may take effect.</param>
    /// <exception cref="DynamoException">It has failed.</exception>
    public Task Add(string thing, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        Add([thing], options, cancellationToken);

    /// <inheritdoc cref="Add(string,PutOptions,CancellationToken)"/>
    public Task Add(string thing, CancellationToken cancellationToken) => Add(thing, null, cancellationToken);

    /// <inheritdoc cref="Add(string,PutOptions,CancellationToken)"/>
    public Task Add(
        ReadOnlyMemory<byte> thing, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        Change(new DataUpdate(Root.Kind).Add(Root, thing.Span), options, cancellationToken);

    /// <summary>Adds things.</summary>
    /// <param name="things">The things.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Ends the waiting; it may take effect.</param>
    /// <exception cref="DynamoException">It has failed.</exception>
    public Task Add(
        IEnumerable<string> things, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        ChangeAll(things, AddTo, options, cancellationToken);

    /// <summary>About how many different things there were; 0 when there was none.</summary>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="DynamoException">It has failed.</exception>
    public async Task<long> Get(GetOptions? options = null, CancellationToken cancellationToken = default) =>
        (long)((await ReadWithVersion(options, cancellationToken).ConfigureAwait(false)).Value?.Number ?? 0);

    /// <inheritdoc cref="Get(GetOptions,CancellationToken)"/>
    public Task<long> Get(CancellationToken cancellationToken) => Get(null, cancellationToken);

    // However many there are, they change some of the same few registers.
    private int AddTo(DataUpdate update, string thing)
    {
        update.Add(Root, Encoding.UTF8.GetBytes(thing));
        return 0;
    }
}
