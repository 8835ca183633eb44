using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Backup;

/// <summary>A member that is being backed up, and a client whose timeout allows for opening an image.</summary>
internal sealed record BackupMember(string Name, NodeClient Client);

/// <summary>Coordinates the members' images for one snapshot, and keeps them open until they are downloaded.</summary>
/// <remarks>
/// A member whose request fails takes no further part, because that request might still change its image later.
/// docs/design/backups.md describes the protocol.
/// </remarks>
internal sealed class SnapshotSession : IAsyncDisposable
{
    private const string Path = "/admin/backup/snapshot";
    private const int FirstLimitMs = 100, AttemptsAtFirstLimit = 3;

    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(20), OpenTimeout = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan RenewInterval = TimeSpan.FromSeconds(5), RetryDelay = TimeSpan.FromSeconds(1);

    private readonly IReadOnlyList<BackupMember> _members;
    private readonly ConcurrentDictionary<string, bool> _failed = [];
    private readonly Action<string, CommandFailure> _onFailure;
    private readonly CancellationTokenSource _closing = new();
    private readonly Task _renewing;

    /// <summary>Starts a session. The callback receives each member that drops out, on any thread.</summary>
    public SnapshotSession(IReadOnlyList<BackupMember> members, Action<string, CommandFailure> onFailure)
    {
        _members = members;
        _onFailure = onFailure;
        _renewing = Task.WhenAll(members.Select(Renew));
    }

    /// <summary>The snapshot's random id.</summary>
    public string Id { get; } = RandomNumberGenerator.GetHexString(16, lowercase: true);

    /// <summary>The members that still take part.</summary>
    public IEnumerable<BackupMember> Members => _members.Where(member => !_failed.ContainsKey(member.Name));

    /// <summary>Returns whether a member has a consistent type, and why it cannot take part or null.</summary>
    /// <exception cref="CommandFailure">The member does not respond.</exception>
    public static async Task<(bool IsNeeded, string? Obstacle)> Check(BackupMember member, CancellationToken cancel)
    {
        var response = await Send(member.Client, "check", StepTimeout, cancel);
        return ((bool?)response["needed"] == true,
            (bool?)response["ok"] == true ? null : $"the storage engine of {member.Name} does not support snapshots");
    }

    /// <summary>Opens and seals the images. Returns the duration of the common hold; null if there was none.</summary>
    /// <param name="maxPauseMs">The limit of the last attempt's holds.</param>
    /// <param name="force">Whether a member that is refilling takes part.</param>
    /// <param name="cancel">Cancels the snapshot. The members end their holds automatically.</param>
    public async Task<TimeSpan?> Take(int maxPauseMs, bool force, CancellationToken cancel)
    {
        await SendToAll(force ? "open&force=true" : "open", OpenTimeout, cancel);
        var limit = Math.Min(FirstLimitMs, maxPauseMs);
        var pause = await TryHold(limit, cancel);
        for (var attempts = 1; pause is null && (attempts < AttemptsAtFirstLimit || limit < maxPauseMs); attempts++)
        {
            if (attempts >= AttemptsAtFirstLimit) limit = Math.Min(limit * 2, maxPauseMs);
            await Task.Delay(RetryDelay, Time, cancel);
            pause = await TryHold(limit, cancel);
        }

        await SendToAll("seal", StepTimeout, cancel);
        return pause;
    }

    /// <summary>Closes a member's image. If that fails, the member closes it after its idle timeout.</summary>
    public Task Close(BackupMember member) => TrySend(member, "close", CancellationToken.None);

    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync();
        await Task.WhenAll(_members.Select(Close).Append(_renewing));
        _closing.Dispose();
    }

    /// <summary>Requests a step from a node, and returns the response.</summary>
    /// <exception cref="CommandFailure">The node rejects the step or does not respond.</exception>
    public static async Task<JsonNode> Send(NodeClient node, string step, TimeSpan timeout, CancellationToken cancel)
    {
        using var limit = TimeoutAfter(timeout, cancel);
        try
        {
            return await node.Json(HttpMethod.Post, $"{Path}?step={step}", new JsonObject(), limit.Token);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new CommandFailure(
                ExitCode.Unreachable, $"The node did not respond within {timeout.TotalSeconds} seconds.");
        }
        catch (Exception fault) when (fault is IOException or HttpRequestException)
        {
            throw new CommandFailure(ExitCode.Unreachable, $"The response was interrupted: {fault.Message}");
        }
    }

    private async Task<TimeSpan?> TryHold(int limitMs, CancellationToken cancel)
    {
        await SendToAll("extend", StepTimeout, cancel);
        var (hold, started) = (Random.Shared.NextInt64(1, long.MaxValue), Time.GetTimestamp());
        var areHeld = await SendToAll($"hold&hold={hold}&limit_ms={limitMs}", StepTimeout, cancel);

        // Every image was taken before this point, and every hold that is confirmed ends after it.
        var haveLasted = await SendToAll($"release&hold={hold}", StepTimeout, cancel);
        return areHeld && haveLasted ? Time.GetElapsedTime(started) : null;
    }

    // Returns false if a member that still takes part has declined.
    private async Task<bool> SendToAll(string step, TimeSpan timeout, CancellationToken cancel)
    {
        var results = await Task.WhenAll(Members.Select(async member =>
        {
            try
            {
                return (bool?)(await Send(member.Client, $"{step}&id={Id}", timeout, cancel))["ok"] == true;
            }
            catch (CommandFailure failure)
            {
                _failed[member.Name] = true;
                _onFailure(member.Name, failure);
                return true;
            }
        }));
        return !results.Contains(false);
    }

    private async Task Renew(BackupMember member)
    {
        using var renewals = new PeriodicTimer(RenewInterval, Time);
        while (!_closing.IsCancellationRequested)
        {
            await Task.WhenAny(renewals.WaitForNextTickAsync(_closing.Token).AsTask());
            if (_failed.ContainsKey(member.Name)) return;
            await TrySend(member, "renew", _closing.Token);
        }
    }

    private async Task TrySend(BackupMember member, string step, CancellationToken cancel)
    {
        try
        {
            await Send(member.Client, $"{step}&id={Id}", RenewInterval, cancel);
        }
        catch (Exception fault) when (fault is CommandFailure or OperationCanceledException)
        {
            // If the image is lost and still needed, its download reports that.
        }
    }
}
