namespace Dynamo.Cli.Http;

/// <summary>The kind of bucket that a put or delete goes to, and its condition.</summary>
internal enum WriteMode
{
    /// <summary>A write to an eventually consistent bucket.</summary>
    Ordinary,

    /// <summary>A write to a consistent bucket: compare-and-set with a context, otherwise unconditional.</summary>
    Consistent,

    /// <summary>A put to a consistent bucket that only creates.</summary>
    IfAbsent,
}
