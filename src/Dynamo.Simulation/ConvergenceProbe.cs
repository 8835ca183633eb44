using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Detects when a healed cluster has converged, and then reads every plain key once.</summary>
internal sealed class ConvergenceProbe(Simulator simulator, RandomWorkload workload, IReadOnlyList<Key> keys)
{
    private const int ReadBatchSize = 32;
    private readonly Prng _random = new(simulator.Environment.Seed ^ 0x5E771E);

    /// <summary>Returns whether all owners of every key hold the same versions.</summary>
    public bool HasConverged() => keys.All(key => Merged(key) is not null);

    /// <summary>Returns whether only owners hold rows.</summary>
    public bool OnlyOwnersHoldRows() => !keys.Any(key => simulator.NonOwnersHolding(key).Any());

    /// <summary>Counts the keys for which the owners hold only tombstones.</summary>
    public int Tombstones() => keys.Count(key => Merged(key) is { IsDeleted: true });

    /// <summary>Reads every plain key as a client, so that checkers can compare it with the owners' records.</summary>
    public void RunFinalReads()
    {
        SimulatedNode[] members = [.. simulator.Members];
        IReadOnlyList<Key> plain = [.. keys.Where(static key => !key.IsData)];
        for (var at = 0; at < plain.Count; at += ReadBatchSize)
        {
            var inFlight = 0;
            for (var i = at; i < Math.Min(at + ReadBatchSize, plain.Count); i++)
            {
                inFlight++;
                var node = members[_random.Below(members.Length)];
                workload.Read(node, plain[i], GetOptions.None, _ => inFlight--);
            }

            simulator.Run(10_000_000, () => inFlight == 0);
        }
    }

    // Returns the record that all owners hold, or null if they differ. A corrupt row counts as empty, which is final if
    // no owner has a better copy.
    private Record? Merged(Key key)
    {
        var partition = simulator.Ring.PartitionOf(key);
        Record? first = null;
        foreach (var owner in simulator.Ring.PreferenceList(partition, 3))
        {
            var read = simulator.NodeOf(owner).Disk.Read(partition, key);
            if (read.Queued) return null;
            var record = read.Stored?.Record ?? Record.Empty;
            if (first is null) first = record;
            else if (!first.HasSameVersions(record)) return null;
        }

        return first;
    }
}
