namespace Dynamo.Core;

/// <summary>A node-local notice that the rows for a deferred step are in memory.</summary>
/// <param name="Owner">The prefetcher, so that a restarted state machine ignores its predecessor's notices.</param>
/// <param name="Resume">The step.</param>
internal sealed record PrefetchCompleted(object Owner, Action Resume) : Message;
