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
    public static IEnumerable<string> Remaining(IReadOnlyList<SafetyFinding>? problems, IReadOnlyList<string> explained)
    {
        // Data moves during a membership change as a matter of course, and lost groups do not return by waiting.
        var isChanging = problems?.Any(static problem => problem.Is(SafetyProblemKind.RingChanging)) == true;
        var lost = problems?.Where(static p => p.Is(SafetyProblemKind.MajorityLost)).Select(static p => p.Type) ?? [];
        return (problems ?? []).Where(problem => problem.Is(SafetyProblemKind.Unverified)
                ? explained.Count == 0
                : !isChanging && !lost.Contains(problem.Type) && (problem.Node is { } node
                    ? !explained.Contains(node)
                    : problem.Is(SafetyProblemKind.GroupsMoving)))
            .Select(static problem => problem.ToString());
    }
}
