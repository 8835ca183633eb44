namespace Dynamo.Core;

// The bucket traits that precede a Found or NotFound if the get requested them (from protocol level 6).
public static partial class WireCodec
{
    // Takes the place of an OutcomeTag, so no tag may have this number.
    private const byte TraitsPrefix = 21;

    private static void WriteTraits(WireWriter to, BucketTraits traits)
    {
        to.Byte(TraitsPrefix);
        to.Bool(traits.IsConsistent);
        OptionalSpan(to, traits.Ttl);
    }

    private static Outcome? ReadWithTraits(ref WireReader from)
    {
        var traits = new BucketTraits(from.Bool(), OptionalSpan(ref from));
        return ReadGetOutcome(ref from, allowsTraits: false) is { } outcome ? traits.AttachTo(outcome) : null;
    }
}
