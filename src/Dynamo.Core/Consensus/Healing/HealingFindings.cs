namespace Dynamo.Core;

/// <summary>The health findings that report the progress of healing, or the rule that prevents it.</summary>
internal static class HealingFindings
{
    public static IEnumerable<HealthFinding> OfPause(HealingPause pause, Instant now) => now >= pause.Until ? [] :
    [
        new(HealthSeverity.Note, "healing_paused", "", $"Healing is paused for another {Format(pause.Until - now)}.",
            "'dynamo cluster healing resume' ends the pause."),
    ];

    public static IEnumerable<HealthFinding> Of(HealingSurvey survey, OutSet set)
    {
        var returnTime = HealingSurvey.ReturnTime(survey.Settings);
        foreach (var node in survey.Silent.Where(node => !set.IsOut(node) && survey.SilenceOf(node) >= returnTime))
        {
            yield return survey.ObstacleTo(node) is { } obstacle
                ? Down(survey, node, "healing_blocked", $"its votes cannot move to other nodes, because {obstacle}")
                : Down(survey, node, "healing", $"its votes will move after {Format(survey.Settings.HealAfter)}");
        }

        foreach (var (node, isReturning) in set.Members)
        {
            if (survey.CannotWrite(node))
            {
                yield return new(
                    HealthSeverity.Warning, "healing_blocked", node.Name,
                    $"The votes of {node} cannot move back, because it cannot store them.",
                    "Resolve the cause that the node reports, such as a full or failed disk.");
            }
            else if (survey.IsReachable(node))
            {
                var state = isReturning ? "are moving back" : $"move back once it has been up for {Format(returnTime)}";
                yield return new(HealthSeverity.Note, "returning", node.Name, $"The votes of {node} {state}.", "");
            }
            else if (!isReturning && survey.FallbacksOf(node, set).ToList() is [_, ..] fallbacks)
            {
                yield return Progress(survey, node, fallbacks, set);
            }
        }
    }

    private static HealthFinding Progress(HealingSurvey survey, NodeId node, List<NodeId> fallbacks, OutSet set)
    {
        var healed = Math.Min(survey.CountSubstituted(node), fallbacks.Count);
        var progress = $"{healed} of its {fallbacks.Count} consistent partitions have a new replica";
        var risk = survey.IsCatalogAtRisk ? ", but the table catalog needs all of its remaining voters" : "";
        if (healed == fallbacks.Count) return Down(survey, node, "healed", progress + risk);
        var obstacle = set.FullDisks.Intersect(fallbacks).ToList() is [_, ..] full ? HealingSurvey.NoRoomOn(full)
            : fallbacks.Contains(default) ? $"{fallbacks.Count(static f => f.IsNone)} have no eligible fallback node"
            : null;
        return obstacle is null
            ? Down(survey, node, "healing", progress)
            : Down(survey, node, "healing_blocked", $"{progress}, but {obstacle}");
    }

    private static HealthFinding Down(HealingSurvey survey, NodeId node, string check, string state) => new(
        HealthSeverity.Warning, check, node.Name,
        $"{node} has been down for {Format(survey.SilenceOf(node))}; {state}.",
        "Start it, or replace it if it is lost for good. See docs/operations/healing.md.");

    private static string Format(TimeSpan time) => time switch
    {
        { TotalHours: >= 2 } => $"{time.TotalHours:0} hours",
        { TotalMinutes: >= 2 } => $"{time.TotalMinutes:0} minutes",
        _ => $"{time.TotalSeconds:0} s",
    };
}
