using System.Text;

namespace Dynamo.DynamoDb;

/// <summary>A node's claim to a task, which is renewed while the task runs.</summary>
/// <remarks>
/// A claim only prevents duplicate work. Two nodes that both believe that they hold it do no harm, because every change
/// of a job is a compare-and-set.
/// </remarks>
internal sealed class JobClaim(TableStore store, Key key)
{
    /// <summary>The time after which another node takes over the task of one that is reachable, but stalled.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    private readonly JobPace _pace = new(store, JobPace.Prompt);
    private Stored? _renewal;

    /// <summary>Whether no other node has taken over, as of the last renewal.</summary>
    public bool IsHeld => _renewal is not null;

    /// <summary>Returns whether this node may take over a claim before it expires.</summary>
    /// <remarks>Two nodes that only cannot reach each other keep renewing, so neither interrupts the other.</remarks>
    public static bool IsAbandoned(TableStore store, string holder, DateTimeOffset? renewedAt) =>
        store.Time.GetUtcNow() - renewedAt > Lifetime / 3
        && (holder == "" || store.Node.View()?.IsReachable(new NodeId(holder)) == false);

    /// <summary>Runs a task under its claim, unless another node holds that.</summary>
    public static async Task Run(TableStore store, Key key, Func<JobClaim, Task> task)
    {
        var claim = new JobClaim(store, key);
        await claim.Renew();
        if (!claim.IsHeld) return;
        try
        {
            var work = task(claim);
            while (!work.IsCompleted && claim.IsHeld)
            {
                await work.WaitAsync(Lifetime / 6, store.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!work.IsCompleted) await claim.Renew().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            await work;
        }
        finally
        {
            if (claim._renewal is { } last) await store.CompareAndSet(key, last.Context, null);
        }
    }

    /// <summary>Yields to clients after a page, and returns <see cref="IsHeld"/>.</summary>
    public async Task<bool> EndPage(CancellationToken cancel)
    {
        await _pace.EndPage(cancel);
        return IsHeld;
    }

    /// <summary>Returns a past time according to a trusted clock, or null if the claim has expired.</summary>
    /// <remarks>
    /// This is the time of the last renewal. A voter computes an expiry time only while a majority of the members
    /// agrees with its clock, so this node's own clock does not matter.
    /// </remarks>
    public async Task<DateTimeOffset?> ReadTrustedTime() => RenewedAt(await store.Read(key));

    private static DateTimeOffset? RenewedAt(Found? claim) => claim is { Siblings: [{ ExpiresAt: > 0 } version] }
        ? DateTimeOffset.UnixEpoch + TimeSpan.FromMicroseconds(version.ExpiresAt) - Lifetime
        : null;

    // The read settles a renewal with an unknown outcome, and unlike a failed condition costs no consensus round.
    private async Task Renew()
    {
        var found = await store.Read(key);
        var holder = found is null ? null : Encoding.UTF8.GetString(found.Siblings[0].Value!.Body.Span);
        var mayTake = holder is null
            || (holder == store.Node.Self.Name ? IsHeld : IsAbandoned(store, holder, RenewedAt(found)));
        var own = new Value { Body = Encoding.UTF8.GetBytes(store.Node.Self.Name) };
        _renewal = mayTake ? await store.CompareAndSet(key, found?.Context ?? default, own, Lifetime) : null;
    }
}
