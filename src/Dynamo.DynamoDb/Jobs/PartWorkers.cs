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

    private readonly HashSet<int> _tried = [];
    private readonly ConcurrentQueue<Exception> _failures = new();
    private volatile bool _isUnwanted;

    /// <summary>The number of parts that the node works on at once.</summary>
    public int Workers { get; init; } = 1;

    /// <summary>The ratio for the <see cref="JobPace"/> of each worker.</summary>
    public int PauseRatio { get; init; } = JobPace.Shared;

    /// <summary>Whether the scan is a pass that an index waits for.</summary>
    public bool IsBackfill { get; init; }

    private INodePort Node => task.Store.Node;

    private bool IsWorking => !_isUnwanted && _failures.Count < MaxFailures;

    /// <summary>Works until no part is free. Returns the scan's totals, or null unless all parts are done.</summary>
    public async Task<TaskTotals?> Run(CancellationToken cancel)
    {
        // Such a node would take every claim for expired.
        if (Node.View()?.Clock.IsWrong == true) return null;
        var paces = Enumerable.Range(0, Workers)
            .Select(_ => new JobPace(task.Store, PauseRatio, Workers, IsBackfill)).ToList();
        var parts = await task.ReadParts(scan);
        while (IsWorking && Choose(parts) is { IsEmpty: false } queue)
        {
            _tried.UnionWith(queue.Select(static part => part.Partition));
            await Task.WhenAll(paces.Select(pace => Work(queue, pace, cancel)));
            parts = await task.ReadParts(scan);
        }

        if (_failures.TryPeek(out var failure)) ExceptionDispatchInfo.Throw(failure);
        return Array.TrueForAll(parts, static part => part.After is null)
            ? TaskTotals.Sum(parts.Select(static part => part.Totals).Append(scan.Totals))
            : null;
    }

    // Other nodes' parts are taken a few at a time, because those nodes may be about to claim them.
    private ConcurrentQueue<TaskPart> Choose(TaskPart[] parts) => new(parts.Where(IsFree)
        .Select(part => (Part: part, Rank: WorkOwners.RankOf(Node, new PartitionId(part.Partition))))
        .OrderBy(static choice => choice.Rank).ThenBy(static _ => TableRuntime.NextUInt64())
        .TakeWhile((choice, i) => choice.Rank == 0 || i < 2 * Workers).Select(static choice => choice.Part));

    // A part's claim is stored with its cursor, so it has no TTL. A retried page can delay its renewal.
    private bool IsFree(TaskPart part) => part.After is not null && !_tried.Contains(part.Partition)
        && (part.Holder == Node.Self.Name || JobClaim.IsAbandoned(task.Store, part.Holder, part.At)
            || (task.Time.GetUtcNow() - part.At).Duration() > 1.5 * JobClaim.Lifetime);

    private async Task Work(ConcurrentQueue<TaskPart> queue, JobPace pace, CancellationToken cancel)
    {
        while (IsWorking && queue.TryDequeue(out var free))
        {
            cancel.ThrowIfCancellationRequested();
            try
            {
                if (await task.Write(scan, free) is not { } part) continue;

                // The part may have been missing only because the scan has ended.
                var hasEnded = (await task.Read())?.Scan?.Id != scan.Id;
                if (hasEnded) _isUnwanted = true;
                await (hasEnded
                    ? task.Store.CompareAndSet(task.KeyOf(scan, part), part.Context, null)
                    : Process(part, pace, cancel));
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
