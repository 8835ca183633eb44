using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Dynamo.Aspire;

/// <summary>Stops a cluster's nodes and deletes its temporary data before the app host exits.</summary>
/// <remarks>Aspire may stop them only after the app host has exited, which is too late to delete their data.</remarks>
internal sealed partial class ClusterLifetime(
    List<ExecutableResource> nodes, ClusterData data, ResourceCommandService commands,
    ResourceNotificationService notifications, ILogger<ClusterLifetime> log) : IHostedLifecycleService
{
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        var stops = nodes.Where(IsRunning)
            .Select(node => commands.ExecuteCommandAsync(node, KnownResourceCommands.StopCommand, cancellationToken));
        await Task.WhenAll(stops).ConfigureAwait(false);
    }

    public Task StoppedAsync(CancellationToken cancellationToken)
    {
        try
        {
            data.DeleteIfTemporary();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            LogNotDeleted(log, data.Folder, fault.Message);
        }

        return Task.CompletedTask;
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private bool IsRunning(ExecutableResource node) => notifications.TryGetCurrentState(node.Name, out var current)
        && current.Snapshot.State?.Text == KnownResourceStates.Running;

    [LoggerMessage(LogLevel.Warning, "The temporary data in {Folder} cannot be deleted: {Reason}")]
    private static partial void LogNotDeleted(ILogger logger, string folder, string reason);
}
