using Dynamo.Core.AntiEntropy;
using Dynamo.Http;

namespace Dynamo.Cli.Http;

/// <summary>Starts a repair on one node and tracks its progress.</summary>
internal sealed class NodeRepair(MemberResponse member, MemberConnector members)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    // An unresponsive node must not hold up the other results.
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    // A large node is polled for hours, so a single failed poll must not end the wait.
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(3);

    // The time for which the number of corrupt rows may stand still.
    private static readonly TimeSpan RowRepairTimeout = TimeSpan.FromSeconds(15);
    private RepairStatusResponse? _initial;
    private RepairStatusResponse? _latest;

    /// <summary>The node's name.</summary>
    public string Name => member.Name;

    /// <summary>The number of replica pairs (this node and another owner) to compare in this repair.</summary>
    public int Pairs => _initial?.PairsOfRepair ?? 0;

    /// <summary>Pairs that are still to be compared; never more than <see cref="Pairs"/>.</summary>
    public int Left => IsFinished ? 0 : Math.Min(_latest?.PairsLeft ?? 0, Pairs);

    /// <summary>The number of keys repaired since the start.</summary>
    public long KeysRepaired => Since(static response => response.KeysRepaired);

    /// <summary>The number of comparisons that failed because of a storage error or an unresponsive owner.</summary>
    public long Failed => Since(static response => response.Failed);

    /// <summary>The scrub, with its counts since the start; null until the node has responded.</summary>
    public ScrubProgress? Scrub => _latest?.Scrub is not { } scrub ? null : scrub with
    {
        Rows = Since(static response => response.Scrub?.Rows ?? 0),
        Corrupt = Since(static response => response.Scrub?.Corrupt ?? 0),
    };

    /// <summary>Whether only the scrub counts, because comparisons with a failing disk are expected to fail.</summary>
    public bool NeedsOnlyScrub { get; init; }

    /// <summary>The part of the comparisons and of the scrub that is done, from 0 to 1.</summary>
    public double Fraction => IsFinished ? 1 : _latest is null ? 0 : Math.Min(
        Pairs == 0 ? 1 : 1 - ((double)Left / Pairs),
        Scrub is { Partitions: > 0 } scrub ? 1 - ((double)scrub.PartitionsLeft / scrub.Partitions) : 1);

    /// <summary>Whether the node has reported that no pairs are left.</summary>
    public bool IsFinished { get; private set; }

    /// <summary>A lower bound on the pairs that were skipped because the other owner was unreachable.</summary>
    /// <remarks>
    /// Nodes count exchanges but not skips, so this is the shortfall in exchanges. Periodic exchanges that ran during
    /// the repair make it an underestimate.
    /// </remarks>
    public long Skipped => IsFinished ? Math.Max(0, Pairs - Since(static response => response.Exchanges) - Failed) : 0;

    /// <summary>The error that ended the repair; null if there is none.</summary>
    public string? Error { get; private set; }

    /// <summary>The exit code for this node's result.</summary>
    public int Code { get; private set; }

    /// <summary>Starts the repair.</summary>
    public Task Begin(CancellationToken cancel) => Query(node => Begin(node, cancel), cancel);

    /// <summary>Starts the repair and waits for it to finish.</summary>
    /// <param name="onProgress">Called after each poll.</param>
    /// <param name="cancel">Stops waiting; the repair continues.</param>
    public Task Run(Action<NodeRepair> onProgress, CancellationToken cancel) => Query(async node =>
    {
        await Begin(node, cancel);
        onProgress(this);
        while (!IsFinished)
        {
            await Poll(node, cancel);
            onProgress(this);
        }

        if (Scrub?.Failed > 0 || (!NeedsOnlyScrub && (Failed > 0 || Skipped > 0))) Code = ExitCode.Failure;
    }, cancel);

    /// <summary>Waits while the corrupt rows that the scrub has found are being repaired.</summary>
    public async Task AwaitCorruptRows(WaitProgress progress, CancellationToken cancel)
    {
        if (Error is not null || Scrub is not { CorruptLeft: > 0 }) return;
        await Query(async node =>
        {
            var progressAt = Time.GetTimestamp();
            while (Scrub?.CorruptLeft is > 0 and var left && Time.GetElapsedTime(progressAt) < RowRepairTimeout)
            {
                progress.Report($"{Name} has {left} corrupt rows left to repair.");
                await Poll(node, cancel);
                if (Scrub?.CorruptLeft < left) progressAt = Time.GetTimestamp();
            }

            if (Scrub?.CorruptLeft > 0) Code = ExitCode.Failure;
        }, cancel);
    }

    private async Task Poll(NodeClient node, CancellationToken cancel)
    {
        await Task.Delay(PollInterval, Time, cancel);
        var retry = new TransientRetry(MaxBackoff);
        Update(await retry.Try(attempt => node.Json<RepairStatusResponse>("/admin/repair", attempt), cancel));
    }

    private async Task Begin(NodeClient node, CancellationToken cancel) =>
        Update(await node.Json<RepairStatusResponse>(HttpMethod.Post, "/admin/repair", cancel));

    private async Task Query(Func<NodeClient, Task> requests, CancellationToken cancel)
    {
        try
        {
            using var node = (await members.Connect(member.Name, member.Url, RequestTimeout, cancel)).Client;
            await requests(node);
        }
        catch (CommandFailure failure)
        {
            (Error, Code) = (failure.Message, failure.ExitCode);
        }
    }

    private void Update(RepairStatusResponse response)
    {
        _initial ??= response;
        // These drop only if the process has restarted. A node without peers has no pairs.
        if ((response.PairsOfRepair == 0 && Pairs > 0) || response.Scrub?.Rows < _latest?.Scrub?.Rows)
            throw Failure("The node restarted during the repair. Run the repair again.");
        _latest = response;
        IsFinished |= response.PairsLeft == 0;
    }

    private long Since(Func<RepairStatusResponse, long> count) =>
        _initial is null || _latest is null ? 0 : Math.Max(0, count(_latest) - count(_initial));
}
