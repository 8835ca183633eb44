namespace Dynamo.Core;

// The details that precede the result of a get that has requested them: the age of a Found (from protocol level 7),
// and the bucket traits of a Found or NotFound (from protocol level 6).
internal static partial class RequestCodec
{
    // These take the place of an OutcomeTag, so no tag may have their numbers.
    private const byte TraitsPrefix = 21, AgePrefix = 42;

    private static void WriteAge(WireWriter to, TimeSpan age)
    {
        to.Byte(AgePrefix);
        to.Span(age);
    }

    private static Found? ReadWithAge(ref WireReader from)
    {
        var age = from.Span();
        if (ReadGetOutcome(ref from) is Found found && age > TimeSpan.Zero) return found with { Age = age };
        from.Fail("An age must be positive and belong to a value.");
        return null;
    }

    private static void WriteTraits(WireWriter to, BucketTraits traits)
    {
        to.Byte(TraitsPrefix);
        to.Bool(traits.IsConsistent);
        to.OptionalSpan(traits.Ttl);
    }

    private static Outcome? ReadWithTraits(ref WireReader from)
    {
        var traits = new BucketTraits(from.Bool(), from.OptionalSpan());
        return ReadGetOutcome(ref from, allowsTraits: false) is { } outcome ? traits.AttachTo(outcome) : null;
    }
}
