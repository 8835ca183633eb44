using Dynamo.Core;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Chaos.Transactions;

/// <summary>A client that transfers money between random accounts, through random nodes.</summary>
/// <param name="bank">The connection and the history.</param>
/// <param name="nodes">The number of nodes.</param>
/// <param name="random">The source of the choices.</param>
/// <param name="usesTokens">Whether the client repeats a commit whose outcome is unknown, or abandons it.</param>
internal sealed class BankClient(Bank bank, int nodes, Prng random, bool usesTokens)
{
    private const int MaxRepetitions = 5, MaxPauseMilliseconds = 60;

    public async Task Run(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await Transfer(random.Below(nodes), [.. Bank.Accounts.OrderBy(_ => random.Next()).Take(2 + random.Below(2))]);
            await Pause();
        }
    }

    /// <summary>Makes the first account pay the others, and returns whether the commit was acknowledged.</summary>
    public async Task<bool> Transfer(int node, string[] accounts)
    {
        var (read, contexts) = await bank.Read(node, accounts);
        if (read.Outcome != RegisterOutcome.Ok) return false;
        var amount = 1 + random.Below(100);
        var first = bank.Begin(read.Accesses.Select((account, i) => new KeyAccess(account.Key, AccessKind.Put)
        {
            Condition = account.Value == 0 ? RegisterCondition.Absent : RegisterCondition.Unchanged,
            Expected = account.Value,
            Balance = account.Balance + (i == 0 ? -amount * (accounts.Length - 1) : amount),
        }));
        var outcome = await bank.Commit(node, first, contexts, usesTokens);
        var isUnknown = usesTokens && outcome == RegisterOutcome.Unknown;
        for (var i = 0; i < MaxRepetitions && isUnknown; i++)
        {
            await Pause();
            var repetition = bank.Begin(first.Accesses) with { Repeats = first.Id };
            outcome = await bank.Commit(random.Below(nodes), repetition, contexts, hasToken: true);
            isUnknown = outcome is RegisterOutcome.Unknown or RegisterOutcome.NotApplied;
        }

        return outcome == RegisterOutcome.Ok;
    }

    private Task Pause() => Task.Delay(random.Below(MaxPauseMilliseconds), CancellationToken.None);
}
