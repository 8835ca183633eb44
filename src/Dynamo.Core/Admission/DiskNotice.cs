namespace Dynamo.Core;

/// <summary>A node's report of whether it has reached its disk reserve. It is repeated while that is so.</summary>
internal sealed record DiskNotice(bool IsLow) : Message
{
    /// <summary>The protocol level of this message.</summary>
    public const int Level = 9;

    internal static DiskNotice Read(ref WireReader from) => new(from.Bool());

    internal override void Write(WireWriter to) => to.Bool(IsLow);
}
