using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;

namespace Dynamo.DynamoDb;

/// <summary>One node's work on a <see cref="SplitScan"/>: its own partitions, and then any that are left.</summary>
/// <param name="task">The task.</param>
/// <param name="scan">The scan.</param>
/// <param name="page">Processes a page of a part, and returns the position of the next, or null at its end.</param>
/// <param name="isWanted">Returns whether the task is still needed. It is called every few seconds.</param>
internal sealed class PartWorkers(
    StoredTask task, SplitScan scan, Func<PartPage, Task<ScanCursor?>> page, Func<Task<bool>> isWanted)
{
    private const int MaxFailures = 16;

    // This exceeds the longest time between two checkpoints. A wrong guess only repeats a page.
    private static readonly TimeSpan StalledAfter = TimeSpan.FromSeconds(45);

    private readonly ConcurrentQueue<TaskPart> _queue = new();
    private readonly ConcurrentDictionary<int, bool> _tried = [];
    private readonly ConcurrentQueue<Exception> _failures = new();
    private readonly TaskSlots _listing = new(1);
    private volatile bool _isUnwanted, _isExhausted;

    /// <summary>The number of parts that the node works on at once.</summary>
    public int Workers { get; init; } = 1;

    /// <summary>The ratio for the <see cref="JobPace"/> of each worker.</summary>
    public int PauseRatio { get; init; } = JobPace.Shared;

    private INodePort Node => task.Store.Node;

    /// <summary>Works until no part is free. Returns the scan's totals, or null unless all parts are done.</summary>
    public async Task<TaskTotals?> Run(CancellationToken cancel)
    {
        // Such a node would take every part for stalled.
        if (Node.View()?.Clock.IsWrong == true) return null;
        await Task.WhenAll(Enumerable.Range(0, Workers).Select(_ => Work(cancel)));
        if (_failures.TryPeek(out var failure)) ExceptionDispatchInfo.Throw(failure);
        var parts = await task.ReadParts(scan);
        return Array.TrueForAll(parts, static part => part.After is null)
            ? TaskTotals.Sum(parts.Select(static part => part.Totals).Append(scan.Totals))
            : null;
    }

    private async Task Work(CancellationToken cancel)
    {
        var pace = new JobPace(task.Store, PauseRatio);
        while (!_isUnwanted && _failures.Count < MaxFailures)
        {
            cancel.ThrowIfCancellationRequested();
            if (!_queue.TryDequeue(out var part))
            {
                if (_isExhausted) return;
                await _listing.Run(Refill, cancel);
                continue;
            }

            try
            {
                if (await Claim(part) is { } claimed)
                    await Process(claimed, pace, cancel);
            }
            catch (ApiException error)
            {
                // One unavailable partition must not hold up the others.
                _failures.Enqueue(error);
            }
            catch (TaskSupersededException)
            {
                if (!await isWanted()) _isUnwanted = true;
            }
        }
    }

    // Other nodes' parts are taken a few at a time, because those nodes may be about to claim them.
    private async Task Refill()
    {
        if (!_queue.IsEmpty || _isExhausted) return;
        var free = (await task.ReadParts(scan)).Where(IsFree)
            .Select(part => (Part: part, Rank: WorkOwners.RankOf(Node, new PartitionId(part.Partition))))
            .OrderBy(static choice => choice.Rank).ThenBy(static _ => TableRuntime.NextUInt64()).ToList();
        foreach (var (part, _) in free.TakeWhile((choice, i) => choice.Rank == 0 || i < 2 * Workers))
        {
            _tried[part.Partition] = true;
            _queue.Enqueue(part);
        }

        _isExhausted = free.Count == 0;
    }

    private bool IsFree(TaskPart part) => part.After is not null && !_tried.ContainsKey(part.Partition)
        && (part.Holder == "" || part.Holder == Node.Self.Name
            || Node.View()?.IsReachable(new NodeId(part.Holder)) == false
            || (task.Time.GetUtcNow() - part.At).Duration() > StalledAfter);

    private async Task<TaskPart?> Claim(TaskPart free)
    {
        if (await task.Write(scan, free) is not { } part) return null;

        // The part may have been missing only because the scan has ended.
        if ((await task.Read())?.Scan?.Id == scan.Id) return part;
        _isUnwanted = true;
        await task.Store.CompareAndSet(task.KeyOf(scan, part), part.Context, null);
        return null;
    }

    // The totals are stored together with the cursor, so no item is counted twice.
    private async Task Process(TaskPart part, JobPace pace, CancellationToken cancel)
    {
        var totals = TaskTotals.Sum(part.Totals);
        var last = new PartitionId(Math.Min(part.Partition + scan.Width, Node.Ring.PartitionCount) - 1);
        while (part.After is { } after && !_isUnwanted)
        {
            var from = new ScanCursor(new PartitionId(part.Next), after);
            var next = await page(new PartPage(from, last, totals, Guard, EndStep));
            Invariant.Holds(!(next?.Partition.Index > last.Index), "A part's cursor stays in its partitions.");
            part = part with { Next = next?.Partition.Index ?? 0, After = next?.After.ToArray() };
            var worked = pace.Worked;
            var isDue = await pace.EndPage(cancel);
            totals.Worked += pace.Worked - worked;
            part = part with { Totals = totals.Encode() };
            if (isDue || next is null) await Save(checks: isDue);
        }

        WriteGuard? Guard() => new WriteGuard(task.KeyOf(scan, part), part.Context);

        async Task EndStep()
        {
            if (await pace.EndPage(cancel)) await Save(checks: true);
        }

        async Task Save(bool checks)
        {
            part = await task.Write(scan, part) ?? throw new TaskSupersededException();
            if (checks && !await isWanted()) throw new TaskSupersededException();
        }
    }
}

/// <summary>The work on one page of a part, which may consist of several reads and steps.</summary>
/// <param name="From">The page's position.</param>
/// <param name="Last">The part's last partition.</param>
/// <param name="Totals">The totals to which to add its items.</param>
/// <param name="Guard">Returns the part's version, which changes when another node takes it over.</param>
/// <param name="EndStep">Yields to clients, and keeps the claim. It may change the guard.</param>
internal sealed record PartPage(
    ScanCursor From, PartitionId Last, TaskTotals Totals, Func<WriteGuard?> Guard, Func<Task> EndStep);

/// <summary>The guard of a <see cref="BulkWriteRequest"/>.</summary>
internal readonly record struct WriteGuard(Key Key, ReadOnlyMemory<byte> Context);
