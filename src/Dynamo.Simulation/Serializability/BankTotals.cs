using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation.Serializability;

/// <summary>Checks that transfers neither create nor destroy money. An absent account has the balance 0.</summary>
internal static class BankTotals
{
    /// <summary>Returns the reads of all accounts at one instant, whatever their outcome.</summary>
    public static IEnumerable<MapOperation> Audits(IEnumerable<MapOperation> history, IReadOnlyList<string> accounts) =>
        history.Where(read => read is { IsRead: true, Range: null } && read.Accesses.Length == accounts.Count
            && read.Accesses.All(access => accounts.Contains(access.Key)));

    /// <summary>Returns a message for the first read of all accounts whose total is not 0, or null.</summary>
    public static string? Check(IEnumerable<MapOperation> history, IReadOnlyList<string> accounts) =>
        Audits(history, accounts).FirstOrDefault(static read => read.Outcome == RegisterOutcome.Ok && Total(read) != 0) is { } wrong
            ? $"{wrong} shows a total of {Total(wrong)} instead of 0."
            : null;

    private static long Total(MapOperation read) => read.Accesses.Sum(static access => access.Balance);
}
