using System.Globalization;
using System.Runtime.CompilerServices;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>One node of a run: a disk and a clock that stay, and a process that comes and goes.</summary>
internal sealed class SimulatedNode(int index, NodeId name, SimulatedDisk disk, SimulatedClock clock)
{
    // Long reads go on page by page without a pause, and no store of a run has so many.
    private const int MostWakesInARow = 20_000, AtOnce = 10;
    private long _wokenAt;
    private int _wakesInARow;

    public int Index { get; } = index;

    public NodeId Name { get; } = name;

    public SimulatedDisk Disk { get; } = disk;

    public SimulatedClock Clock { get; } = clock;

    /// <summary>The machines; null while the process is down.</summary>
    public DynamoNode? Machine { get; set; }

    /// <summary>Which process it is: what was meant for an earlier one does not reach this one.</summary>
    public int Run { get; set; }

    /// <summary>When the next wake-up is planned; 0 for none.</summary>
    public long WakeAt { get; set; }

    /// <summary>Whether it is gone for good: dead and never to come back, or stopped after it had left.</summary>
    public bool IsGone { get; set; }

    /// <summary>The rings that its process works by, or did when it last took a step; the disk outlives it.</summary>
    public (Ring? Ring, Ring? Other) Rings { get; set; }

    /// <summary>Whether a key is its own by one of them.</summary>
    public bool Owns(Key key) => Owns(Rings.Ring, key) || Owns(Rings.Other, key);

    /// <summary>The latest backup of it; null when none was taken.</summary>
    public SimulatedDisk? Backup { get; set; }

    /// <summary>The backup that it is being restored from; null when it is not.</summary>
    public SimulatedDisk? Restoring { get; set; }

    /// <summary>Until when the process stands still.</summary>
    public long PausedUntil { get; set; }

    /// <summary>When the process will have worked through all that has arrived, where work takes time.</summary>
    public long FreeAt { get; set; }

    /// <summary>Until when syncs fail.</summary>
    public long DiskFailsUntil { get; set; }

    /// <summary>Who waits for an answer.</summary>
    public SortedDictionary<ulong, Action<Outcome?>> Clients { get; } = [];

    /// <summary>Throws when a machine asks to be woken at once, again and again: on a real node it would take a whole processor.</summary>
    public void CountWake(long now)
    {
        _wakesInARow = now - _wokenAt <= AtOnce ? _wakesInARow + 1 : 0;
        _wokenAt = now;
        Invariant.Holds(_wakesInARow < MostWakesInARow, "A machine that has nothing to do names a deadline that lies ahead.");
    }

    private bool Owns(Ring? ring, Key key) =>
        ring?.PreferenceList(ring.PartitionOf(key), BucketProperties.Standard.NVal).Contains(Name) == true;
}

/// <summary>One node's clock: it may stand wrong, run fast or slow, and jump; within one process it never runs backwards.</summary>
/// <param name="offset">Microseconds it is ahead of true time at the start; negative when behind.</param>
/// <param name="drift">Microseconds it gains per second of true time; negative when it loses.</param>
internal sealed class SimulatedClock(long offset, int drift)
{
    // True time 0 of every run, so that time stamps look like time stamps.
    private const long Epoch = 1_700_000_000_000_000;
    private long _offset = offset;
    private int _driftPpm = drift;

    /// <summary>What the clock shows.</summary>
    public Instant At(long now) => new(Epoch + now + _offset + (now / 1_000_000 * _driftPpm));

    /// <summary>The first moment, at or after <paramref name="now"/>, at which the clock shows <paramref name="shown"/> or later.</summary>
    public long WhenShows(Instant shown, long now)
    {
        var wait = shown - At(now);
        if (wait <= TimeSpan.Zero) return now;
        // A clock that gains is a little late by this and one that loses a little early; a machine woken early does nothing.
        return now + (wait.Ticks / TimeSpan.TicksPerMicrosecond);
    }

    /// <summary>Sets the clock forward; backwards only between two processes.</summary>
    public void Jump(long microseconds) => _offset += microseconds;

    /// <summary>Sets the clock right between two processes; from then on it stays so.</summary>
    public void SetRight() => (_offset, _driftPpm) = (0, 0);
}

/// <summary>The foundings that runs are made over, each with its ring: thousands of seeds share a handful of them.</summary>
internal static class Cluster
{
    private const int TargetN = 3;
    private static readonly Dictionary<(int Nodes, int Partitions, string Letter), Founding> Foundings = [];
    private static readonly ConditionalWeakTable<Founding, Ring> Rings = [];

    /// <summary>A cluster of nodes n1, n2, …, or with another letter.</summary>
    public static Founding Founding(int nodes, int partitions, string letter = "n")
    {
        lock (Foundings)
        {
            if (Foundings.TryGetValue((nodes, partitions, letter), out var known)) return known;
            // All names have one length, so that the order of names is the order of numbers.
            var width = nodes < 10 ? "0" : nodes < 100 ? "00" : "000";
            var members = Enumerable.Range(1, nodes).Select(i => new RingMember(new NodeId(letter + i.ToString(width, CultureInfo.InvariantCulture))));
            if (!Core.Founding.TryCreate("simulated", partitions, TargetN, members, out var founding, out var error))
                throw new ArgumentException(error);
            Foundings.Add((nodes, partitions, letter), founding);
            return founding;
        }
    }

    /// <summary>Its ring.</summary>
    public static Ring RingOf(Founding founding) => Rings.GetValue(founding, static f => f.ToRing());
}
