using Dynamo.Chaos.Transactions;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Chaos.Tables;

/// <summary>Compares a table that was restored to a time with the clients' histories.</summary>
/// <remarks>All times are microseconds on the clock of <see cref="Bank.Now"/>.</remarks>
/// <param name="transfers">The history of the accounts.</param>
/// <param name="writes">The history of the single items.</param>
/// <param name="increments">The history of the hot item.</param>
internal sealed class RestorePoint(
    IReadOnlyList<MapOperation> transfers, IReadOnlyList<RegisterOperation> writes,
    IReadOnlyList<HotItemClients.Increment> increments)
{
    private readonly Dictionary<long, long> _transfers = transfers.ToDictionary(static t => t.Id, static t => t.Began);
    private readonly Dictionary<long, long> _writes = writes.ToDictionary(static w => w.Id, static w => w.Began);

    /// <summary>Returns the violations in a restored table.</summary>
    /// <param name="table">The restored items.</param>
    /// <param name="completeUntil">The time before which every acknowledged write must be present.</param>
    /// <param name="until">The time after which no present write may have begun.</param>
    public IEnumerable<string> Check(IReadOnlyList<SdkItem> table, long completeUntil, long until)
    {
        if (table.Sum(static item => ChaosTable.NumberOf(item, ChaosTable.Balance)) is not 0 and var total)
            yield return $"has a total of {total} instead of 0";
        if (table.FirstOrDefault(item => BeganAt(item) > until) is { } later)
            yield return $"has a write that began later, or never: {ChaosTable.Format(later)}";

        var writers = table.ToDictionary(
            static item => item[ChaosTable.Sort].S, static item => ChaosTable.NumberOf(item, ChaosTable.Writer));
        var missing = MissingTransfers(writers).Concat(MissingWrites(writers, until)).Concat(MissingIncrements(table))
            .Where(ended => ended < completeUntil).ToList();
        if (missing.Count > 0)
            yield return $"lacks {missing.Count} acknowledged writes, "
                + $"the oldest by {(completeUntil - missing.Min()) / 1e6:0.00} s";
    }

    // These three return the times of the acknowledgments. Each transfer is conditional on the one before it, so the
    // ids of an account's writers only increase.
    private IEnumerable<long> MissingTransfers(Dictionary<string, long> writers) => transfers
        .Where(transfer => transfer is { IsRead: false, Outcome: RegisterOutcome.Ok }
            && transfer.Accesses.Any(put => writers.GetValueOrDefault(put.Key) < transfer.Transaction))
        .Select(static transfer => transfer.Ended);

    // A write is missing if it began after the end of every write that can have left the item in its restored state.
    private IEnumerable<long> MissingWrites(Dictionary<string, long> writers, long until) => writes
        .Where(write => write.Action != RegisterAction.Get && write.Began <= until
            && write.Outcome is RegisterOutcome.Ok or RegisterOutcome.Unknown)
        .GroupBy(static write => write.Key)
        .SelectMany(item =>
        {
            var writer = writers.GetValueOrDefault(item.Key);
            var writtenBy = item.Where(write => writer == (write.Action == RegisterAction.Put ? write.Id : 0))
                .Select(static write => write.Outcome == RegisterOutcome.Ok ? write.Ended : long.MaxValue)
                .Append(-1).Max();
            return item.Where(write => write.Outcome == RegisterOutcome.Ok && write.Began > writtenBy);
        })
        .Select(static write => write.Ended);

    private IEnumerable<long> MissingIncrements(IReadOnlyList<SdkItem> table)
    {
        var total = table.Sum(static item => ChaosTable.NumberOf(item, HotItemClients.Total));
        return increments.Where(i => i.Outcome == RegisterOutcome.Ok && i.Total > total).Select(static i => i.Ended);
    }

    private long BeganAt(SdkItem item)
    {
        if (ChaosTable.NumberOf(item, HotItemClients.Total) is > 0 and var total)
        {
            return increments.Where(i => i.Outcome == RegisterOutcome.Ok && i.Total <= total)
                .Select(static i => i.Began).Append(0).Max();
        }

        var history = item.ContainsKey(ChaosTable.Balance) ? _transfers : _writes;
        return ChaosTable.NumberOf(item, ChaosTable.Writer) is > 0 and var writer
            ? history.GetValueOrDefault(writer, long.MaxValue)
            : 0;
    }
}
