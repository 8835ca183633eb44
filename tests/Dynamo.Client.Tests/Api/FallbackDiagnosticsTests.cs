using System.Collections.Concurrent;
using Dynamo.Actors.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace Dynamo.Client.Tests.Api;

/// <summary>The health status and log events of a client that uses its fallback contacts.</summary>
[Trait("Speed", "Slow")]
public sealed class FallbackDiagnosticsTests
{
    [Fact]
    public async Task Using_the_fallback_cluster_is_degraded_and_both_switches_are_logged()
    {
        await using LoopbackCluster primary = LoopbackCluster.Of(1, "here"), fallback = LoopbackCluster.Of(1, "there");
        await fallback.StartAll();
        using var log = new RecordingLog();
        var services = new ServiceCollection().AddLogging(logging => logging.AddProvider(log)).AddDynamoClient(
            new DynamoClientOptions { Contacts = [ContactOf(primary)], FallbackContacts = [ContactOf(fallback)] });
        services.AddHealthChecks().AddDynamo();
        await using var provider = services.BuildServiceProvider();
        var (client, health) =
            (provider.GetRequiredService<DynamoClient>(), provider.GetRequiredService<HealthCheckService>());

        await Eventually("the fallback cluster responds", () => client.Get("b", "k").Result.IsSuccess);
        var degraded = (await health.CheckHealthAsync()).Entries["dynamo"];
        Assert.Equal(HealthStatus.Degraded, degraded.Status);
        Assert.Contains("fallback cluster", degraded.Description, StringComparison.Ordinal);
        await Eventually("the switch is logged", () => log.Count("Switched to the fallback") == 1);

        await primary.StartAll();
        await Eventually("the switch back is logged", () => log.Count("Switched back") == 1);
        await Eventually("healthy", () => health.CheckHealthAsync().Result.Status == HealthStatus.Healthy);
    }

    private static string ContactOf(LoopbackCluster cluster) =>
        cluster.Endpoints.Values.Select(static endpoint => $"{endpoint.Host}:{endpoint.Port}").Single();

    private sealed class RecordingLog : ILoggerProvider, ILogger
    {
        private readonly ConcurrentQueue<string> _messages = new();

        public int Count(string text) => _messages.Count(message => message.Contains(text, StringComparison.Ordinal));

        public ILogger CreateLogger(string categoryName) => this;

        public bool IsEnabled(LogLevel logLevel) => true;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) => _messages.Enqueue(formatter(state, exception));

        public void Dispose()
        {
        }
    }
}
