using Dynamo.Core;

namespace Dynamo.Chaos.Faults;

/// <summary>A temporary fault that can be injected and healed.</summary>
internal abstract class Fault
{
    /// <summary>Every kind, by the name it has on the command line.</summary>
    public static readonly IReadOnlyList<FaultChoice> All =
    [
        new("kill", "one node is killed (SIGKILL) and started again", (fleet, random) => new KillFault(PickNodes(fleet, random, 1))),
        new("kill-all", "all nodes of a cluster are killed at once and started again", static (fleet, random) => new KillFault(PickCluster(fleet, random))),
        new("pause", "one node is paused (SIGSTOP) for 0.6 to 60 s", (fleet, random) => new PauseFault(PickNodes(fleet, random, 1)[0], PauseFault.Draw(random)), Times: 3),
        new("wipe", "one node is killed and restarted with an empty data directory", (fleet, random) => new WipeFault(PickNodes(fleet, random, 1)[0])),
        new("restart", "one node is stopped gracefully (SIGTERM) and started again", (fleet, random) => new RestartFault(PickNodes(fleet, random, 1)[0])),
        new("partition", "two nodes are partitioned from the others", (fleet, random) => new CutFault(PickNodes(fleet, random, 2), bothWays: true), Network: true),
        new("one-way", "one node receives packets but cannot send any", (fleet, random) => new CutFault(PickNodes(fleet, random, 1), bothWays: false), Network: true),
        new("loss", "one packet in ten to or from two nodes is lost", (fleet, random) => new SlowFault(PickNodes(fleet, random, 2), 0.1, 0, 0), Network: true),
        new("delay", "packets to or from two nodes take 40 to 80 ms", (fleet, random) => new SlowFault(PickNodes(fleet, random, 2), 0, 40, 40), Network: true),
        new("full-disk", "one node's disk is full", (fleet, random) => new FullDiskFault(PickNodes(fleet, random, 1)[0]), Disk: true),
        new("link", "no packet passes between two linked clusters", static (fleet, _) => new CutFault(fleet.Clusters[1], bothWays: true), Network: true, Link: true, Times: 2),
        new("link-pause", "the link of two clusters is paused and resumed", static (_, _) => new LinkPauseFault(), Link: true),
        new(ClockSkewFault.Name, "one node is restarted with its clock off by 10 to 25 s (needs libfaketime, and --consistent or --transactions)",
            (fleet, random) => new ClockSkewFault(PickNodes(fleet, random, 1)[0], ClockSkewFault.Draw(random)), Clock: true),
    ];

    /// <summary>The fault and the affected nodes, for the report.</summary>
    public abstract string Description { get; }

    /// <summary>
    /// The nodes that cannot serve requests during the fault. Requests to them do not count against availability.
    /// </summary>
    public virtual IReadOnlyList<int> Silenced => [];

    /// <summary>Nodes that run and are partitioned from the others.</summary>
    public virtual IReadOnlyList<int> Apart => [];

    /// <summary>Whether a disk is lost.</summary>
    public virtual bool WipesDisk => false;

    /// <summary>The fault's duration, or null for the default.</summary>
    public virtual TimeSpan? Duration => null;

    /// <summary>Violations that the fault itself observed, outside the client histories.</summary>
    public virtual IReadOnlyList<string> Findings => [];

    /// <summary>Returns the kinds that this machine supports, and logs the others.</summary>
    /// <exception cref="ChaosException">It supports none of them.</exception>
    public static List<FaultChoice> Possible(IReadOnlyList<FaultChoice> wanted, Fleet fleet, Action<string> log)
    {
        var choices = wanted.Where(f => (!f.Network || fleet.Testbed.Switch is not null)
            && (!f.Disk || fleet.Disk(0).CanBeFilled) && (!f.Clock || ClockSkewFault.Library is not null)).ToList();
        foreach (var left in wanted.Except(choices)) log($"Skipping a fault that this machine does not support: {left.Name}.");
        return choices.Count > 0 ? choices : throw new ChaosException("This machine supports none of the selected faults.");
    }

    /// <summary>Injects the fault.</summary>
    public abstract Task Begin(Fleet fleet, CancellationToken cancel);

    /// <summary>Heals the fault. By default, that starts the silenced nodes again.</summary>
    public virtual Task End(Fleet fleet, CancellationToken cancel)
    {
        foreach (var node in Silenced) fleet.Start(node);
        return Task.CompletedTask;
    }

    /// <summary>Waits, after the nodes have reconnected, until it is safe to inject another fault.</summary>
    public virtual Task Recover(Fleet fleet, CancellationToken cancel) => Task.CompletedTask;

    /// <summary>Picks distinct random nodes of one cluster, in ascending order.</summary>
    protected static int[] PickNodes(Fleet fleet, Prng random, int count)
    {
        var cluster = PickCluster(fleet, random);
        var nodes = new SortedSet<int>();
        while (nodes.Count < Math.Min(count, cluster.Length)) nodes.Add(cluster[random.Below(cluster.Length)]);
        return [.. nodes];
    }

    // Uses no random number for a single cluster, so that a seed gives the same faults in every version.
    private static int[] PickCluster(Fleet fleet, Prng random) => fleet.Clusters[fleet.Clusters.Count == 1 ? 0 : random.Below(fleet.Clusters.Count)];

    protected static string Names(IEnumerable<int> nodes) => string.Join(", ", nodes.Select(Beds.Testbed.NameOf));
}

/// <summary>A kind of fault.</summary>
/// <param name="Name">The name on the command line.</param>
/// <param name="Description">The help text.</param>
/// <param name="Draw">Creates a fault on randomly chosen nodes.</param>
/// <param name="Network">Whether it requires network namespaces.</param>
/// <param name="Disk">Whether it needs disks that can be filled.</param>
/// <param name="Link">Whether it needs two linked clusters.</param>
/// <param name="Times">Its frequency relative to other faults.</param>
/// <param name="Clock">Whether it shifts a clock, which only the checks of a consistent run allow for.</param>
internal sealed record FaultChoice(
    string Name, string Description, Func<Fleet, Prng, Fault> Draw, bool Network = false, bool Disk = false, bool Link = false, int Times = 1,
    bool Clock = false);
