namespace Dynamo.DynamoDb;

/// <summary>A node's claim to a task, which is renewed while the task runs.</summary>
/// <remarks>
/// A claim only prevents duplicate work. Two nodes that both believe that they hold it do no harm, because every change
/// of a job is a compare-and-set.
/// </remarks>
internal sealed class JobClaim
{
    /// <summary>The time after which another node takes over the task of one that has died.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    private readonly TableStore _store;
    private readonly Key _key;
    private readonly JobPace _pace;
    private ReadOnlyMemory<byte> _context;

    // Whether the last renewal has failed, and so may have replaced the version that the context names.
    private bool _isUnknown;

    private JobClaim(TableStore store, Key key)
    {
        _store = store;
        _key = key;
        _pace = new JobPace(store, JobPace.Prompt);
    }

    /// <summary>Whether the claim has not expired, as of the last renewal.</summary>
    public bool IsHeld { get; private set; }

    /// <summary>Runs a task under its claim, unless another node holds that.</summary>
    public static async Task Run(TableStore store, Key key, Func<JobClaim, Task> task)
    {
        // A failed condition costs a consensus round, and a read does not.
        if (await store.Read(key) is not null) return;
        var claim = new JobClaim(store, key);
        await claim.Renew();
        if (!claim.IsHeld) return;
        try
        {
            var work = task(claim);
            while (!work.IsCompleted)
            {
                await work.WaitAsync(Lifetime / 6, store.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!work.IsCompleted) await claim.Renew().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            await work;
        }
        finally
        {
            await store.CompareAndSet(key, claim._context, null);
        }
    }

    /// <summary>Yields to clients after a page, and returns <see cref="IsHeld"/>.</summary>
    public async Task<bool> EndPage(CancellationToken cancel)
    {
        await _pace.EndPage(cancel);
        return IsHeld;
    }

    private async Task Renew()
    {
        var holder = new Value { Body = System.Text.Encoding.UTF8.GetBytes(_store.Node.Self.Name) };
        var wasUnknown = _isUnknown;
        _isUnknown = true;
        if (wasUnknown && await _store.Read(_key) is { } found
            && holder.Equals(found.Siblings[0].Value))
            _context = found.Context;
        var stored = await _store.CompareAndSet(_key, _context, holder, Lifetime);
        _isUnknown = false;
        IsHeld = stored is not null;
        _context = stored?.Context ?? _context;
    }

    /// <summary>Returns a past time according to a trusted clock, or null if the claim has expired.</summary>
    /// <remarks>
    /// This is the time of the last renewal. A voter computes an expiry time only while a majority of the members
    /// agrees with its clock, so this node's own clock does not matter.
    /// </remarks>
    public async Task<DateTimeOffset?> ReadTrustedTime() =>
        await _store.Read(_key) is { Siblings: [{ ExpiresAt: > 0 and var expiresAt }] }
            ? DateTimeOffset.UnixEpoch + TimeSpan.FromMicroseconds(expiresAt) - Lifetime
            : null;
}
