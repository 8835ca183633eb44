namespace Dynamo.Core;

/// <summary>A query whether a member's storage syncs to disk, sent before a consistent type is created.</summary>
internal sealed record DurabilityQuery(RequestId Id) : Message;

/// <summary>The response to <see cref="DurabilityQuery"/>.</summary>
/// <param name="Id">The id of the query.</param>
/// <param name="UnsyncedSetting">The sender's <see cref="NodeSettings.UnsyncedSetting"/>, or "" for none.</param>
internal sealed record DurabilityReply(RequestId Id, string UnsyncedSetting) : Message;
