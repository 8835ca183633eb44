namespace Dynamo.Actors.Benchmarks.Transactions;

/// <summary>Accounts with balances, and ordered statements of equal items.</summary>
/// <remarks>Any result other than success throws an exception.</remarks>
internal interface IBank
{
    /// <summary>Sets an account's balance. Idempotent.</summary>
    Task Open(string account, long balance);

    /// <summary>Reads two accounts and moves one unit between them atomically, retrying after conflicts.</summary>
    /// <param name="client">The index of the connection to use. Different ones share no state.</param>
    /// <param name="from">The account to debit.</param>
    /// <param name="to">The account to credit.</param>
    Task Transfer(int client, string from, string to);

    /// <summary>Returns the sum of some balances at one instant.</summary>
    Task<long> Total(IEnumerable<string> accounts);

    /// <summary>Writes an item of a statement. Idempotent.</summary>
    Task WriteItem(string statement, string item, byte[] value);

    /// <summary>Reads a statement's first items linearizably, and returns the total size of their values.</summary>
    Task<int> ReadItems(string statement, int count);
}
