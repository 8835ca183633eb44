using Dynamo.Core;

namespace Dynamo.Chaos.Faults;

/// <summary>A temporary fault that can be injected and healed.</summary>
internal abstract class Fault
{
    /// <summary>Every kind, by the name it has on the command line.</summary>
    public static readonly IReadOnlyList<FaultChoice> All =
    [
        new("kill", "one node is killed (SIGKILL) and started again", (fleet, random) => new KillFault(Some(fleet, random, 1))),
        new("kill-all", "all nodes of a cluster are killed at once and started again", static (fleet, random) => new KillFault(Cluster(fleet, random))),
        new("pause", "one node is paused (SIGSTOP) for 0.6 to 60 s", (fleet, random) => new PauseFault(Some(fleet, random, 1)[0], PauseFault.Draw(random)), Times: 3),
        new("wipe", "one node is killed and restarted with an empty data directory", (fleet, random) => new WipeFault(Some(fleet, random, 1)[0])),
        new("restart", "one node is stopped gracefully (SIGTERM) and started again", (fleet, random) => new RestartFault(Some(fleet, random, 1)[0])),
        new("partition", "two nodes are partitioned from the others", (fleet, random) => new CutFault(Some(fleet, random, 2), bothWays: true), Network: true),
        new("one-way", "one node receives packets but cannot send any", (fleet, random) => new CutFault(Some(fleet, random, 1), bothWays: false), Network: true),
        new("loss", "one packet in ten to or from two nodes is lost", (fleet, random) => new SlowFault(Some(fleet, random, 2), 0.1, 0, 0), Network: true),
        new("delay", "packets to or from two nodes take 40 to 80 ms", (fleet, random) => new SlowFault(Some(fleet, random, 2), 0, 40, 40), Network: true),
        new("full-disk", "one node's disk is full", (fleet, random) => new FullDiskFault(Some(fleet, random, 1)[0]), Disk: true),
        new("link", "no packet passes between two linked clusters", static (fleet, _) => new CutFault(fleet.Clusters[1], bothWays: true), Network: true, Link: true, Times: 2),
        new("link-pause", "the link of two clusters is paused and resumed", static (_, _) => new LinkPauseFault(), Link: true),
    ];

    /// <summary>What happens, for the report.</summary>
    public abstract string Description { get; }

    /// <summary>
    /// The nodes that cannot serve requests during the fault. Requests to them do not count against availability.
    /// </summary>
    public abstract IReadOnlyList<int> Silenced { get; }

    /// <summary>Nodes that run and are partitioned from the others.</summary>
    public virtual IReadOnlyList<int> Apart => [];

    /// <summary>Whether a disk is lost.</summary>
    public virtual bool TakesDisk => false;

    /// <summary>How long it lasts; null for as long as others.</summary>
    public virtual TimeSpan? Lasting => null;

    /// <summary>What was found wrong besides what clients saw.</summary>
    public virtual IReadOnlyList<string> Findings => [];

    /// <summary>Lets it begin.</summary>
    public abstract Task Begin(Fleet fleet, CancellationToken cancel);

    /// <summary>Heals it.</summary>
    public abstract Task End(Fleet fleet, CancellationToken cancel);

    /// <summary>Ends when another fault may begin, long after all nodes have reached each other again.</summary>
    public virtual Task Recover(Fleet fleet, CancellationToken cancel) => Task.CompletedTask;

    /// <summary>Different nodes of one cluster, in order.</summary>
    private static int[] Some(Fleet fleet, Prng random, int count)
    {
        var cluster = Cluster(fleet, random);
        var nodes = new SortedSet<int>();
        while (nodes.Count < Math.Min(count, cluster.Length)) nodes.Add(cluster[random.Below(cluster.Length)]);
        return [.. nodes];
    }

    // Uses no random number for a single cluster, so that a seed gives the same faults in every version.
    private static int[] Cluster(Fleet fleet, Prng random) => fleet.Clusters[fleet.Clusters.Count == 1 ? 0 : random.Below(fleet.Clusters.Count)];

    protected static string Names(IEnumerable<int> nodes) => string.Join(", ", nodes.Select(Beds.Testbed.NameOf));
}

/// <summary>A kind of fault.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Description">What it does.</param>
/// <param name="Draw">Makes one, with its nodes drawn.</param>
/// <param name="Network">Whether it needs a network that can be broken.</param>
/// <param name="Disk">Whether it needs disks that can be filled.</param>
/// <param name="Link">Whether it needs two linked clusters.</param>
/// <param name="Times">How often it comes while others come once.</param>
internal sealed record FaultChoice(
    string Name, string Description, Func<Fleet, Prng, Fault> Draw, bool Network = false, bool Disk = false, bool Link = false, int Times = 1);
