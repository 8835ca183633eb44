using Dynamo.Cli.Http;
using Dynamo.Core;

namespace Dynamo.Cli.Diagnosis;

/// <summary>The lines of <c>dynamo status</c> that come from the safety survey.</summary>
/// <remarks>The findings are null if no member can run the survey.</remarks>
internal static class SafetyActions
{
    /// <summary>Returns the line that states whether a node may be stopped.</summary>
    public static string Summary(IReadOnlyList<SafetyFinding>? problems) => problems switch
    {
        null => "Safe to stop a node: unknown, because no node runs version 0.5.0 or later.",
        [] => "Safe to stop a node: yes.",
        [{ } first, ..] when first.Is(SafetyProblemKind.NoRedundancy) => $"Safe to stop a node: no. {first.Message}",
        _ => "Safe to stop a node: no.",
    };

    /// <summary>Returns the actions for keys that are unavailable.</summary>
    public static IEnumerable<string> Urgent(IReadOnlyList<SafetyFinding>? problems) => (problems ?? [])
        .Where(static problem => problem.Is(SafetyProblemKind.MajorityLost) || problem.Is(SafetyProblemKind.NoMajority))
        .Select(static problem => problem.ToString());

    /// <summary>Returns the actions for nodes that lack data.</summary>
    /// <param name="problems">The findings.</param>
    /// <param name="explained">The nodes for which there is an action already.</param>
    /// <param name="refilling">The nodes whose own status reports that they are refilling.</param>
    public static IEnumerable<string> Remaining(
        IReadOnlyList<SafetyFinding>? problems, IReadOnlyList<string> explained, IEnumerable<string> refilling)
    {
        var found = problems ?? [];

        // Data moves during a membership change as a matter of course.
        if (found.Any(static problem => problem.Is(SafetyProblemKind.RingChanging))) return [];

        // A node whose connections are saturated by its copy can miss the survey.
        var unsurveyed = refilling.Except(explained).Where(node => problems is null
            || found.Any(problem => problem.Node == node && problem.Is(SafetyProblemKind.Unresponsive))).ToList();
        return unsurveyed.Select(static node => $"{node} is refilling. Do not stop another node.")
            .Concat(found.Where(NeedsAction).Select(static problem => problem.ToString()));

        bool NeedsAction(SafetyFinding problem)
        {
            // Lost groups do not return by waiting.
            if (found.Any(lost => lost.Is(SafetyProblemKind.MajorityLost) && lost.Type == problem.Type)) return false;
            if (problem.Node is { } node) return !explained.Contains(node) && !unsurveyed.Contains(node);
            return problem.Is(SafetyProblemKind.GroupsMoving)
                || (problem.Is(SafetyProblemKind.Unverified) && explained.Count == 0);
        }
    }
}
