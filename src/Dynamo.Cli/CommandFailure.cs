namespace Dynamo.Cli;

/// <summary>An error that ends a command with an exit code and a message on standard error.</summary>
internal sealed class CommandFailure(int exitCode, string message) : Exception(message)
{
    public int ExitCode { get; } = exitCode;

    /// <summary>Whether a node other than the expected one responded.</summary>
    public bool IsWrongNode { get; init; }

    /// <summary>Whether a request got no response, although the node may have received it.</summary>
    public bool MayHaveBeenReceived { get; init; }

    /// <summary>The type of the DynamoDB API's error, or null.</summary>
    public string? ErrorCode { get; init; }

    /// <summary>Creates an error with <see cref="Cli.ExitCode.Usage"/>.</summary>
    public static CommandFailure UsageError(string message) => new(Cli.ExitCode.Usage, message);

    /// <summary>Creates an error with <see cref="Cli.ExitCode.Failure"/>.</summary>
    public static CommandFailure Failure(string message) => new(Cli.ExitCode.Failure, message);
}

/// <summary>The exit codes, as listed by <c>dynamo --help</c>.</summary>
internal static class ExitCode
{
    /// <summary>The command succeeded.</summary>
    public const int Success = 0;

    /// <summary>The item was not found, the request was rejected, or the cluster did not start.</summary>
    public const int Failure = 1;

    /// <summary>The command line is invalid.</summary>
    public const int Usage = 2;

    /// <summary>No node responded at the address.</summary>
    public const int Unreachable = 3;

    /// <summary>The request failed temporarily: too few replicas, a timeout, or overload.</summary>
    public const int Unavailable = 4;

    /// <summary>The condition of a write to a consistent bucket did not hold, so nothing was written.</summary>
    public const int ConditionFailed = 5;

    /// <summary>A write to a consistent bucket may or may not take effect.</summary>
    public const int OutcomeUnknown = 6;
}
