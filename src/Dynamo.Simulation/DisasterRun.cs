using System.Text;
using Dynamo.Core;
using Dynamo.Core.Consensus;
using Dynamo.Core.Membership;
using Dynamo.Core.Restoring;
using Dynamo.Core.Safety;

namespace Dynamo.Simulation;

/// <summary>Loses any subset of the disks some time after a backup, and restores them as the manual says.</summary>
/// <remarks>
/// It judges only what a client reads. Every key of the backup must be there unless it was deleted later, and a key
/// whose partition has kept an owner must have its last value. No version of a consistent key may be issued twice.
/// </remarks>
internal sealed class DisasterRun
{
    private const string Type = ConsistentWorkload.BucketType, Check = "a restore brings back everything";
    private const int NVal = 3, Partitions = 16;

    // Epochs count the minutes since 2026.
    private static readonly Instant StartTime = VersionLimits.StartOf(epoch: 500_000);

    private readonly Simulator _simulator;
    private readonly Prng _random;
    private readonly Verdict _verdict = new();
    private readonly Dictionary<Key, KeyHistory> _keys = [];
    private readonly Dictionary<SimulatedNode, StoreImage> _backups = [];
    private int _acknowledged;

    private DisasterRun(Simulator simulator)
    {
        _simulator = simulator;
        _random = new Prng(simulator.Environment.Seed ^ 0xD15A);
        simulator.RecordsDisks = false;
        for (var i = 0; i < simulator.Environment.Keys; i++)
            _keys.Add(i % 3 == 0 ? Key.Of(Type, "b", $"k{i}") : Key.Of("carts", $"k{i}"), new KeyHistory());
    }

    private IReadOnlyList<SimulatedNode> Nodes => _simulator.Nodes;

    public static SimulationEnvironment Of(SimulationEnvironment drawn, int? nodes, int? operations) => drawn with
    {
        Nodes = nodes ?? 3 + new Prng(drawn.Seed ^ 0xD15C).Below(5),
        Partitions = Partitions,
        Operations = operations ?? 90,
        Keys = operations ?? 90,
        Settings = NodeSettings.Standard with
        {
            ReapEvery = TimeSpan.FromMilliseconds(500),
            ReapAfter = TimeSpan.Zero,
            FenceEvery = TimeSpan.FromMilliseconds(100),
        },
    };

    public static SimulationReport Run(SimulationEnvironment environment, Mutant? mutant, TextWriter? output)
    {
        var run = new DisasterRun(new Simulator(environment, mutant, Trace.Begin(environment, output)));
        string? livenessViolation = null;
        try
        {
            run.RunPhases();
        }
        catch (TimeoutException stuck)
        {
            livenessViolation = stuck.Message;
        }

        return SimulationReport.Of(run._simulator, run._verdict, livenessViolation) with
        {
            Acknowledged = run._acknowledged,
        };
    }

    private static bool IsConsistent(Key key) => TypedBucket.IsTyped(key.Bucket);

    private static bool HasData(SimulatedNode node) =>
        node.Machine is { Restore: null or { IsOver: true } } && !NodeData.IsRefilling(node.Machine.View, node.Disk);

    private void RunPhases()
    {
        foreach (var node in Nodes) node.Clock.Jump(StartTime.Microseconds - node.Clock.At(0).Microseconds);
        _simulator.StartAll();
        _simulator.Run(3 * Second);
        _simulator.SetProperties(Nodes[0], TypedBucket.OfType(Type), new() { Consistent = true, NVal = NVal });
        Await(() => Nodes.All(node => HasData(node) && !node.Machine!.View!.ConsistentTypes.IsEmpty), "the type");
        foreach (var key in _keys.Keys) Write(key, "first");
        if (_random.Chance(0.5)) ChangeKeys("second");
        if (_random.Chance(0.3)) InsertAfterFailedWrites();
        var lagging = _random.Chance(0.2) ? MissWrites() : null;

        // All nodes are copied at one instant, which is what the holds of a snapshot amount to.
        foreach (var node in Nodes.Where(node => node != lagging)) _backups.Add(node, BackUp(node));
        foreach (var history in _keys.Values) history.BackedUp = history.Last;
        if (lagging is null)
        {
            ChangeKeys("third");
            for (var left = _random.Below(3); left > 0; left--) ReplaceDisk(Nodes[_random.Below(Nodes.Count)]);
        }

        List<SimulatedNode> lost = [.. ChooseLosses().Where(node => node != lagging)];
        LoseAndRestore(lost);

        // The same disks may fail again before the next backup.
        if (lost.Count < Nodes.Count && _random.Chance(0.2) && lost.Count > 0) LoseAndRestore(lost);
        foreach (var key in _keys.Keys.Where(IsConsistent)) Write(key, "fourth");
    }

