namespace Dynamo.Core.Linking;

/// <summary>A member's current and stored addresses, for another member's <see cref="LinkOrigin"/>.</summary>
/// <param name="Link">The link's id.</param>
/// <param name="Current">The sender's address.</param>
/// <param name="Stored">The address at which the sender has last used the link, or "" if it has none.</param>
/// <param name="WantsReply">Whether the receiver responds with its own notice.</param>
internal sealed record LinkOriginNotice(ulong Link, string Current, string Stored, bool WantsReply) : Message
{
    internal static LinkOriginNotice Read(ref WireReader from) => new(
        from.Fixed64(), from.Text(ClusterLink.MaxAddressBytes), from.Text(ClusterLink.MaxAddressBytes), from.Bool());

    internal override void Write(WireWriter to)
    {
        to.Fixed64(Link);
        to.Text(Current);
        to.Text(Stored);
        to.Bool(WantsReply);
    }
}
