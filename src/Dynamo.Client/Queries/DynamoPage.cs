namespace Dynamo.Client;

/// <summary>One page of the results of an <see cref="IndexQuery"/> or a <see cref="RangeQuery"/>.</summary>
/// <typeparam name="T">The type of a result.</typeparam>
/// <param name="Items">The results, in the query's order.</param>
/// <param name="Continuation">
/// The opaque, URL-safe token that requests the next page, or null if this is the last one. It does not expire, and any
/// client can use it. It is neither encrypted nor signed: it reveals the last result's term and key.
/// </param>
public sealed record DynamoPage<T>(IReadOnlyList<T> Items, string? Continuation);