    private void LoseAndRestore(List<SimulatedNode> lost)
    {
        _simulator.Log("", $"the disks of {string.Join(", ", lost.Select(static node => node.Name))} are lost");
        foreach (var node in lost) _simulator.Kill(node, wipe: true);

        // A power failure stops the survivors too.
        if (_random.Chance(0.3))
            foreach (var node in Nodes.Where(static node => node.Machine is not null)) _simulator.Kill(node);
        if (lost.Count == Nodes.Count) RestoreAll();
        else RestoreEach(lost);
        Await(() => Nodes.All(HasData), "the restore");
        foreach (var key in _keys.Keys) Verify(key, lost);
    }

    // Few random subsets have all owners of a partition and still leave a node.
    private List<SimulatedNode> ChooseLosses() => _random.Chance(0.4)
        ? [.. _simulator.Ring.PreferenceList(new(_random.Below(Partitions)), NVal).Select(_simulator.NodeOf)]
        : [.. Nodes.OrderBy(_ => _random.Next()).Take(1 + _random.Below(Nodes.Count))];

    // A voter with a higher ballot floor rejects these inserts, although it is up and reachable.
    private void InsertAfterFailedWrites()
    {
        FailWritesAt(Nodes[_random.Below(Nodes.Count)]);
        foreach (var key in Enumerable.Range(0, 2 * Partitions).Select(static i => Key.Of(Type, "b", $"n{i}")))
        {
            _keys.Add(key, new KeyHistory());
            Write(key, "inserted");
        }
    }

    // A survivor that lacks a key has not always reaped it. This node stays down until the others are restored.
    private SimulatedNode MissWrites()
    {
        var node = Nodes[_random.Below(Nodes.Count)];
        if (_random.Chance(0.5)) FailWritesAt(node);
        _simulator.Log(node.Name.Name, "misses writes");
        _simulator.Kill(node);
        foreach (var key in _keys.Keys.Where(IsConsistent)) Write(key, _random.Chance(0.3) ? null : "missed");
        return node;
    }

    // The node then reaps rows that only it has promised, which raises its ballot floor above those of the others.
    private void FailWritesAt(SimulatedNode node)
    {
        foreach (var other in Nodes) _simulator.Network.Cut(node.Index, other.Index);
        for (var i = 0; i < 2 * Partitions; i++)
        {
            var delete = new ConsistentWriteRequest(Key.Of(Type, "b", $"f{i}"), null, WriteCondition.None, new());
            _simulator.Request(node, delete, static _ => { });
        }

        _simulator.Run(5 * Second);
        foreach (var other in Nodes) _simulator.Network.Reconnect(node.Index, other.Index);
        _simulator.Run(20 * Second);
    }

    private void ChangeKeys(string text)
    {
        foreach (var key in _keys.Keys.Where(_ => _random.Chance(0.4))) Write(key, _random.Chance(0.7) ? null : text);

        // In most runs, every tombstone is reaped.
        _simulator.Run(Second);
        if (_random.Chance(0.8)) Await(() => !_keys.Keys.Any(HasTombstone), "the reaping");
    }

    private bool HasTombstone(Key key) => Nodes.Any(node =>
        node.Disk.Durable.Record(_simulator.Ring.PartitionOf(key), key) is { Record.IsDeleted: true });

    private StoreImage BackUp(SimulatedNode node)
    {
        var image = node.Disk.Durable.Clone();
        for (var p = 0; p < _simulator.Ring.PartitionCount; p++) image.ForgetLease(new PartitionId(p));
        var mark = BackupMark.Of(node.Machine!.View!, node.Machine.BootstrapConfig, node.Clock.At(_simulator.Now));
        image.Apply(new StoreChange.PutMetadata(BackupMark.MetadataName, mark.ToBytes()));
        return image;
    }

    private void ReplaceDisk(SimulatedNode node)
    {
        _simulator.Log(node.Name.Name, "has its disk replaced");
        _simulator.Kill(node, wipe: true);
        StartSoon([node]);
        Await(() => Nodes.All(HasData), "the refill");
    }

