using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Checkers;

/// <summary>The violations found in the client histories and the final store contents.</summary>
internal sealed record ChaosVerdict
{
    /// <summary>
    /// Acknowledged or observed values that are neither stored nor replaced by a client that read them.
    /// </summary>
    public int Lost { get; private set; }

    /// <summary>Versions still stored although an acknowledged write's context covers them.</summary>
    public int Resurrected { get; private set; }

    /// <summary>Values and set elements that reappeared after an acknowledged replacement or removal.</summary>
    public int Returned { get; private set; }

    /// <summary>Puts that produced more than one version.</summary>
    public int Doubled { get; private set; }

    /// <summary>Violations of last-write-wins, such as an earlier write surviving a later one.</summary>
    public int Outlived { get; private set; }

    /// <summary>Key listings that claimed to be complete but omit a key.</summary>
    public int Lacking { get; private set; }

    /// <summary>Keys whose owners store different records.</summary>
    public int Diverged { get; private set; }

    /// <summary>One message per violation, including kinds that have no counter.</summary>
    public required IReadOnlyList<string> Findings { get; init; }

    /// <summary>Runs every checker.</summary>
    public static ChaosVerdict Of(ClientHistories clients, RunEnding ending, IReadOnlyList<FaultWindow> windows, ContextCodec contexts)
    {
        var findings = new List<string>();
        var verdict = new ChaosVerdict { Findings = findings };
        var byKey = clients.Values.ToLookup(static line => line.Key);
        foreach (var key in ending.Keys)
        {
            var lines = byKey[key.Key].ToList();
            verdict.Lost += Add(Survival.Lost(lines, key.Puts, windows));
            verdict.Resurrected += Add(Survival.Resurrected(lines, key, contexts));
            verdict.Diverged += Add(Agreement.Diverged(key));
            Add(Agreement.Phantoms(lines, key.Puts));
            Add(Agreement.WrongLastReads(lines, key));
            AddRemoval(lines);
        }

        foreach (var lines in clients.Sets.GroupBy(static l => l.Key).Select(static set => set.ToList()))
        {
            var present = lines.Where(static l => l.AtTheEnd is true).SelectMany(static l => l.Shown ?? []).ToHashSet();
            verdict.Lost += Add(Survival.Lost(lines, present, windows));
            Add(Agreement.Phantoms(lines, present));
            Add(Agreement.DifferingLastReads(lines));
            AddRemoval(lines);
        }

        foreach (var lines in clients.Latest.GroupBy(static l => l.Key).Select(static key => key.ToList()))
        {
            verdict.Outlived += Add(LastWrites.Outlived(lines));
            Add(Agreement.Phantoms(lines, []));
            Add(Agreement.DifferingLastReads(lines));
            AddRemoval(lines);
        }

        verdict.Lacking = Add(Listings.Lacking(clients.Lists, clients.Values, windows));
        Add(Listings.WrongAtTheEnd(clients.Lists, clients.Values));
        if (ending.HintsLeft > 0) findings.Add($"{ending.HintsLeft} hints remain although every node was up.");
        return verdict;

        void AddRemoval(IReadOnlyList<HistoryLine> lines)
        {
            verdict.Returned += Add(Removal.Returned(lines));
            verdict.Doubled += Add(Removal.Doubled(lines));
        }

        int Add(IEnumerable<string> messages)
        {
            var before = findings.Count;
            findings.AddRange(messages);
            return findings.Count - before;
        }
    }
}
