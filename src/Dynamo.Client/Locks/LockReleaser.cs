using System.Collections.Concurrent;

namespace Dynamo.Client;

/// <summary>Deletes the records of locks that were released, and of acquisitions that were given up.</summary>
/// <remarks>
/// A delete is safe to repeat at any time, because it is a compare-and-set on a version that holds this very
/// acquisition. It can never remove a later holder's record.
/// </remarks>
internal sealed class LockReleaser(ILockStore store, LockOptions options)
{
    // The time after which a caller is told of a failure. The retries continue without it.
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MinRetryPeriod = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan FirstBackoff = TimeSpan.FromMilliseconds(50), MaxBackoff = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<Guid, bool> _releasing = new();

    private TimeSpan RetryPeriod => options.Duration > MinRetryPeriod ? options.Duration : MinRetryPeriod;

    /// <summary>Returns whether an acquisition is being released, so that its record may be replaced at once.</summary>
    public bool IsReleasing(Guid id) => _releasing.ContainsKey(id);

    /// <summary>Deletes an acquisition's record. The task fails if that takes too long or is impossible.</summary>
    /// <param name="id">The acquisition.</param>
    /// <param name="version">The version of its last acknowledged write.</param>
    public Task Release(Guid id, string version)
    {
        var result = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = Run();
        return result.Task;

        async Task Run()
        {
            _releasing[id] = true;
            await Delete(id, version, OnFailure).ConfigureAwait(false);
            _releasing.TryRemove(id, out _);
            result.TrySetResult();
        }

        void OnFailure(Exception fault)
        {
            if (result.TrySetException(fault)) store.ReportUnreleased(fault);
        }
    }

    /// <summary>Deletes whatever an acquisition stores for which no handle is returned. The task never fails.</summary>
    /// <param name="id">The acquisition.</param>
    /// <param name="write">Its compare-and-set, which may still be in flight.</param>
    public async Task Undo(Guid id, Task<ConditionalResult> write)
    {
        _releasing[id] = true;
        try
        {
            if (await write.ConfigureAwait(false) is { IsApplied: true } written)
                await Release(id, written.Version).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        catch (DynamoException fault)
        {
            if (fault.MayTakeEffect) await Delete(id, version: null, static _ => { }).ConfigureAwait(false);
        }
        finally
        {
            _releasing.TryRemove(id, out _);
        }
    }

    // Without a version, the outcome of the write is unknown. It may yet be applied, so one read that does not find
    // the record proves nothing.
    private async Task Delete(Guid id, string? version, Action<Exception> onFailure)
    {
        var started = options.TimeProvider.GetTimestamp();
        var wasStored = version is not null;
        var backoff = FirstBackoff;
        while (true)
        {
            try
            {
                if (version is not null && (await store.CompareAndSet(version, null).ConfigureAwait(false)).IsApplied)
                    return;

                // A renewal may have changed the version, or an earlier delete may have succeeded after all.
                var current = await store.Read(CancellationToken.None).ConfigureAwait(false);
                if (current.Record?.Id == id)
                {
                    version = current.Version;
                    wasStored = true;
                    continue;
                }

                if (wasStored) return;
            }
            catch (Exception fault)
            {
                var isRetryable = DistributedLock.IsRetryable(fault);
                if (!isRetryable || options.TimeProvider.GetElapsedTime(started) >= MaxWait) onFailure(fault);
                if (!isRetryable) return;
            }

            if (options.TimeProvider.GetElapsedTime(started) >= RetryPeriod) return;
            await Task.Delay(options.Jittered(backoff), options.TimeProvider).ConfigureAwait(false);
            backoff = backoff * 2 < MaxBackoff ? backoff * 2 : MaxBackoff;
        }
    }
}
