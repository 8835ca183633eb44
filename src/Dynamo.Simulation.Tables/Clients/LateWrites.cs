using System.Text;
using Dynamo.Core.Consensus;
using Dynamo.DynamoDb;

namespace Dynamo.Simulation.Tables;

/// <summary>Writes that are in flight while an index is added, and that faults hold until it may be active.</summary>
/// <remarks>
/// Each has an item of its own, because any later write would give a shared one its terms. The operators add few
/// indexes during the faults, so every run also has a table for just that.
/// </remarks>
internal sealed class LateWrites(TableCluster cluster, RunJournal journal, ItemClients clients)
{
    private const int MaxWrites = 16, WritesToOwnTable = 5;

    private readonly Prng _random = new(cluster.Simulator.Environment.Seed ^ 0x1A7E);
    private readonly Dictionary<string, Hold> _holds = [];
    private readonly TableJournal _table = new("late", number: 0, new Lifetime(0, 0));

    // The sender of the message that is being sent.
    private NodeId _sender;

    // A second fault at the same time would mostly stop the backfill.
    private long _struckUntil;

    private enum Step
    {
        Call,
        Prepare,
        Accept,
    }

    private Simulator Simulator => cluster.Simulator;

    private Requests Requests => Requests.Of(_table);

    /// <summary>Creates the table.</summary>
    public Task Create() => cluster.Insist(
        "CreateTable",
        Requests.Create(false, false, _random.Chance(0.5) ? IndexKinds.Colocated : IndexKinds.Partitioned),
        "ResourceInUseException");

    /// <summary>Begins to hold messages, and adds the table's index within some microseconds.</summary>
    public void Start(long within)
    {
        var otherDelays = Simulator.ExtraDelay;
        Simulator.ExtraDelay = message => otherDelays(message) + DelayOf(message);
        Simulator.OnSend += OnSend;
        cluster.Start("adding an index behind late writes", async () =>
        {
            await cluster.Delay(_random.Below((int)within));
            if (cluster.IsUpgradePending) return;
            await Begin(_table, WritesToOwnTable);
            await cluster.Insist("UpdateTable", Requests.SetIndex(true), ApiResponse.Invalid);
            await cluster.Until(async () => (await cluster.Insist("DescribeTable", Requests.Table())).Body
                .List("Table", "GlobalSecondaryIndexes")[0].Text("IndexStatus") == "ACTIVE");
            _table.Indexes.Add(new Lifetime(cluster.Now, cluster.Now));
            await clients.CheckIndex(_table);
        });
    }

    /// <summary>Compares the table with its index once more.</summary>
    public void Finish()
    {
        if (_table.Indexes.Count > 0) cluster.Start("checking the late writes", () => clients.CheckIndex(_table));
    }

    /// <summary>Starts some writes, and returns once they are likely to be held.</summary>
    public async Task Begin(TableJournal table, int count = 2)
    {
        while (count-- > 0 && _holds.Count < MaxWrites && !Simulator.Healed)
        {
            var name = $"l{(char)('a' + _holds.Count)}0";
            var hold = _holds[name] = new Hold((Step)_random.Below(3), (3 * Second) + _random.Below(12_000_000));
            string[] names = _random.Chance(0.3) ? [name, $"{name}1"] : [name];
            cluster.Start("a late write", async () =>
            {
                var release = cluster.Delay(hold.Duration + Second);
                await clients.Put(table, names);
                await release;
                await clients.Get(table, [name]);
                for (var value = 0; value < 2 && table.Indexes is [.., { IsOn: true }]; value++)
                    await clients.QueryIndex(table, ItemNames.GroupOf(value));
            });
        }

        await cluster.Delay(Second / 10);
    }

    private static (Step Step, Key Key)? StepOf(Message message) => message switch
    {
        ConsistentCall { Operation.IsWrite: true, Ticket.Session: 0 } => null,
        ConsistentCall { Operation.IsChange: true } call => (Step.Call, call.Key),
        PaxosPrepare prepare => (Step.Prepare, prepare.Key),
        PaxosAccept accept => (Step.Accept, accept.Key),
        _ => null,
    };

    private Hold? HoldOf(Message message) =>
        _holds.Count > 0 && StepOf(message) is var (step, key) && key.IsSorted
        && _holds.TryGetValue(Encoding.Latin1.GetString(key.SortKey), out var hold) && hold.Step == step
            ? hold
            : null;

    private long DelayOf(Message message) =>
        HoldOf(message) is { } hold && hold.Sender == _sender ? Math.Max(0, hold.Until - Simulator.Now) : 0;

    private void OnSend(NodeId from, NodeId to, Message message)
    {
        _sender = from;
        if (from == to || Simulator.Healed || HoldOf(message) is not { Sender.IsNone: true } hold) return;
        hold.Sender = from;
        hold.Until = Simulator.Now + hold.Duration;
        journal.Situations.Add("a write that is held during a backfill");
        Simulator.After(Second / 50, () => Strike(Simulator.NodeOf(from), hold.Until));
    }

    // The sender then misses the new definition and the backfill.
    private void Strike(SimulatedNode sender, long until)
    {
        if (sender.Machine is null || Simulator.Healed || Simulator.Now < _struckUntil || _random.Chance(0.6)) return;
        _struckUntil = until;
        var pauses = _random.Chance(0.5);
        Simulator.Log(sender.Name.Name, $"{(pauses ? "pauses" : "crashes")} during a late write");
        if (pauses)
        {
            sender.PausedUntil = Math.Max(sender.PausedUntil, until);
            return;
        }

        Simulator.Kill(sender);
        Simulator.After(until - Simulator.Now, () => Simulator.Start(sender));
    }

    // The messages of one step, from the first node that sends one.
    private sealed record Hold(Step Step, long Duration)
    {
        public NodeId Sender { get; set; }

        public long Until { get; set; }
    }
}
