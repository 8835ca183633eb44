using System.Runtime.ExceptionServices;

namespace Dynamo.Core.Consensus;

/// <summary>Defers the steps that would wait for the disk, until the store has read their rows.</summary>
/// <remarks>
/// A deferred step has not begun, and reads its rows again when it does. To the protocol it is only a message or a
/// timer that is late. See docs/design/cold-reads.md.
/// </remarks>
/// <param name="store">The store.</param>
/// <param name="post">Puts a message in the state machine's mailbox. It is called on any thread.</param>
internal sealed class Prefetcher(IPrefetchingStore store, Action<Message> post)
{
    private const int MaxWaitingForRows = 8192, MaxWaitingForPages = 1024;

    private readonly Dictionary<Key, List<(bool NeedsValue, Action Step)>> _rows = [];
    private readonly int[] _waiting = new int[Enum.GetValues<ReadLane>().Length];

    /// <inheritdoc cref="IPrefetchingStore.IsCold"/>
    public bool IsCold => store.IsCold;

    /// <summary>Returns whether a lane is so far behind that further requests should be shed.</summary>
    public bool IsFull(ReadLane lane) =>
        _waiting[(int)lane] >= (lane == ReadLane.Row ? MaxWaitingForRows : MaxWaitingForPages);

    /// <summary>Returns whether a step on a row must wait, for the disk or behind an earlier step.</summary>
    public bool MustWait(PartitionId partition, Key key) => _rows.ContainsKey(key) || !store.IsInMemory(partition, key);

    /// <summary>Runs a step once the reads of a plan are done.</summary>
    public void Defer(FetchPlan plan, Action step)
    {
        _waiting[(int)plan.Lane]++;
        store.Prefetch(plan, reads => Post(() =>
        {
            _waiting[(int)plan.Lane]--;
            reads.Use(step);
        }));
    }

    /// <summary>Runs a step once a row has been read. The steps that wait for one row share that read.</summary>
    public void Defer(PartitionId partition, Key key, bool needsValue, Action step)
    {
        _waiting[(int)ReadLane.Row]++;
        if (_rows.TryGetValue(key, out var steps))
        {
            steps.Add((needsValue, step));
            return;
        }

        _rows.Add(key, [(needsValue, step)]);
        store.Prefetch(
            FetchPlans.Rows(ReadLane.Row, partition, [key], needsValue),
            reads => Post(() => OnRowRead(partition, key, reads)));
    }

    /// <summary>Runs the parts of a read on a lane, and then a step. See <see cref="PageReads"/>.</summary>
    public void Run(ReadLane lane, Func<bool> advance, OffloadedStep end) => store.Run(lane, () =>
    {
        try
        {
            for (var hasMore = true; hasMore;) hasMore = advance();
        }
#pragma warning disable CA1031 // The step rethrows it.
        catch (Exception error)
#pragma warning restore CA1031
        {
            end = end with { Run = ExceptionDispatchInfo.Capture(error).Throw };
        }
    }, () => post(end));

    // Each step needs an input of its own, because a step cannot read its own writes.
    private void OnRowRead(PartitionId partition, Key key, IPrefetchedReads reads)
    {
        _rows.Remove(key, out var steps);
        _waiting[(int)ReadLane.Row] -= steps!.Count;
        foreach (var (needsValue, step) in steps.Skip(1))
        {
            if ((needsValue && !steps[0].NeedsValue) || _rows.ContainsKey(key)) Defer(partition, key, needsValue, step);
            else Post(() => reads.Use(step));
        }

        reads.Use(steps[0].Step);
    }

    private void Post(Action resume) => post(new PrefetchCompleted(this, resume));
}
