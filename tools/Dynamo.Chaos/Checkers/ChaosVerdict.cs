using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Checkers;

/// <summary>What the checkers found in all histories and their ending.</summary>
internal sealed record ChaosVerdict
{
    /// <summary>Acknowledged puts, and values that a client was shown, that are neither there nor replaced by who had read them.</summary>
    public int Lost { get; private set; }

    /// <summary>Versions that are there although an acknowledged write's context covers them.</summary>
    public int Resurrected { get; private set; }

    /// <summary>Values and elements that are there although a client was told that it had taken them away.</summary>
    public int Returned { get; private set; }

    /// <summary>Requests that have become several versions.</summary>
    public int Doubled { get; private set; }

    /// <summary>Keys where the last write wins and did not.</summary>
    public int Outlived { get; private set; }

    /// <summary>Lists that said they were complete and lack a key.</summary>
    public int Lacking { get; private set; }

    /// <summary>Keys whose owners do not hold the same.</summary>
    public int Diverged { get; private set; }

    /// <summary>A sentence for each of those, and for whatever else is wrong.</summary>
    public required IReadOnlyList<string> Findings { get; init; }

    /// <summary>Asks every checker.</summary>
    /// <param name="clients">What clients did.</param>
    /// <param name="ending">What lies in the stores.</param>
    /// <param name="windows">Every fault.</param>
    /// <param name="contexts">What the nodes make contexts with.</param>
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
            var there = lines.Where(static l => l.AtTheEnd is true).SelectMany(static l => l.Shown ?? []).ToHashSet();
            verdict.Lost += Add(Survival.Lost(lines, there, windows));
            Add(Agreement.Phantoms(lines, there));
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
        if (ending.HintsLeft > 0) findings.Add($"{ending.HintsLeft} hints are left though every node was there.");
        return verdict;

        void AddRemoval(IReadOnlyList<HistoryLine> lines)
        {
            verdict.Returned += Add(Removal.Returned(lines));
            verdict.Doubled += Add(Removal.Doubled(lines));
        }

        int Add(IEnumerable<string> sentences)
        {
            var before = findings.Count;
            findings.AddRange(sentences);
            return findings.Count - before;
        }
    }
}