    private void RestoreEach(List<SimulatedNode> lost)
    {
        // A supervisor may have started the nodes with empty disks before the operator arrives.
        if (_random.Chance(0.3) && lost.Count > 0)
        {
            StartSoon(lost);
            _simulator.Run(20 * Second);
            foreach (var node in lost) _simulator.Kill(node, wipe: true);
        }

        foreach (var node in lost)
        {
            node.Restoring = new SimulatedDisk(null);
            node.Restoring.Replace(_backups[node]);
        }

        StartSoon([.. Nodes.Where(static node => node.Machine is null)]);
        Await(() => lost.All(static node => node.Machine!.Restore is null or { IsOver: true }), "the imports");
        if (new MajorityFailure(_simulator).Accept() is { } stuck) throw new TimeoutException(stuck);
    }

    // These are the changes that the restore command makes with --whole-cluster. No loss is accepted.
    private void RestoreAll()
    {
        foreach (var node in Nodes)
        {
            node.Disk.Replace(_backups[node]);
            node.Disk.Initialize([
                new StoreChange.PutMetadata(BackupMark.MetadataName, default),
                new StoreChange.PutMetadata(VoterIdentity.RestoredAtName, new byte[] { 1 }),
                StoreFill.Change(isUnfilled: true),
                RollbackWatch.Distrust(),
            ]);
            node.Disk.Initialize(SnapshotRestore.Changes(node.Disk, node.Name, "id", node.Clock.At(_simulator.Now)));
            _simulator.Run(_random.Jitter(20 * Second));
        }

        StartSoon(Nodes);
    }

    // The nodes start in any order, and one may crash again at any point of its restore.
    private void StartSoon(IReadOnlyList<SimulatedNode> nodes)
    {
        foreach (var node in nodes.OrderBy(_ => _random.Next()))
        {
            _simulator.Run(_random.Jitter(2 * Second));
            _simulator.Start(node);
        }

        if (!_random.Chance(0.4)) return;
        var crashed = nodes[_random.Below(nodes.Count)];
        _simulator.Run(_random.Jitter(Second));
        _simulator.Kill(crashed);
        _simulator.Run(Second);
        _simulator.Start(crashed);
    }

    private void Verify(Key key, List<SimulatedNode> lost)
    {
        var (history, ring) = (_keys[key], _simulator.Ring);
        var owners = ring.PreferenceList(ring.PartitionOf(key), NVal);
        var survivors = owners.Count(owner => !lost.Contains(_simulator.NodeOf(owner)));
        var read = string.Join('|', (Read(key) as Found)?.Siblings.Select(
            static sibling => Encoding.UTF8.GetString(sibling.Value!.Body.Span)) ?? []);
        if (read != ((survivors == 0 ? history.BackedUp : history.Last) ?? ""))
            _verdict.Add(Check, $"{key}, with {survivors} surviving owners, is '{read}'. It was '{history.BackedUp}' "
                + $"in the backup, and last '{history.Last}'.");
    }

    private Outcome Read(Key key) =>
        Execute(() => new GetRequest(key, IsConsistent(key) ? GetOptions.None : new() { R = QuorumSize.All }));

    private void Write(Key key, string? text)
    {
        var value = text is null ? null : new Value { Body = Encoding.UTF8.GetBytes(text) };
        var toAll = new PutOptions { W = QuorumSize.All, DW = QuorumSize.All };
        var outcome = Execute(() => IsConsistent(key)
            ? new ConsistentWriteRequest(key, value, WriteCondition.None, PutOptions.None)
            : value is null ? new DeleteRequest(key, default, toAll, new() { R = QuorumSize.All })
            : new PutRequest(key, (Read(key) as Found)?.Context ?? default, value, toAll));
        var history = _keys[key];
        history.Last = text;
        _acknowledged++;
        if (!IsConsistent(key) || text is null || outcome is not Stored { Version: var version }) return;
        if (version <= history.Version)
            _verdict.Add(Check, $"{key} got the version {version} after it had {history.Version}.");
        history.Version = version;
    }

    private Outcome Execute(Func<ClientRequest> create)
    {
        Outcome? outcome = null;
        List<SimulatedNode> running = [.. Nodes.Where(static node => node.Machine is not null)];
        for (var limit = _simulator.Now + LivenessLimit; _simulator.Now < limit; _simulator.Run(Second / 2))
        {
            outcome = null;
            _simulator.Request(running[_random.Below(running.Count)], create(), result => outcome = result);
            _simulator.Run(LivenessLimit, () => outcome is not null);
            if (outcome is { IsSuccess: true }) return outcome;
        }

        throw new TimeoutException($"A request keeps failing: {outcome?.Sentence}");
    }

    private void Await(Func<bool> condition, string what)
    {
        if (!_simulator.Poll(condition)) throw new TimeoutException($"The cluster is still waiting for {what}.");
    }

    private sealed class KeyHistory
    {
        public string? BackedUp { get; set; }

        public string? Last { get; set; }

        public long Version { get; set; }
    }
}
