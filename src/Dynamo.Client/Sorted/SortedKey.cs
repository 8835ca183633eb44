namespace Dynamo.Client;

/// <summary>The keys of a sorted bucket: a partition key, a slash and a sort key, such as <c>ann/2026-01</c>.</summary>
/// <remarks>
/// Such a key is an ordinary string, which every method that takes a key accepts. Keys with the same partition key are
/// stored together, ordered by the UTF-8 bytes of their sort keys. Pad numbers with zeros so that they sort by value.
/// </remarks>
public static class SortedKey
{
    /// <summary>Joins a partition key and a sort key.</summary>
    /// <param name="partitionKey">The partition key. Any <c>/</c> or <c>%</c> in it is percent-encoded.</param>
    /// <param name="sortKey">The sort key, which may be empty. A prefix of it makes a prefix for a watch.</param>
    /// <exception cref="ArgumentException">The partition key is empty.</exception>
    public static string Of(string partitionKey, string sortKey)
    {
        ArgumentNullException.ThrowIfNull(sortKey);
        return $"{Escape(partitionKey)}/{sortKey}";
    }

    /// <summary>Splits a key into the parts that <see cref="Of"/> joined.</summary>
    /// <exception cref="ArgumentException">The key has no slash.</exception>
    public static (string PartitionKey, string SortKey) Split(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        var slash = key.IndexOf('/');
        if (slash < 0) throw new ArgumentException($"'{key}' has no slash, so it is not a sorted key.", nameof(key));
        return (key[..slash].Replace("%2F", "/").Replace("%25", "%"), key[(slash + 1)..]);
    }

    internal static string Escape(string partitionKey)
    {
        ArgumentException.ThrowIfNullOrEmpty(partitionKey);
        return partitionKey.Replace("%", "%25").Replace("/", "%2F");
    }
}
