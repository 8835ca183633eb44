namespace Dynamo.Fuzz;

/// <summary>Every target that needs no Akka.</summary>
public static class Targets
{
    /// <summary>Creates fresh targets, since each keeps state between inputs.</summary>
    public static FuzzTarget[] All() =>
    [
        new WireTarget(), new RecordTarget(), new ContextTarget(), new MetadataTarget(), new QueryTarget(), new PreconditionsTarget(), new JsonTarget(),
        new KeptHeadersTarget(), new ContinuationTarget(), new DynamoDbItemTarget(), new DynamoDbExpressionTarget(),
        new PartiQLTarget(),
    ];
}
