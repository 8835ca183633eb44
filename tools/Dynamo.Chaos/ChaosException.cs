namespace Dynamo.Chaos;

/// <summary>An error that aborts a run. Its message is printed for the user.</summary>
internal sealed class ChaosException(string message) : Exception(message);
