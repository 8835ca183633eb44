using Dynamo.Core;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;
using static Dynamo.Simulation.TransactionKeys;

namespace Dynamo.Simulation;

/// <summary>One client of the transactions profile. It runs tasks that consist of one or a few operations.</summary>
internal sealed class TransactionClient(string name, Simulator simulator, TransactionWorkload workload, Prng random)
{
    // All clients mostly work on the same keys at a time, so that they contend.
    private const long HotPeriod = 3 * Second / 2;
    private const int MaxRepetitions = 3;

    private readonly Dictionary<string, KeyAccess> _seen = [];
    private SimulatedNode? _home;
    private TransactionToken? _session;

    /// <summary>Runs one task, and calls back when it has ended.</summary>
    public void RunTask(Action done)
    {
        var topic = random.Chance(0.85) ? (int)(simulator.Now / HotPeriod % 5) : random.Below(5);
        if (topic is 0 or 2) UseAccounts(done);
        else if (topic == 4) UsePair(done);
        else UseItems(done);
    }

    private void UseAccounts(Action done)
    {
        var accounts = Some(Accounts, 2 + random.Below(2));
        switch (random.Below(10))
        {
            case < 5:
                Read(accounts, done, then: () => Commit(Transfer(accounts), done));
                break;
            case < 8:
                Read(Accounts, done);
                break;
            case 8:
                ReadOneByOne(accounts, done);
                break;
            default:
                // A single write keeps the balance.
                Read(accounts[..1], done, then: () => Write(IfUnchanged(accounts[0], AccessKind.Put), done));
                break;
        }
    }

    private void UsePair(Action done)
    {
        var pair = Some(Pair, 2);
        var change = random.Chance(0.7) ? AccessKind.Put : AccessKind.Delete;
        switch (random.Below(10))
        {
            case < 7:
                Read(pair, done, then: () => Commit([IfUnchanged(pair[0], change), IfUnchanged(pair[1], AccessKind.Check)], done));
                break;
            case 7:
                ReadOneByOne(pair, done);
                break;
            default:
                Write(RandomWrite(pair[0]), done);
                break;
        }
    }

    private void UseItems(Action done)
    {
        var items = Some(random.Chance(0.6) ? Items[1..3] : Items, 2 + random.Below(2));
        switch (random.Below(20))
        {
            case < 6:
                var (from, to) = (random.Below(2), Items.Length - 1 - random.Below(3));
                var range = new RangeBounds(Items[from], Items[to], IsDescending: random.Chance(0.5));
                Send(workload.Begin([]) with { Range = range }, token: null, _ => done());
                break;
            case < 8:
                Move(Some(Items[1..3], 2), times: 1, done);
                break;
            case < 10:
                // A read that finds both items absent is wrong, although it may find each of them absent twice.
                var moving = Some(Items[3..], 2);
                Move(moving, times: 1, () =>
                {
                    Read(moving, static () => { });
                    Move([moving[1], moving[0]], times: 3, done);
                });
                break;
            case < 12:
                Commit([.. items.Select(RandomWrite)], done);
                break;
            case < 15:
                Write(RandomWrite(items[0]), done);
                break;
            case < 18:
                Read(items, done);
                break;
            default:
                ReadOneByOne(items, done);
                break;
        }
    }

    // Writes the first item and deletes the second, and then the other way round.
    private void Move(string[] items, int times, Action done) => Commit(
        [new KeyAccess(items[0], AccessKind.Put), new KeyAccess(items[1], AccessKind.Delete)],
        times == 1 ? done : () => Move([items[1], items[0]], times - 1, done));

    // The first account pays the others.
    private KeyAccess[] Transfer(string[] accounts)
    {
        var amount = 1 + random.Below(9);
        return [.. accounts.Select(account => IfUnchanged(account, AccessKind.Put)).Select((put, i) =>
            put with { Balance = put.Balance + (i == 0 ? -amount * (accounts.Length - 1) : amount) })];
    }

