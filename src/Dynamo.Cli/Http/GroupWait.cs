using Dynamo.Core;

namespace Dynamo.Cli.Http;

/// <summary>Decides from successive surveys how long to wait for the copying of consistent keys.</summary>
/// <remarks>A busy node can miss a survey, which then shows neither that it has its keys nor that it is down.</remarks>
/// <param name="concerns">Selects the nodes whose missing groups matter.</param>
/// <param name="onProgress">Called with a message when the progress has changed, at most every few seconds.</param>
internal sealed class GroupWait(Func<string, bool> concerns, Action<string> onProgress)
{
    /// <summary>The time without a complete survey after which the wait fails.</summary>
    public static readonly TimeSpan SurveyTimeout = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(5);

    private TimeSpan _completeAt, _nextProgressAt;
    private string _progress = "";

    /// <summary>Returns null to keep waiting, and otherwise the problems that remain: none on success.</summary>
    /// <param name="problems">The findings of a survey, most severe first.</param>
    /// <param name="elapsed">The time since the wait began.</param>
    public IReadOnlyList<SafetyFinding>? OnSurvey(IReadOnlyList<SafetyFinding> problems, TimeSpan elapsed)
    {
        List<SafetyFinding> relevant = [.. problems.Where(IsRelevant)];
        if (!problems.Any(IsGap)) _completeAt = elapsed;
        if (relevant.Count == 0 || relevant.Exists(static problem => problem.NeedsOperator && !IsGap(problem))
            || elapsed - _completeAt >= SurveyTimeout) return relevant;

        var progress = $"Waiting for consistent keys: {string.Join(' ', relevant.Take(3).Select(p => p.Message))}";
        if (progress == _progress || elapsed < _nextProgressAt) return null;
        _progress = progress;
        _nextProgressAt = elapsed + ProgressInterval;
        onProgress(progress);
        return null;
    }

    private static bool IsGap(SafetyFinding problem) =>
        problem.Is(SafetyProblemKind.Unverified) || problem.Is(SafetyProblemKind.Unresponsive);

    private bool IsRelevant(SafetyFinding problem) =>
        (problem.NeedsOperator || (problem.Type is not null && !problem.Is(SafetyProblemKind.NoRedundancy)))
        && (problem.Node is null || concerns(problem.Node));
}
