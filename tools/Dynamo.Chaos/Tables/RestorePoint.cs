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
    // A restore omits the writes that were not published yet, which a fault or a clock that is ahead can delay.
    private const long MaxOmitted = 60_000_000;

    private readonly Dictionary<long, long> _transfers = transfers.ToDictionary(static t => t.Id, static t => t.Began);
    private readonly Dictionary<long, long> _writes = writes.ToDictionary(static w => w.Id, static w => w.Began);

    /// <summary>Returns the violations in a restored table.</summary>
    /// <param name="table">The restored items.</param>
    /// <param name="time">The time to which the table was restored.</param>
    /// <param name="tolerance">The most by which a node's clock may have been behind.</param>
    public IEnumerable<string> Check(IReadOnlyList<SdkItem> table, long time, long tolerance)
    {
        if (table.Sum(static item => ChaosTable.NumberOf(item, ChaosTable.Balance)) is not 0 and var total)
            yield return $"has a total of {total} instead of 0";
        if (table.FirstOrDefault(item => BeganAt(item) > time + tolerance) is { } later)
            yield return $"has a write that began later, or never: {ChaosTable.Format(later)}";
        if (Omitted(table, time) is > MaxOmitted and var omitted)
            yield return $"lacks a transfer that was acknowledged {omitted / 1e6:0} s earlier";
    }

    /// <summary>Returns how long before the time the oldest missing transfer was acknowledged, or 0.</summary>
    public long Omitted(IReadOnlyList<SdkItem> table, long time)
    {
        // Each transfer is conditional on the one before it, so the ids of an account's writers only increase.
        var writers = table.ToDictionary(
            static item => item[ChaosTable.Sort].S, static item => ChaosTable.NumberOf(item, ChaosTable.Writer));
        return transfers
            .Where(transfer => transfer is { IsRead: false, Outcome: RegisterOutcome.Ok }
                && transfer.Accesses.Any(put => writers.GetValueOrDefault(put.Key) < transfer.Transaction))
            .Select(transfer => time - transfer.Ended).Append(0).Max();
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
