using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The timing, resends and backoff of one call that commits a transaction.</summary>
/// <param name="limit">The timeout of the whole call.</param>
/// <param name="send">Sends a request once.</param>
/// <param name="time">The source of elapsed time and delays.</param>
internal sealed class TransactionCall(
    TimeSpan limit, Func<CommitRequest, CancellationToken, Task<Outcome>> send, TimeProvider time)
{
    // Well within the token's lifetime. A copy that arrived after its record had expired would be applied again.
    private static readonly TimeSpan ResendWindow = TransactionLimits.TokenLifetime / 5;
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(4), MaxBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MinSplitTimeout = TimeSpan.FromSeconds(2), MaxReserve = TimeSpan.FromSeconds(1);
    private const int MaxDoublings = 5;

    private readonly long _started = time.GetTimestamp();
    private TimeSpan _attemptStarted;
    private int _conflicts;

    /// <summary>The remaining time, which is at least the shortest valid timeout.</summary>
    public TimeSpan Remaining => Max(limit - Elapsed, CallPlan.MinTimeout);

    private TimeSpan Elapsed => time.GetElapsedTime(_started);

    // The time in which a retry may start. One just before the deadline would turn a failure into an unknown outcome.
    private TimeSpan Usable => limit - Min(limit / 4, MaxReserve) - Elapsed;

    /// <summary>Sends one attempt, and resends it for as long as its outcome is unknown and time remains.</summary>
    /// <returns>
    /// <see cref="Committed"/>, <see cref="Canceled"/>, a failure with <c>MayTakeEffect</c> if any copy may still
    /// commit, or another failure if none can.
    /// </returns>
    public async Task<Outcome> Commit(
        ImmutableArray<TransactionAction> actions, ICommitTokens tokens, CancellationToken cancellationToken)
    {
        var request = new CommitRequest(actions) { Token = tokens.Next() };
        var end = Min(limit, Elapsed + ResendWindow);
        Outcome? unknown = null;
        for (var pause = 10 * MinBackoff; ; pause = Min(2 * pause, MaxBackoff))
        {
            // A copy that gets no response must leave time for another, which finds out what happened to it.
            var left = Max(end - Elapsed, CallPlan.MinTimeout);
            var timeout = left >= MinSplitTimeout ? left / 2 : left;
            var sentAt = Elapsed;
            var outcome = await send(request with { Timeout = timeout }, cancellationToken).ConfigureAwait(false);
            if (outcome is Committed or Canceled)
            {
                tokens.Settle();
                return outcome;
            }

            if (outcome is Unavailable { MayTakeEffect: true } or TimedOut { MayTakeEffect: true }) unknown = outcome;
            var isWorthResending = unknown is null
                ? Usable > TimeSpan.Zero
                    && (outcome is Overloaded or TimedOut || (outcome is NotReady && Elapsed - sentAt >= timeout))
                : outcome is Overloaded or TimedOut or Unavailable or NotReady
                    && !ReferenceEquals(outcome, RequestRouter.Stopped);
            var delay = pause * Random.Shared.NextDouble();
            // The rejection of a later copy says nothing about an earlier one, so the outcome stays unknown.
            if (!isWorthResending || Elapsed + delay + CallPlan.MinTimeout >= end) return unknown ?? outcome;
            await Task.Delay(delay, time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Marks the start of an attempt, whose duration scales the backoff after it.</summary>
    public void BeginAttempt() => _attemptStarted = Elapsed;

    /// <summary>Waits after a conflict. Returns false if too little time is left for another attempt.</summary>
    /// <remarks>
    /// The window is a multiple of an attempt's duration, so it suits any network. It stops growing after a few
    /// conflicts, because a caller that has lost often would otherwise try ever less often than newcomers, and starve.
    /// </remarks>
    public async Task<bool> BackOff(CancellationToken cancellationToken)
    {
        _conflicts++;
        var window = Max(Elapsed - _attemptStarted, MinBackoff) * (1 << Math.Min(_conflicts, MaxDoublings));
        var usable = Usable;
        if (usable <= TimeSpan.Zero) return false;
        var delay = Min(Min(window, MaxBackoff), usable) * Random.Shared.NextDouble();
        await Task.Delay(Max(delay, CallPlan.MinTimeout), time, cancellationToken).ConfigureAwait(false);
        return true;
    }

    private static TimeSpan Min(TimeSpan x, TimeSpan y) => x < y ? x : y;

    private static TimeSpan Max(TimeSpan x, TimeSpan y) => x > y ? x : y;
}
