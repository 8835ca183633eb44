namespace Dynamo.Client;

/// <summary>The operations on the CRDT handles from <see cref="IDynamoClient.DataTypes"/>.</summary>
/// <remarks>They follow the quorum rules of <see cref="IDynamoClient"/>, and throw in the same way.</remarks>
public static partial class DataTypeExtensions
{
    /// <summary>Adds an element to a set.</summary>
    public static Task AddAsync(
        this StoredElements set, string element, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        set.Add(element, options?.ToPutOptions(), cancellationToken);

    /// <summary>Adds elements in batches of up to 1,000. If a batch fails, earlier ones stay applied.</summary>
    public static Task AddAsync(
        this StoredElements set, IEnumerable<string> elements, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        set.Add(elements, options?.ToPutOptions(), cancellationToken);

    /// <summary>Removes an element. Does nothing if the set does not contain it.</summary>
    public static Task RemoveAsync(
        this StoredSet set, string element, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        set.Remove(element, options?.ToPutOptions(), cancellationToken);

    /// <summary>Removes elements, ignoring those that the set does not contain.</summary>
    public static Task RemoveAsync(
        this StoredSet set, IEnumerable<string> elements, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        set.Remove(elements, options?.ToPutOptions(), cancellationToken);

    /// <summary>Returns whether a set contains an element, without reading the other elements.</summary>
    public static Task<bool> ContainsAsync(
        this StoredElements set, string element, ReadOptions? options = null,
        CancellationToken cancellationToken = default) =>
        set.Contains(element, options?.ToGetOptions(), cancellationToken);

    /// <summary>Reads a whole set.</summary>
    public static Task<SeenSet> GetAsync(
        this StoredElements set, ReadOptions? options = null, CancellationToken cancellationToken = default) =>
        set.Get(options?.ToGetOptions(), cancellationToken);

    /// <summary>Applies changes to the fields of a map atomically.</summary>
    public static Task UpdateAsync(
        this StoredMap map, Action<MapUpdate> change, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        map.Update(change, options?.ToPutOptions(), cancellationToken);

    /// <summary>Reads a whole map.</summary>
    public static Task<SeenMap> GetAsync(
        this StoredMap map, ReadOptions? options = null, CancellationToken cancellationToken = default) =>
        map.Get(options?.ToGetOptions(), cancellationToken);

    /// <summary>Adds to a counter. It is not idempotent; see <see cref="DynamoException.MayTakeEffect"/>.</summary>
    public static Task IncrementAsync(
        this StoredCounter counter, long delta = 1, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        counter.Increment(delta, options?.ToPutOptions(), cancellationToken);

    /// <summary>Reads a counter. Returns 0 if it does not exist.</summary>
    public static Task<long> GetAsync(
        this StoredCounter counter, ReadOptions? options = null, CancellationToken cancellationToken = default) =>
        counter.Get(options?.ToGetOptions(), cancellationToken);

    /// <summary>Adds an item to a HyperLogLog.</summary>
    public static Task AddAsync(
        this StoredDistinctCount count, string item, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        count.Add(item, options?.ToPutOptions(), cancellationToken);

    /// <summary>Returns the estimated number of distinct items in a HyperLogLog.</summary>
    public static Task<long> GetAsync(
        this StoredDistinctCount count, ReadOptions? options = null, CancellationToken cancellationToken = default) =>
        count.Get(options?.ToGetOptions(), cancellationToken);

    /// <summary>Deletes a set, map or HyperLogLog. Concurrent additions survive.</summary>
    public static Task DeleteAsync(
        this StoredData data, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        data.Delete(options?.ToPutOptions(), cancellationToken);
}
