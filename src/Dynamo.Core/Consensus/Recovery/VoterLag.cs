namespace Dynamo.Core.Consensus;

/// <summary>Reports the groups in which this node votes, but may have missed writes.</summary>
internal sealed class VoterLag(ConsensusNode node) : ConsensusTask(node)
{
    private int _reported = -1;

    public ShedVotes ShedVotes { get; } = new(node);

    /// <summary>Starts to watch the groups. The delay leaves out a journal that is soon read.</summary>
    public void OnFallenBehind() => WakeBy(Node.Now + (Node.Settings.ReplicaTimeout * 4));

    /// <summary>Returns the reports for a survey. One for an operator also starts the work that is owed.</summary>
    public IEnumerable<GroupReport> Respond(GroupSurvey survey, IReadOnlyList<ConsensusGroup> groups)
    {
        if (SurveyId.AsksForLag(survey.Id))
        {
            return groups.Select(group =>
                IsBehind(group) ? group.SurveyReport with { Role = GroupRole.Syncing } : group.SurveyReport);
        }

        if (!SurveyId.Is(survey.Id)) return groups.Select(static group => group.LossReport);

        ShedVotes.CatchUp();
        Node.Journal.Remind();
        Node.JournalReader.Hurry();
        foreach (var group in groups.Where(static group => group.IsServing)) group.Comparison.Hurry();
        return groups.Select(static group => group.SurveyReport);
    }

    public override void OnTimer()
    {
        var count = Node.Groups.All.Count(IsBehind);
        if (count > 0) WakeAfter(Node.Settings.ReplicaTimeout * 2);
        if (count == _reported) return;
        _reported = count;
        var problem = SafetyProblem.OfLag(Node.Self, $"in {count} consensus groups");
        Node.Effects.Observe(new Observation.HealthReported("catch_up", count == 0 ? [] : [problem.ToFinding()]));
    }

    private bool IsBehind(ConsensusGroup group) => group is { Role: GroupRole.Active, Configuration.Epoch: > 0 }
        && (!group.IsServing || group.Comparison.IsBehind || Node.JournalReader.IsBehind(group));
}
