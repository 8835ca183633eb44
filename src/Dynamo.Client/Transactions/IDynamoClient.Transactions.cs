namespace Dynamo.Client;

/// <content>Multi-key transactions, which need a consistent bucket type.</content>
public partial interface IDynamoClient
{
    /// <summary>Reads keys, calls a function, and commits its changes if none of the keys has changed since.</summary>
    /// <remarks>
    /// <code>
    /// await dynamo.TransactAsync([(accounts, "ann"), (accounts, "bob")], tx =>
    /// {
    ///     tx.Write(accounts, "ann", tx.Read&lt;int&gt;(accounts, "ann") - 30);
    ///     tx.Write(accounts, "bob", tx.Read&lt;int&gt;(accounts, "bob") + 30);
    /// });
    /// </code>
    /// After a conflict, the call starts again until its timeout. The changes are applied at most once: the function is
    /// called again only when it is certain that the previous changes will never be applied.
    /// </remarks>
    /// <param name="keys">
    /// The keys to read, in one consistent bucket type. With any others that are written, there can be up to 100.
    /// </param>
    /// <param name="body">
    /// The function, which sees the keys as they were at one instant. It may be called more than once, so it must have
    /// no side effects, and it must not be asynchronous. If it throws, nothing is changed and the call throws too.
    /// </param>
    /// <param name="options">The timeout and a TTL for all writes, or null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the wait. The transaction may still commit.</param>
    /// <exception cref="DynamoException">
    /// The transaction failed. If <see cref="DynamoException.MayTakeEffect"/> is true, the outcome is unknown.
    /// Otherwise nothing was changed, and nothing will be.
    /// </exception>
    /// <exception cref="ArgumentException">A key is invalid, there are none, or the function is async.</exception>
    Task TransactAsync(
        IEnumerable<(string Bucket, string Key)> keys, Action<ITransactionContext> body, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(TransactAsync)}.");

    /// <summary>Runs a function as a transaction, and returns the result of the run that was committed.</summary>
    /// <inheritdoc cref="TransactAsync"/>
    Task<TResult> TransactAsync<TResult>(
        IEnumerable<(string Bucket, string Key)> keys, Func<ITransactionContext, TResult> body,
        WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(TransactAsync)}.");

    /// <summary>Applies all changes of a transaction if all its conditions hold, and otherwise none.</summary>
    /// <remarks>
    /// If another transaction has locked one of the keys, the call retries until its timeout. It also resends the
    /// transaction to resolve an unknown outcome, which never applies it twice.
    /// </remarks>
    /// <param name="transaction">The conditions and changes.</param>
    /// <param name="options">The timeout and a TTL for all writes, or null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the wait. The transaction may still commit.</param>
    /// <returns>Whether it was applied, and if not, the keys whose conditions failed.</returns>
    /// <exception cref="DynamoException">
    /// The transaction is invalid or failed. If <see cref="DynamoException.MayTakeEffect"/> is true, the outcome is
    /// unknown. Otherwise this call changed nothing, and never will.
    /// </exception>
    /// <exception cref="ArgumentException">A key or a version is invalid, or the transaction is empty.</exception>
    Task<TransactionResult> TryCommitAsync(
        DynamoTransaction transaction, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(TryCommitAsync)}.");

    /// <summary>Reads several keys at one instant, so that each transaction appears whole or not at all.</summary>
    /// <param name="keys">1 to 100 keys of one consistent bucket type.</param>
    /// <param name="options">The timeout, or null for the default. The quorums are ignored.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="DynamoException">The read failed.</exception>
    /// <exception cref="ArgumentException">A key is invalid, or there are none.</exception>
    Task<IDynamoSnapshot> ReadTogetherAsync(
        IEnumerable<(string Bucket, string Key)> keys, ReadOptions? options = null,
        CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(ReadTogetherAsync)}.");
}
