namespace Dynamo.Core;

/// <summary>A request for the encryption state of a node's store, sent with <see cref="SummaryGet"/>.</summary>
internal sealed record EncryptionGet(RequestId Id) : Message
{
    /// <summary>The protocol level (<see cref="FormatLevel"/>) that this message requires.</summary>
    public const int Level = 7;
}

/// <summary>The response to <see cref="EncryptionGet"/>.</summary>
/// <param name="Id">The id of the request.</param>
/// <param name="KeyId">The id of the key that wraps the store's data key; "" if the store is not encrypted.</param>
internal sealed record EncryptionGetReply(RequestId Id, string KeyId) : Message
{
    public const int MaxKeyIdBytes = 64;
}
