using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A node's entries for a bucket and its type, and a request for the receiver's.</summary>
internal sealed record PropertySync(
    RequestId Id, string Bucket, ImmutableSortedDictionary<string, PropertyEntry> Entries) : Message
{
    /// <summary>The protocol level (<see cref="FormatLevel"/>) that introduced this message.</summary>
    public const int Level = 7;
}

/// <summary>The response to <see cref="PropertySync"/>, with the sender's entries after merging.</summary>
internal sealed record PropertySyncReply(RequestId Id, ImmutableSortedDictionary<string, PropertyEntry> Entries)
    : Message;
