using Akka.Configuration;
using Akka.Persistence;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Persistence;

/// <summary>The health check of a journal or snapshot store, which reads one key of its bucket.</summary>
internal static class PluginHealth
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);
    private static readonly string ProbedKey = SortedKey.Of("health", "probe");

    /// <summary>Returns the reason why the read fails, or else the state of Akka's circuit breaker.</summary>
    public static async Task<PersistenceHealthCheckResult> Check(
        ItemStore items, Task<PersistenceHealthCheckResult> breaker, CancellationToken cancel)
    {
        try
        {
            await items.Read(ProbedKey, items.NewFailFastDeadline(Timeout)).WaitAsync(cancel).ConfigureAwait(false);
            return await breaker.ConfigureAwait(false);
        }
        catch (Exception fault) when (
            fault is DynamoPersistenceException or DynamoException or ConfigurationException or ObjectDisposedException)
        {
            // A node has responded, so the entities of other partitions may still work.
            var status = fault.InnerException is DynamoException { Outcome: Unavailable or Overloaded }
                ? PersistenceHealthStatus.Degraded
                : PersistenceHealthStatus.Unhealthy;
            return new PersistenceHealthCheckResult(status, fault.Message, fault);
        }
    }
}
