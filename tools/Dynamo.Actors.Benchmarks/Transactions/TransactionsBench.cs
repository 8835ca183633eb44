using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Actors.Benchmarks.Peers;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks.Transactions;

/// <summary>A session of two-key transfers and range reads, on Dynamo or etcd.</summary>
internal static class TransactionsBench
{
    public const string Usage = "transactions (--contacts HOST:PORT,... --type TYPE | --etcd URL,...); "
        + "loads take --workload transfers|ranges|hot, and for etcd [--to leader|all]";

    private const int HotAccounts = 10, Statements = 20, ItemsPerRead = 100, ItemBytes = 1_000;
    private const long OpeningBalance = 1_000_000;

    public static async Task<int> Run(Arguments arguments)
    {
        if (arguments.Has("--etcd"))
        {
            using var etcd = new EtcdConnections(arguments.List("--etcd"));
            return await Session.Serve(async options =>
            {
                await etcd.Route(toLeader: options.Text("--to", "all") == "leader");
                return await Measure(new EtcdBank(etcd), options);
            });
        }

        // A client queues its own transactions on the same keys, so only separate clients compete in the cluster.
        await using var connected = new ConnectedClient(arguments.List("--contacts"));
        var clients = Enumerable.Range(0, LoadPlan.Read(arguments).InFlight)
            .Select(i => new Lazy<Client.IDynamoClient>(() => i == 0 ? connected.Client : connected.StartAnother()))
            .ToList();
        var bank = new DynamoBank(index => clients[index % clients.Count].Value, arguments.Text("--type"));
        return await Session.Serve(options => Measure(bank, options));
    }

    private static async Task<LoadReport> Measure(IBank bank, Arguments options)
    {
        var plan = LoadPlan.Read(options);
        if (plan.Loads) await Preload(bank, plan);
        var load = new TaskLoad(plan, "transactions");
        await (options.Text("--workload") switch
        {
            "transfers" => load.RunWorkers(long.MaxValue, (_, _) => Transfer(bank, 0, Account, (int)plan.Keys)),
            "ranges" => load.RunWorkers(long.MaxValue, (_, _) => ReadRange(bank)),
            "hot" => RunHot(bank, plan, load),
            var other => throw new UsageException($"--workload is '{other}'; it must be transfers, ranges or hot."),
        });
        return load.Report();
    }

    private static Task Preload(IBank bank, LoadPlan plan)
    {
        var value = new byte[ItemBytes];
        var accounts = Enumerable.Range(0, (int)plan.Keys).Select(Account)
            .Concat(Enumerable.Range(0, HotAccounts).Select(HotAccount))
            .Select(Func<Task> (account) => () => bank.Open(account, OpeningBalance));
        var items =
            from statement in Enumerable.Range(0, Statements)
            from item in Enumerable.Range(0, ItemsPerRead)
            select (Func<Task>)(() => bank.WriteItem(Statement(statement), $"{item:D4}", value));
        // The replica groups of a new bucket type are unavailable until they have formed.
        return Parallel.ForEachAsync(
            accounts.Concat(items), new ParallelOptions { MaxDegreeOfParallelism = plan.InFlight },
            static async (write, _) => await Retry.Run(write));
    }

    private static async Task RunHot(IBank bank, LoadPlan plan, TaskLoad load)
    {
        var transfers = new double[plan.InFlight];
        await load.RunWorkers(long.MaxValue, async (_, client) =>
        {
            await Transfer(bank, client, HotAccount, HotAccounts);
            transfers[client]++;
        });
        var total = await bank.Total([.. Enumerable.Range(0, HotAccounts).Select(HotAccount)]);
        if (total != HotAccounts * OpeningBalance) load.Fail("WrongTotal", 1);
        Session.PrintFigures(new()
        {
            ["slowest_client_transfers"] = transfers.Min(),
            ["fastest_client_transfers"] = transfers.Max(),
        });
    }

    private static Task Transfer(IBank bank, int client, Func<int, string> nameOf, int accounts)
    {
        var from = Random.Shared.Next(accounts);
        var to = (from + 1 + Random.Shared.Next(accounts - 1)) % accounts;
        return bank.Transfer(client, nameOf(from), nameOf(to));
    }

    private static async Task ReadRange(IBank bank)
    {
        var bytes = await bank.ReadItems(Statement(Random.Shared.Next(Statements)), ItemsPerRead);
        if (bytes != ItemsPerRead * ItemBytes) throw new InvalidOperationException($"A range has {bytes} bytes.");
    }

    private static string Account(int number) => $"account{number}";

    private static string HotAccount(int number) => $"hot{number}";

    private static string Statement(int number) => $"statement{number:D2}";
}
