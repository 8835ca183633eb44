namespace Dynamo.Simulation.Tables;

/// <summary>Everything that the clients of a run have sent and received, and the findings so far.</summary>
/// <remarks>Times are virtual microseconds. A value is the id of its write, and 0 means absent.</remarks>
internal sealed class RunJournal
{
    private long _lastId;

    /// <summary>Every table that was created, oldest first.</summary>
    public List<TableJournal> Tables { get; } = [];

    public Verdict Verdict { get; } = new();

    /// <inheritdoc cref="SimulationReport.Situations"/>
    public SortedSet<string> Situations { get; } = new(StringComparer.Ordinal);

    /// <summary>The time of the run's outage.</summary>
    public (long From, long Until) Outage { get; set; }

    public long NextId() => ++_lastId;

    /// <summary>Adds a finding, unless it is null or its checker has reported one already.</summary>
    public void Report(string checker, string? message)
    {
        if (message is not null && Verdict.Findings.All(finding => finding.Checker != checker))
            Verdict.Add(checker, message);
    }

    /// <summary>Executes a run and returns its report.</summary>
    /// <param name="phases">Returns the liveness violation, or null. An exception is reported as a crash.</param>
    /// <param name="clusters">The clusters whose invariants are checked. The first has the run's trace.</param>
    public SimulationReport Run(Func<string?> phases, params TableCluster[] clusters)
    {
        string? crash = null, livenessViolation = null;
        try
        {
            livenessViolation = phases();
        }
        catch (Exception error)
        {
            crash = error.ToString();
        }

        foreach (var cluster in clusters)
            Report(ConsensusInvariants.Name, cluster.Simulator.Invariants?.FirstViolation);
        return SimulationReport.Of(clusters[0].Simulator, Verdict, livenessViolation) with
        {
            Crash = clusters[0].Runtime.Escape ?? crash,
            Situations = Situations,
            Events = clusters.Sum(static cluster => cluster.Simulator.Events),
        };
    }
}

/// <summary>The observations of one table. Another table with the same name has its own.</summary>
/// <param name="name">The table's name.</param>
/// <param name="number">A number that is unique in the run, and part of each item's key.</param>
/// <param name="life">The table's creation and deletion.</param>
internal sealed class TableJournal(string name, long number, Lifetime life)
{
    public string Name => name;

    public long Number => number;

    public Lifetime Life => life;

    /// <summary>The time at which the creation of the next table with this name began.</summary>
    public long ReplacedAt { get; set; } = long.MaxValue;

    public List<MapOperation> Operations { get; } = [];

    /// <summary>The global indexes that have become active, one after another and under one name.</summary>
    public List<Lifetime> Indexes { get; } = [];

    /// <summary>The periods in which TTL was enabled.</summary>
    public List<Lifetime> Expiry { get; } = [];

    public List<IndexResult> Queries { get; } = [];

    public List<StreamJournal> Streams { get; } = [];

    public List<RestoreResult> Restores { get; } = [];

    /// <summary>The values that scans have returned although they were addressed to an earlier table.</summary>
    public SortedSet<long> Inherited { get; } = [];

    public override string ToString() => $"{name} #{number}";
}

/// <summary>The times at which an operator turned something on and off.</summary>
/// <param name="Requested">The start of the first call that turned it on.</param>
/// <param name="From">The time from which it is certainly on.</param>
internal sealed record Lifetime(long Requested, long From)
{
    /// <summary>The start of the first call that turned it off.</summary>
    public long Until { get; set; } = long.MaxValue;

    /// <summary>The time from which it is certainly off.</summary>
    public long Ended { get; set; } = long.MaxValue;

    /// <summary>Whether an index was added before the upgrade was finalized.</summary>
    public bool PrecedesUpgrade { get; init; }

    public bool IsOn => Until == long.MaxValue;

    public bool Covers(MapOperation operation) => From <= operation.Began && operation.Ended < Until;
}

/// <summary>The items that all pages of an index query have returned for one index key.</summary>
internal sealed record IndexResult(Lifetime Index, string Group, MapOperation Read)
{
    /// <summary>Whether the result took several requests.</summary>
    public bool IsPaged { get; init; }
}

/// <summary>A stream, and the records that its consumer has received, in the order of each shard.</summary>
internal sealed record StreamJournal(string Arn, Lifetime Life)
{
    public List<ChangeRecord> Records { get; } = [];

    /// <summary>The records as the Streams API has returned them.</summary>
    public List<System.Text.Json.JsonElement> Received { get; } = [];

    public bool IsConsumed { get; set; }
}

/// <summary>A stream record, with the time at which it was received.</summary>
internal sealed record ChangeRecord(string Key, long Old, long New, bool IsExpiry, long ReceivedAt);

/// <summary>A restored table.</summary>
/// <param name="Name">Its name.</param>
/// <param name="From">It must have the writes that were acknowledged before this time.</param>
/// <param name="Until">It must not have the writes that began after this time.</param>
/// <param name="Items">Its items.</param>
internal sealed record RestoreResult(string Name, long From, long Until, IReadOnlyDictionary<string, long> Items)
{
    public override string ToString() => $"{Name} (restored to {From / 1e6:F6} to {Until / 1e6:F6} s)";
}
