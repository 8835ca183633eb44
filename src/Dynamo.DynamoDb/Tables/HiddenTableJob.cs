namespace Dynamo.DynamoDb;

/// <summary>Recovers the tables that a merge has hidden, in case the request to accept the loss has ended.</summary>
internal sealed class HiddenTableJob(Catalog catalog) : Job("Recovering the hidden tables of", slots: 1)
{
    // The number of forced groups before the latest read that found nothing to do.
    private int _checkedAt = -1;

    public override async ValueTask<IEnumerable<JobStep>?> Due(JobPoll poll)
    {
        var forcedGroups = catalog.Losses.ForcedGroups;
        if (forcedGroups == _checkedAt || poll.Tables.Count == 0) return [];
        var generation = await poll.Generation().ConfigureAwait(false);
        if (generation is null or 0) return [];
        var copies = await catalog.ListUnmerged().ConfigureAwait(false);
        if (copies.Count > 0)
            return [JobStep.Of(TaskKinds.Check, "catalog", "the catalog", catalog.RecoverHiddenTables)];
        _checkedAt = forcedGroups;
        return [];
    }
}
