namespace Dynamo.Core;

// The age that precedes a Found if the get requested it (from protocol level 7).
public static partial class WireCodec
{
    // Takes the place of an OutcomeTag, so no tag may have this number.
    private const byte AgePrefix = 42;

    private static void WriteAge(WireWriter to, TimeSpan age)
    {
        to.Byte(AgePrefix);
        to.Signed(age.Ticks);
    }

    private static Found? ReadWithAge(ref WireReader from)
    {
        var age = Span(ref from);
        if (ReadGetOutcome(ref from) is Found found && age > TimeSpan.Zero) return found with { Age = age };
        from.Fail("An age must be positive and belong to a value.");
        return null;
    }
}
