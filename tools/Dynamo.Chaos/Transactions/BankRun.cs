using Dynamo.Chaos.Beds;
using Dynamo.Chaos.Faults;
using Dynamo.Chaos.Tables;
using Dynamo.Core;

namespace Dynamo.Chaos.Transactions;

/// <summary>A run in which clients transfer money between accounts under faults, while others read all accounts.</summary>
internal static class BankRun
{
    private const int Clients = 8, WarmUpCommits = 300;
    private static readonly TimeSpan AuditPeriod = TimeSpan.FromMilliseconds(200);

    /// <inheritdoc cref="ChaosRun.Run"/>
    public static async Task<BankReport> Run(
        ChaosOptions options, Testbed bed, string run, Action<string> log, CancellationToken cancel)
    {
        using var fleet = new Fleet(options, bed, run);
        fleet.ServesDynamoDb = options.DynamoDb;
        var heals = options is { DynamoDb: true, Nodes: > HealFault.Survivors, Minutes: >= HealFault.MinMinutes };
        if (heals) fleet.Settings = [HealFault.Setting];
        var choices = Fault.Possible(options.Faults, fleet, log);
        await fleet.StartAll(cancel);
        using Bank bank = options.DynamoDb ? new TableBank(fleet) : new BankHttp(fleet);
        await bank.Create(cancel);
        await UseEveryAccount(bank, fleet.Count, new Prng(options.Seed), cancel);

        // Every run begins with a killed coordinator, so that even a short one measures the recovery.
        var kills = new List<CoordinatorKill>();
        var killCoordinator = new FaultChoice(
            CoordinatorKillFault.Name, "", (_, random) => new CoordinatorKillFault(bank, random.Below(fleet.Count), kills), Times: 4);
        var nemesis = new Nemesis(fleet, [killCoordinator, .. choices], options.Seed, log)
        {
            First = killCoordinator,
            Second = heals ? HealFault.Choice : null,
        };
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var load = Task.WhenAll(Enumerable.Range(0, Clients)
            .Select(i => new BankClient(bank, fleet.Count, new Prng(options.Seed + 1_000 + (ulong)i), usesTokens: i % 2 == 0))
            .Select(client => client.Run(stop.Token))
            .Append(bank.RunOtherClients(options, stop.Token))
            .Append(Audit(bank, fleet.Count, new Prng(options.Seed + 2_000), stop.Token)));
        try
        {
            // Until their code is compiled, the nodes can be too slow to write every account within the recovery limit.
            await Fleet.Until(
                () => Task.FromResult(bank.Commits >= WarmUpCommits),
                $"without faults, fewer than {WarmUpCommits} transfers have been committed", cancel);
            await nemesis.Run(TimeSpan.FromMinutes(options.Minutes), cancel);
        }
        finally
        {
            await stop.CancelAsync();
            await load;
        }

        log("rest       load has ended; reading and writing every account through every node");
        List<string> findings = [.. nemesis.Findings];
        try
        {
            await UseEveryAccount(bank, fleet.Count, new Prng(options.Seed + 3_000), cancel);
            findings.AddRange(await bank.CheckOtherClients(options, nemesis.Windows, log, cancel));
        }
        catch (ChaosException timeout)
        {
            findings.Add(timeout.Message);
        }

        await fleet.TerminateAll(findings);
        await History.Save(options, "transactions.jsonl", bank.History, cancel);
        var report = BankReport.Of(bank.History, Bank.Accounts, kills);
        return report with
        {
            Seed = options.Seed,
            Where = bed.Description,
            Faults = [.. nemesis.Windows.Select(static window => window.Kind)],
            Findings = [.. report.Findings, .. findings, .. bank.UnexpectedResponses.Take(10)],
        };
    }

    // Reads begin at a fixed rate, so that the share of failures does not depend on how fast a read fails.
    private static async Task Audit(Bank bank, int nodes, Prng random, CancellationToken stop)
    {
        var reads = new List<Task>();
        while (!stop.IsCancellationRequested)
        {
            reads.Add(bank.Read(random.Below(nodes), Bank.Accounts));
            await Task.Delay(AuditPeriod, CancellationToken.None);
        }

        await Task.WhenAll(reads);
    }

    private static async Task UseEveryAccount(Bank bank, int nodes, Prng random, CancellationToken cancel)
    {
        var client = new BankClient(bank, nodes, random, usesTokens: true);
        for (var node = 0; node < nodes; node++)
        {
            await Fleet.Until(
                () => client.Transfer(node, Bank.Accounts),
                $"without faults, a transfer between all accounts still fails at {Testbed.NameOf(node)}", cancel);
        }
    }
}
