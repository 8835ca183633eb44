namespace Dynamo.Core;

/// <summary>An instruction to move a type's groups to at least the given epoch. It may be lost or repeated.</summary>
internal sealed record EpochRaise(string Type, int Epoch) : Message
{
    /// <summary>The protocol level from which a configuration may skip epochs.</summary>
    public const int Level = 7;
}
