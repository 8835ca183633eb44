namespace Dynamo.Core.Consensus;

/// <summary>A request that a voter end all eras before one, and report its own in a <see cref="PaxosReply"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Scope">A key that identifies the group.</param>
/// <param name="Epoch">The sender's epoch.</param>
/// <param name="Era">The era to begin, or none to change nothing.</param>
internal sealed record EraVote(RequestId Id, Key Scope, int Epoch, Ballot Era) : Message
{
    internal static EraVote Read(ref WireReader from) =>
        new(from.Id(), from.KeyWithPosition(), from.Count(Ballot.MaxEpoch), from.Ballot());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.KeyWithPosition(Scope);
        to.Count(Epoch);
        to.Ballot(Era);
    }
}
