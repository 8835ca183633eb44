namespace Dynamo.Core.Consensus;

/// <summary>A prepare or an accept for many keys of one group. The response is a <see cref="PaxosReply"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="First">The first key, which identifies the group.</param>
/// <param name="Ballot">The ballot.</param>
/// <param name="Page">The keys, with their records in an accept and with empty ones in a prepare.</param>
/// <param name="Digest">In the prepare of a swap, the <see cref="RowPage.Digest"/> that a voter must have.</param>
internal sealed record BulkVote(RequestId Id, Key First, Ballot Ballot, KeyedRecords Page, UInt128? Digest) : Message
{
    public bool IsAccept => Page.Rows is [{ Record.IsEmpty: false }, ..];

    internal static BulkVote Read(ref WireReader from) =>
        new(from.Id(), from.KeyWithPosition(), from.Ballot(), KeyedRecords.Read(ref from), from.OptionalDigest());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.KeyWithPosition(First);
        to.Ballot(Ballot);
        Page.Write(to);
        to.OptionalDigest(Digest);
    }
}
