namespace Dynamo.DynamoDb;

/// <summary>A failure that a test can inject into calls that read or write items.</summary>
public enum DynamoDbFault
{
    /// <summary>The call has no effect, and fails with <c>ProvisionedThroughputExceededException</c>.</summary>
    Throttle,

    /// <summary>
    /// A write of one item fails with <c>TransactionConflictException</c>, and a transaction is canceled with the
    /// reason <c>TransactionConflict</c>.
    /// </summary>
    Conflict,

    /// <summary>A write takes effect, and then fails with <c>InternalServerError</c>.</summary>
    InternalError,

    /// <summary>A batch returns the second half of its items as unprocessed. A batch of one is throttled.</summary>
    Unprocessed,
}
