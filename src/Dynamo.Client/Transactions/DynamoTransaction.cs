using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>A builder of the conditions and changes that <see cref="IDynamoClient.TryCommitAsync"/> applies.</summary>
/// <remarks>
/// <code>
/// new DynamoTransaction().Create(users, "ann", user).Replace(totals, "users", total.Value + 1, total.Version)
/// </code>
/// A transaction has 1 to 100 different keys of one consistent bucket type, and up to 4 MiB of values. A version is
/// that of a read or a conditional write; the version of a key that was not found requires the key to be absent.
/// Objects are serialized when the transaction is committed. The builder is not thread-safe.
/// </remarks>
public sealed class DynamoTransaction
{
    private readonly List<TransactionItem> _items = [];

    /// <summary>The idempotency token, 1 to 100 bytes of UTF-8, or null to let each call generate one.</summary>
    /// <remarks>
    /// For ten minutes after a token's first use, committing the same transaction with it again returns the same
    /// result and never applies the changes twice. Committing a different transaction with that token fails.
    /// </remarks>
    public string? Token { get; init; }

    /// <summary>The conditions and changes, in the order in which they were added.</summary>
    public IReadOnlyList<TransactionItem> Items => _items;

    /// <summary>Adds a write without a condition, which replaces the key's value, metadata and TTL.</summary>
    /// <param name="bucket">A bucket of a consistent bucket type.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The object, which must not be null.</param>
    /// <param name="ttl">The time to live, or null for the one in the call's options or else the bucket's.</param>
    /// <returns>This transaction.</returns>
    public DynamoTransaction Write<T>(string bucket, string key, T value, TimeSpan? ttl = null) =>
        AddWrite(bucket, key, value, version: null, ttl);

    /// <summary>Adds a write on the condition that the key has no value.</summary>
    /// <inheritdoc cref="Write{T}"/>
    public DynamoTransaction Create<T>(string bucket, string key, T value, TimeSpan? ttl = null) =>
        AddWrite(bucket, key, value, version: "", ttl);

    /// <summary>Adds a write on the condition that the key still has a version.</summary>
    /// <inheritdoc cref="Write{T}"/>
    public DynamoTransaction Replace<T>(string bucket, string key, T value, string version, TimeSpan? ttl = null)
    {
        ArgumentNullException.ThrowIfNull(version);
        return AddWrite(bucket, key, value, version, ttl);
    }

    /// <summary>Adds a delete without a condition.</summary>
    /// <inheritdoc cref="Write{T}"/>
    public DynamoTransaction Delete(string bucket, string key) => Add(new(bucket, key) { IsDelete = true });

    /// <summary>Adds a delete on the condition that the key still has a version.</summary>
    /// <inheritdoc cref="Write{T}"/>
    public DynamoTransaction Delete(string bucket, string key, string version)
    {
        ArgumentNullException.ThrowIfNull(version);
        return Add(new(bucket, key) { IsDelete = true, Version = version });
    }

    /// <summary>Adds the condition that a key still has a version, without changing the key.</summary>
    /// <inheritdoc cref="Write{T}"/>
    public DynamoTransaction Check(string bucket, string key, string version)
    {
        ArgumentNullException.ThrowIfNull(version);
        return Add(new(bucket, key) { Version = version });
    }

    private DynamoTransaction AddWrite<T>(string bucket, string key, T value, string? version, TimeSpan? ttl)
    {
        ArgumentNullException.ThrowIfNull(value);
        return Add(new(bucket, key)
        {
            Value = value,
            Version = version,
            Ttl = ttl,
            Serialize = format => format.Write(value),
        });
    }

    private DynamoTransaction Add(TransactionItem item)
    {
        _items.Add(item);
        return this;
    }
}

/// <summary>One key of a <see cref="DynamoTransaction"/>, for inspection by test doubles and decorators.</summary>
public sealed class TransactionItem
{
    internal TransactionItem(string bucket, string key)
    {
        ArgumentNullException.ThrowIfNull(bucket);
        ArgumentNullException.ThrowIfNull(key);
        Bucket = bucket;
        Key = key;
    }

    /// <summary>The bucket.</summary>
    public string Bucket { get; }

    /// <summary>The key, without its bucket.</summary>
    public string Key { get; }

    /// <summary>The object to write, or null for a delete or a check.</summary>
    public object? Value { get; internal init; }

    /// <summary>Whether the key is deleted.</summary>
    public bool IsDelete { get; internal init; }

    /// <summary>The version that the key must have: empty if it must be absent, null for no condition.</summary>
    public string? Version { get; internal init; }

    /// <summary>The time to live of the written object, or null for the default.</summary>
    public TimeSpan? Ttl { get; internal init; }

    /// <summary>Serializes <see cref="Value"/> as its declared type.</summary>
    internal Func<IValueFormat, Value>? Serialize { get; init; }
}

/// <summary>The result of a transaction whose outcome is known.</summary>
/// <param name="FailedKeys">The keys whose conditions were found not to hold; empty if it has committed.</param>
public sealed record TransactionResult(IReadOnlyList<FailedKey> FailedKeys)
{
    /// <summary>Whether every condition held and every change was applied. Otherwise nothing was changed.</summary>
    public bool IsApplied => FailedKeys.Count == 0;
}

/// <summary>A key whose condition did not hold, named as in the transaction.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Key">The key.</param>
public sealed record FailedKey(string Bucket, string Key);
