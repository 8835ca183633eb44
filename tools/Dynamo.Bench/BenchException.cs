namespace Dynamo.Bench;

/// <summary>An error that aborts a scenario, such as a missing prerequisite or a crashed process.</summary>
internal sealed class BenchException(string? message) : Exception(message);
