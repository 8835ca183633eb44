using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>An error response of the DynamoDB API. Operations throw it, and the dispatcher sends it.</summary>
/// <param name="code">The error type without its namespace, such as <c>ValidationException</c>.</param>
/// <param name="message">The message. Clients match many of these, so they are part of the protocol.</param>
/// <param name="status">The HTTP status.</param>
internal sealed class ApiException(string code, string message, int status = 400) : Exception(message)
{
    /// <summary>The error type without its namespace.</summary>
    public string Code { get; } = code;

    /// <summary>The HTTP status. SDKs retry 500, 503 and <c>ThrottlingException</c>.</summary>
    public int Status { get; } = status;

    /// <summary>Writes further members of the error object, such as <c>Item</c> or <c>CancellationReasons</c>.</summary>
    public Action<Utf8JsonWriter>? WriteDetails { get; init; }

    /// <summary>The position and remedy that DynamoDB's message lacks, or null. It is sent as <c>Hint</c>.</summary>
    public string? Hint { get; private init; }

    /// <summary>The message with the <see cref="Hint"/>, for a person.</summary>
    public string Explanation => Hint is null ? Message : $"{Message.TrimEnd(' ', ':')}. {Hint}";

    /// <summary>Whether the call ran out of time, and had no effect.</summary>
    public bool IsCleanTimeout { get; private set; }

    /// <summary>Whether nothing was written because the items' index terms may be outdated.</summary>
    public bool IsOutdated { get; private init; }

    /// <inheritdoc cref="ConditionFailed.Eras"/>
    public KnownEras? Eras { get; private init; }

    public static ApiException Validation(string message, string? hint = null) =>
        new("ValidationException", message) { Hint = hint };

    /// <summary>Returns a validation error with DynamoDB's prefix for invalid parameter values.</summary>
    public static ApiException InvalidParameter(string detail) =>
        Validation($"One or more parameter values were invalid: {detail}");

    /// <summary>Returns the error for malformed JSON, or for a member of the wrong JSON type.</summary>
    public static ApiException Serialization(string message) => new("SerializationException", message);

    public static ApiException ResourceNotFound(string message = "Requested resource not found") =>
        new("ResourceNotFoundException", message);

    public static ApiException AccessDenied(string message) => new("AccessDeniedException", message);

    public static ApiException ResourceInUse(string message) => new("ResourceInUseException", message);

    public static ApiException LimitExceeded(string message) => new("LimitExceededException", message);

    public static ApiException ConditionalCheckFailed(Action<Utf8JsonWriter>? writeDetails = null) =>
        new("ConditionalCheckFailedException", "The conditional request failed") { WriteDetails = writeDetails };

    public static ApiException TransactionConflict() =>
        new("TransactionConflictException", "Transaction is ongoing for the item");

    /// <summary>Returns the error for a request that had no effect, and that the SDK should retry later.</summary>
    public static ApiException Throttling(string message) => new("ThrottlingException", message);

    /// <summary>Returns the error for a request that had no effect because the cluster cannot serve it now.</summary>
    public static ApiException Unavailable(string message) => new("ServiceUnavailable", message, 503);

    /// <summary>Returns the error for a write that must be encoded again, which its caller does at once.</summary>
    public static ApiException Outdated(KnownEras? eras = null) =>
        new("ServiceUnavailable", "Nothing was written, because an index has been added. Retry the request.", 503)
        {
            IsOutdated = true,
            Eras = eras,
        };

    /// <summary>Returns the error for a request whose outcome is unknown.</summary>
    public static ApiException Internal(string message) => new("InternalServerError", message, 500);

    /// <summary>Maps an outcome that an operation does not handle itself to its error.</summary>
    /// <remarks>Only status 500 means that a write may have taken effect.</remarks>
    public static ApiException From(Outcome outcome) => outcome switch
    {
        Overloaded => Throttling(outcome.Message),
        TimedOut { IsLocked: true } => TransactionConflict(),
        ConditionFailed { Eras: { } eras } => Outdated(eras),
        NotReady => Unavailable(outcome.Message),
        Core.Unavailable failure =>
            QuorumFailure("Too few of the nodes that store the data are available.", failure.MayTakeEffect),
        TimedOut failure => TimeoutFailure(failure.MayTakeEffect),
        TooLarge or BadRequest => Validation(outcome.Message),
        _ => Internal($"Unexpected outcome {outcome.GetType().Name}: {outcome.Message}"),
    };

    /// <summary>Returns the result of an optional read, or null if it fails.</summary>
    public static async Task<T?> OrNull<T>(Task<T> reading)
        where T : class?
    {
        try
        {
            return await reading.ConfigureAwait(false);
        }
        catch (ApiException)
        {
            return null;
        }
    }

    private static ApiException TimeoutFailure(bool mayTakeEffect)
    {
        var error = QuorumFailure("The nodes that store the data did not respond in time.", mayTakeEffect);
        error.IsCleanTimeout = !mayTakeEffect;
        return error;
    }

    // The outcomes' own messages name Riak's quorum parameters, which this API does not have.
    private static ApiException QuorumFailure(string cause, bool mayTakeEffect) => mayTakeEffect
        ? Internal($"{cause} The write may still take effect; read the item before you repeat it.")
        : Unavailable($"{cause} Retry the request. If this persists, run 'dynamo status'.");
}