    // A late copy of a write can succeed again only if it is not a compare-and-set, so most of these are not.
    private KeyAccess RandomWrite(string key)
    {
        var kind = random.Chance(0.65) ? AccessKind.Put : AccessKind.Delete;
        var write = random.Below(10) switch
        {
            < 6 => new KeyAccess(key, kind),
            6 => new KeyAccess(key, kind) { Condition = RegisterCondition.Exists },
            _ => IfUnchanged(key, kind),
        };
        var longestTtl = simulator.Environment.LongestTtl;
        return kind == AccessKind.Put && longestTtl > TimeSpan.Zero && random.Chance(0.3)
            ? write with { Ttl = 1_000 + random.Delay(longestTtl) / 1_000 * 1_000 }
            : write;
    }

    private KeyAccess IfUnchanged(string key, AccessKind kind) => _seen.GetValueOrDefault(key) is { Value: > 0 } seen
        ? new KeyAccess(key, kind) { Condition = RegisterCondition.Unchanged, Expected = seen.Value, Balance = seen.Balance }
        : new KeyAccess(key, kind) { Condition = RegisterCondition.Absent };

    private string[] Some(string[] keys, int count) => [.. keys.OrderBy(_ => random.Next()).Take(count)];

    private void Read(string[] keys, Action done, Action? then = null) =>
        Send(workload.Begin(keys.Select(static key => new KeyAccess(key, AccessKind.Get))), token: null, read =>
            (read.Outcome == RegisterOutcome.Ok ? then ?? done : done)());

    private void ReadOneByOne(string[] keys, Action done) =>
        Read(keys[..1], done, then: keys.Length > 1 ? () => ReadOneByOne(keys[1..], done) : null);

    private void Write(KeyAccess write, Action done) => Send(workload.Begin([write]), token: null, _ => done());

    private void Commit(KeyAccess[] actions, Action done)
    {
        var first = workload.Begin(actions);
        var token = random.Below(4) switch
        {
            0 => null,
            1 => new TransactionToken($"t{first.Id}"),
            _ => _session ?? new TransactionToken($"s{first.Id}", Sequence: 1),
        };

        // A token is remembered for minutes by the nodes' clocks, which a jump can turn into no time at all.
        var mayRepeat = token is not null && !simulator.Environment.Troubles.HasFlag(Trouble.Clock);
        Attempt(first, mayRepeat ? MaxRepetitions : 0);

        void Attempt(MapOperation request, int repetitionsLeft) => Send(request, token, result =>
        {
            var isFinal = result.Outcome is RegisterOutcome.Ok or RegisterOutcome.ConditionFailed;

            // A client also repeats a request whose response was lost on the way.
            if (repetitionsLeft > 0 && (!isFinal || random.Chance(0.1)))
            {
                simulator.After(random.Delay(simulator.Environment.Think * 2), () =>
                    Attempt(workload.Begin(actions) with { Repeats = first.Id }, repetitionsLeft - 1));
                return;
            }

            if (token is { Sequence: > 0 }) _session = isFinal ? token with { Sequence = token.Sequence + 1 } : null;
            done();
        });
    }

    private void Send(MapOperation operation, TransactionToken? token, Action<MapOperation> done)
    {
        // A session mostly stays with one node, which caches its record.
        if (_home is not { Machine: not null } || operation.Repeats != 0 || random.Chance(0.2)) _home = workload.RandomNode();
        workload.Send(name, token is { Sequence: > 0 } ? _home : workload.RandomNode(), operation, token, result =>
        {
            foreach (var access in result.Outcome == RegisterOutcome.Ok ? result.Accesses : [])
            {
                if (access.Kind == AccessKind.Check) continue;
                _seen[access.Key] = access.Kind == AccessKind.Put ? access with { Value = result.Transaction } : access;
            }

            // Without a backoff, a short outage would use up the run's operations.
            if (result.Outcome == RegisterOutcome.NotApplied) simulator.After(random.Jitter(Second / 2), () => done(result));
            else done(result);
        });
    }
}
