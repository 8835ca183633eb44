namespace Dynamo.Chaos.Journal;

/// <summary>The result of a run of persistent counters.</summary>
/// <param name="Acknowledged">The number of acknowledged events.</param>
/// <param name="Recovered">The number of events in the final states.</param>
/// <param name="Conflicts">The number of failures that another incarnation caused.</param>
/// <param name="Unavailable">The number of failures for lack of a response.</param>
/// <param name="Findings">The violations.</param>
internal sealed record JournalReport(
    int Acknowledged, int Recovered, int Conflicts, int Unavailable, IReadOnlyList<string> Findings) : IReport
{
    private const int MaxFindings = 20;

    /// <summary>The seed of the faults.</summary>
    public ulong Seed { get; init; }

    /// <summary>The kinds of the faults that were injected into Dynamo nodes, in order.</summary>
    public IReadOnlyList<string> Faults { get; init; } = [];

    /// <summary>The number of times that an application node was killed.</summary>
    public int ApplicationKills { get; init; }

    /// <summary>The number of events that the projection received.</summary>
    public int Projected { get; init; }

    public bool IsClean => Findings.Count == 0;

    /// <summary>Compares the counters' final states with what was acknowledged and projected.</summary>
    public static JournalReport Of(IReadOnlyCollection<CounterLine> history, IEnumerable<string> counters)
    {
        var byKind = history.ToLookup(static line => line.Kind);
        var writes = byKind[CounterLineKind.Acknowledged].ToLookup(static line => line.Counter);
        var states = byKind[CounterLineKind.State].ToDictionary(static s => s.Counter, static s => s.Increments);
        var conflicts = byKind[CounterLineKind.Conflict].Count();
        var projected = byKind[CounterLineKind.Projected].ToLookup(static line => line.Counter);
        var findings = counters
            .SelectMany(counter => Check(states.GetValueOrDefault(counter), [.. writes[counter]])
                .Concat(CheckProjection(counter, states.GetValueOrDefault(counter), projected[counter]))
                .Select(finding => $"{counter}: {finding}"))
            .Concat(byKind[CounterLineKind.Error].Select(static line => $"{line.Counter}: {line.Message}").Distinct())
            .Concat(conflicts == 0 ? ["No two incarnations ever competed."] : []);
        return new JournalReport(
            byKind[CounterLineKind.Acknowledged].Sum(static line => line.Increments.Length),
            states.Values.Sum(static state => state.Length), conflicts, byKind[CounterLineKind.Unavailable].Count(),
            [.. findings.Take(MaxFindings)])
        {
            Projected = byKind[CounterLineKind.Projected].Count(),
        };
    }

    public IEnumerable<string> Describe() =>
    [
        $"seed {Seed}, {ApplicationKills} application nodes killed, {Faults.Count} faults: {string.Join(", ", Faults)}",
        $"events: {Acknowledged} acknowledged, {Recovered} recovered, {Projected} projected",
        $"failures: {Conflicts} because of another incarnation, {Unavailable} timed out",
        .. Findings,
        IsClean ? "clean" : "wrong",
    ];

    // A projection may miss only events that were deleted before it had read them.
    private static IEnumerable<string> CheckProjection(string counter, string[]? state, IEnumerable<CounterLine> events)
    {
        if (state is null) yield break;
        var lastSnapshot = state.Length - (state.Length % CounterLine.EventsPerSnapshot);
        var deletable = CounterLine.KeepsEvents(counter) ? 0 : lastSnapshot;
        var next = 0;
        foreach (var line in events)
        {
            if (line.Position < next) yield return $"The projection repeats or reorders position {line.Position}.";
            else if (line.Position > Math.Max(next, deletable)) yield return $"The projection skips position {next}.";
            if (state.ElementAtOrDefault(line.Position) != line.Increments[0])
                yield return $"The projection has another event at position {line.Position}.";
            next = line.Position + 1;
        }

        if (Math.Max(next, deletable) < state.Length) yield return $"The projection ends at {next} of {state.Length}.";
    }

    private static IEnumerable<string> Check(string[]? state, List<CounterLine> writes)
    {
        if (state is null)
        {
            yield return "The final recovery failed.";
            yield break;
        }

        if (writes.Count == 0) yield return "No write was acknowledged.";
        foreach (var duplicate in state.CountBy(static id => id).Where(static count => count.Value > 1))
            yield return $"The event {duplicate.Key} is duplicated.";
        foreach (var write in writes)
        {
            if (!Has(write.Position, write.Increments))
                yield return $"The acknowledged event {write.Increments[0]} is not at position {write.Position}.";
            else if (state.ElementAtOrDefault(write.Position - 1) != write.Previous)
                yield return $"The event {write.Increments[0]} follows one that its writer did not know.";
        }

        for (var position = 0; position < state.Length;)
        {
            var write = CounterLine.WriteOf(state[position]);
            var isWhole = Has(position, write);
            if (!isWhole) yield return $"The write of {state[position]} is stored in part.";
            position += isWhole ? write.Length : 1;
        }

        bool Has(int position, string[] increments) =>
            position <= state.Length && state.AsSpan(position).StartsWith(increments);
    }
}
