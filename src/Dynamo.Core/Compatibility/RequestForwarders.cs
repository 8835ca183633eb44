namespace Dynamo.Core;

public sealed partial record BucketProperties
{
    /// <summary>Validates the properties. Returns an error message, or an empty string if they are valid.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string Check() => Validate()?.Message ?? "";

    /// <summary>Returns an error message if a numeric quorum is outside the given range, otherwise null.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string? CheckSize(string name, QuorumSize size, int min, int n) => size.Validate(name, min, n)?.Message;
}

public sealed partial class Value
{
    /// <summary>Validates the value. Returns an error message, or an empty string if it is valid.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string Check() => Validate()?.Message ?? "";
}

public readonly partial record struct ReadQuorum
{
    /// <summary>Resolves a get's quorum. <paramref name="error"/> is empty unless an option is out of range.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static ReadQuorum Resolve(BucketProperties bucket, GetOptions options, int nodes, out string error)
    {
        error = Validate(bucket, options)?.Message ?? "";
        return Resolve(bucket, options, nodes);
    }
}

public readonly partial record struct WriteQuorum
{
    /// <summary>Resolves a put's quorum. <paramref name="error"/> is empty unless an option is out of range.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static WriteQuorum Resolve(BucketProperties bucket, PutOptions options, int nodes, out string error)
    {
        error = Validate(bucket, options)?.Message ?? "";
        return Resolve(bucket, options, nodes);
    }
}

public static partial class Expiry
{
    /// <summary>The same as <see cref="MinTtl"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static readonly TimeSpan Shortest = MinTtl;

    /// <summary>The same as <see cref="MaxTtl"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static readonly TimeSpan Longest = MaxTtl;
}

public sealed partial class OwnerReader
{
    /// <summary>Handles the replica's response without applying expiry.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void OnReply(ReplicaGetReply reply, ContextCodec contexts) => OnReply(reply, contexts, default);
}

public sealed partial record ReadResult
{
    /// <summary>Returns the client's outcome without applying expiry.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Outcome ToOutcome(Key key, ContextCodec contexts) => ToOutcome(key, contexts, default);
}
