using System.Diagnostics;
using Dynamo.Client;
using Dynamo.Core;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Dynamo.Hosting;

/// <summary>A health check that reads a key which is never written. A quorum of "not found" is healthy.</summary>
/// <remarks>
/// If only one replica or only the fallback cluster responds, or the cluster is overloaded, the application can still
/// read and write. That is reported as degraded, so that load balancers keep the instance in service.
/// </remarks>
internal sealed class DynamoHealthCheck(DynamoClient client) : IHealthCheck
{
    private static readonly Key ProbeKey = Key.Of("dynamo-health", "nothing");

    private const string UsingFallback = "The primary cluster is unreachable, so requests go to the fallback cluster.";

    // Shorter than a load balancer's typical probe timeout.
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var began = Stopwatch.GetTimestamp();
        var quorumRead = (await client.Get(ProbeKey, cancellationToken, new GetOptions { Timeout = MaxWait / 2 }).ConfigureAwait(false)).Outcome;
        if (quorumRead.IsSuccess && client.IsUsingFallback) return HealthCheckResult.Degraded(UsingFallback);
        if (quorumRead.IsSuccess) return HealthCheckResult.Healthy("The cluster is responding.");
        if (quorumRead is Overloaded) return HealthCheckResult.Degraded(quorumRead.Message);
        var quorumOfOne = new GetOptions { R = QuorumSize.One, Timeout = MaxWait - Stopwatch.GetElapsedTime(began) };
        var singleRead = (await client.Get(ProbeKey, cancellationToken, quorumOfOne).ConfigureAwait(false)).Outcome;
        return singleRead.IsSuccess || singleRead is Overloaded
            ? HealthCheckResult.Degraded(client.IsUsingFallback ? $"{UsingFallback} {quorumRead.Message}"
                : $"The cluster is responding, but some nodes are unreachable. {quorumRead.Message}")
            : new HealthCheckResult(context.Registration.FailureStatus, singleRead.Message);
    }
}
