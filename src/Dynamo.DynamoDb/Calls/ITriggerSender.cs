namespace Dynamo.DynamoDb;

/// <summary>The transport from stream triggers to their handlers, which the simulator replaces.</summary>
internal interface ITriggerSender
{
    /// <summary>Returns the reason why this node may not call a URL, or null if it may.</summary>
    string? WhyForbidden(Uri url);

    /// <summary>Posts an event, and returns the response.</summary>
    /// <exception cref="EndOfStreamException">The handler has accepted the connection, but not responded.</exception>
    /// <exception cref="IOException">The URL is forbidden, or the connection has failed.</exception>
    /// <exception cref="TimeoutException">The response was not complete in time.</exception>
    Task<HandlerResponse> Post(Uri url, ReadOnlyMemory<byte> body, TimeSpan timeout, CancellationToken cancel);
}

/// <summary>The response of a trigger's handler.</summary>
/// <param name="Status">The HTTP status.</param>
/// <param name="Body">The body of a 2xx response, or null if it exceeds <see cref="MaxBytes"/>.</param>
/// <param name="HasErrorHeader">Whether it has the header <c>X-Amz-Function-Error</c>.</param>
internal sealed record HandlerResponse(int Status, string? Body = "", bool HasErrorHeader = false)
{
    public const int MaxBytes = 256 << 10;

    /// <summary>The delay in the header <c>Retry-After</c>, or zero.</summary>
    public TimeSpan RetryAfter { get; init; }
}
