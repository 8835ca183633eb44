namespace Dynamo.Core;

/// <summary>A request for a page of a group's rows that saves a <see cref="RowsGet"/> or most of its response.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Group">The group.</param>
/// <param name="Configuration">The reader's configuration, which the source adopts first if it is newer.</param>
/// <param name="After">The last key of the previous page, or null.</param>
/// <param name="Digest">
/// The digest of the reader's own page, to request keys and ballots only if the source's page differs. Null requests
/// the page with its records.
/// </param>
internal sealed record PageGet(
    RequestId Id, GroupId Group, GroupConfiguration Configuration, Key? After, UInt128? Digest)
    : Message, IGroupMessage
{
    /// <summary>The protocol level that introduced this message, and voting while syncing.</summary>
    public const int Level = 7;
}

/// <summary>The response to a <see cref="PageGet"/> whose digest matches. Otherwise it is a <see cref="RowsReply"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Report">The source's state when it read the rows, which the reader must validate.</param>
internal sealed record PageMatch(RequestId Id, GroupReport Report) : Message, IConsensusResponse;
