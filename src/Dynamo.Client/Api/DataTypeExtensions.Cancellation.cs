using System.Runtime.CompilerServices;

namespace Dynamo.Client;

/// <content>Overloads that take a token but no options.</content>
/// <remarks>Their lower priority keeps calls that pass <c>default</c> as the options unambiguous.</remarks>
public static partial class DataTypeExtensions
{
    /// <inheritdoc cref="AddAsync(StoredElements,string,WriteOptions,CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task AddAsync(this StoredElements set, string element, CancellationToken cancellationToken) =>
        set.AddAsync(element, null, cancellationToken);

    /// <inheritdoc cref="AddAsync(StoredElements,IEnumerable{string},WriteOptions,CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task AddAsync(
        this StoredElements set, IEnumerable<string> elements, CancellationToken cancellationToken) =>
        set.AddAsync(elements, null, cancellationToken);

    /// <inheritdoc cref="RemoveAsync(StoredSet,string,WriteOptions,CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task RemoveAsync(this StoredSet set, string element, CancellationToken cancellationToken) =>
        set.RemoveAsync(element, null, cancellationToken);

    /// <inheritdoc cref="RemoveAsync(StoredSet,IEnumerable{string},WriteOptions,CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task RemoveAsync(
        this StoredSet set, IEnumerable<string> elements, CancellationToken cancellationToken) =>
        set.RemoveAsync(elements, null, cancellationToken);

    /// <inheritdoc cref="ContainsAsync(StoredElements,string,ReadOptions,CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task<bool> ContainsAsync(
        this StoredElements set, string element, CancellationToken cancellationToken) =>
        set.ContainsAsync(element, null, cancellationToken);

    /// <inheritdoc cref="GetAsync(StoredElements,ReadOptions,CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task<SeenSet> GetAsync(this StoredElements set, CancellationToken cancellationToken) =>
        set.GetAsync(null, cancellationToken);

    /// <inheritdoc cref="UpdateAsync(StoredMap,Action{MapUpdate},WriteOptions,CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task UpdateAsync(this StoredMap map, Action<MapUpdate> change, CancellationToken cancellationToken) =>
        map.UpdateAsync(change, null, cancellationToken);

    /// <inheritdoc cref="GetAsync(StoredMap,ReadOptions,CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task<SeenMap> GetAsync(this StoredMap map, CancellationToken cancellationToken) =>
        map.GetAsync(null, cancellationToken);

    /// <inheritdoc cref="IncrementAsync(StoredCounter,long,WriteOptions,CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task IncrementAsync(this StoredCounter counter, long delta, CancellationToken cancellationToken) =>
        counter.IncrementAsync(delta, null, cancellationToken);

    /// <inheritdoc cref="GetAsync(StoredCounter,ReadOptions,CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task<long> GetAsync(this StoredCounter counter, CancellationToken cancellationToken) =>
        counter.GetAsync(null, cancellationToken);

    /// <inheritdoc cref="AddAsync(StoredDistinctCount,string,WriteOptions,CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task AddAsync(this StoredDistinctCount count, string item, CancellationToken cancellationToken) =>
        count.AddAsync(item, null, cancellationToken);

    /// <inheritdoc cref="GetAsync(StoredDistinctCount,ReadOptions,CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task<long> GetAsync(this StoredDistinctCount count, CancellationToken cancellationToken) =>
        count.GetAsync(null, cancellationToken);

    /// <inheritdoc cref="DeleteAsync(StoredData,WriteOptions,CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task DeleteAsync(this StoredData data, CancellationToken cancellationToken) =>
        data.DeleteAsync(null, cancellationToken);
}
