namespace Dynamo.DynamoDb;

/// <summary>A node's claim to a task of the sweep, which expires unless the node renews it.</summary>
/// <remarks>
/// A claim only prevents duplicate work. Two nodes that both believe that they hold it do no harm, because every change
/// of the sweep is a compare-and-set.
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

    /// <summary>Runs a task under its claim, unless another node holds that.</summary>
    public static async Task Run(TableStore store, Key key, Func<JobClaim, Task> task)
    {
        // A failed condition costs a consensus round, and a read does not.
        if (await store.Read(key) is not null) return;
        var claim = new JobClaim(store, key);
        if (!await claim.Renew()) return;
        try
        {
            await task(claim);
        }
        finally
        {
            await store.CompareAndSet(key, claim._context, null);
        }
    }

    /// <summary>Yields to clients after a page, and keeps the claim. Returns false if it has expired.</summary>
    public async Task<bool> EndPage(CancellationToken cancel) =>
        !await _pace.EndPage(cancel) || await Renew();

    /// <summary>Extends the claim. Returns false if it has expired.</summary>
    public async Task<bool> Renew()
    {
        var holder = new Value { Body = System.Text.Encoding.UTF8.GetBytes(_store.Node.Self.Name) };
        var wasUnknown = _isUnknown;
        _isUnknown = true;
        if (wasUnknown && await _store.Read(_key) is { } found
            && holder.Equals(found.Siblings[0].Value))
            _context = found.Context;
        var stored = await _store.CompareAndSet(_key, _context, holder, Lifetime);
        _isUnknown = false;
        if (stored is null) return false;
        _context = stored.Context;
        return true;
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
