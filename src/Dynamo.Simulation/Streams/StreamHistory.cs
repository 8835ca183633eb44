using System.Collections.Immutable;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation;

/// <summary>Everything that the clients of a bucket with a change log have sent and received.</summary>
/// <remarks>A value is a unique positive number, and 0 means absent. Times are microseconds of virtual time.</remarks>
internal sealed class StreamHistory
{
    /// <summary>The items before capture began.</summary>
    public Dictionary<string, long> Initial { get; } = [];

    /// <summary>The items after the last write.</summary>
    public Dictionary<string, long> Final { get; set; } = [];

    /// <summary>The balance of each value of an account. They start at 0.</summary>
    public Dictionary<long, long> Balances { get; } = [];

    public List<StreamWrite> Writes { get; } = [];

    /// <summary>The values that gets and scans have returned.</summary>
    public List<(string Key, long Value)> Observed { get; } = [];

    /// <summary>Every page that a reader has received, including repetitions.</summary>
    public List<StreamPage> Pages { get; } = [];

    /// <summary>The pages that a reader did not receive although they were reported as retained.</summary>
    public List<(int Shard, long Number)> MissingPages { get; } = [];

    /// <summary>The number of reads that found their page trimmed.</summary>
    public int TrimmedReads { get; set; }

    /// <summary>The start of each successful drain, and the ends of the shards that it returned.</summary>
    public List<(long Began, ImmutableArray<long> Ends)> Drains { get; } = [];

    public List<StreamRestore> Restores { get; } = [];
}

/// <summary>A captured write or transaction.</summary>
internal sealed class StreamWrite(int id, ImmutableArray<StreamAction> actions, long began)
{
    public ImmutableArray<StreamAction> Actions => actions;

    public long Began => began;

    public long Ended { get; set; }

    public RegisterOutcome Outcome { get; set; }

    /// <summary>Whether this deletes an expired value. Those are the only single deletes with a condition.</summary>
    public bool IsExpiry => Actions is [{ Images: [0], Expected: not null }];

    public bool IsTransaction => Actions.Length > 1;

    public StreamAction? ActionOn(string key) => Actions.FirstOrDefault(action => action.Key == key);

    public bool WasAcknowledgedBefore(long time) => Outcome == RegisterOutcome.Ok && Ended < time;

    public override string ToString() =>
        $"write {id} ({string.Join("; ", Actions)}; {Began / 1e6:F6} to {Ended / 1e6:F6} s: {Outcome})";
}

/// <summary>The part of a write that concerns one key.</summary>
/// <param name="Key">The key.</param>
/// <param name="Images">The values through which the key passes, or none for a check.</param>
/// <param name="Expected">The value that the condition requires, or null.</param>
internal sealed record StreamAction(string Key, ImmutableArray<long> Images, long? Expected = null)
{
    /// <summary>The version in the response, or 0.</summary>
    public long Version { get; set; }

    /// <summary>Returns the changes that the action makes to a value.</summary>
    public IEnumerable<(long Old, long New)> ChangesOf(long value) =>
        Images.Prepend(value).Zip(Images).Where(static change => change.First != change.Second);

    public override string ToString() =>
        $"{Key} to [{string.Join(' ', Images)}]{(Expected is { } value ? $" if {value}" : "")}";
}

/// <summary>A page as a reader has received it. The time is 0 or by the nodes' clocks.</summary>
internal sealed record StreamPage(int Shard, long Number, long Time, ImmutableArray<StreamRecord> Records)
{
    public override string ToString() => $"page {Number} of shard {Shard}";
}

/// <summary>An entry of a page. Those of one transaction share a number, which is 0 for a single write.</summary>
internal sealed record StreamRecord(string Key, long Version, long Old, long New, ulong Transaction, bool IsExpiry)
{
    public override string ToString() => $"{Key} from {Old} to {New} in version {Version:x}";
}

/// <summary>The result of a restore.</summary>
/// <param name="Began">The start of the checkpoint.</param>
/// <param name="CutAt">The time at which the cut was fixed.</param>
/// <param name="Items">The restored items.</param>
/// <param name="UndoneBeforeCut">The number of entries before the cut that were undone.</param>
internal sealed record StreamRestore(long Began, long CutAt, Dictionary<string, long> Items, int UndoneBeforeCut)
{
    public override string ToString() => $"The restore to {CutAt / 1e6:F6} s";
}
