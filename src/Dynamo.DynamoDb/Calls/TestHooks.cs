namespace Dynamo.DynamoDb;

/// <summary>The state through which the controls for tests affect calls. Thread-safe.</summary>
internal sealed class TestHooks
{
    public InjectedFaults Faults { get; } = new();

    /// <summary>The prefix of idempotency tokens, by which a reset makes all earlier ones unused.</summary>
    public string TokenPrefix { get; set; } = "";
}
