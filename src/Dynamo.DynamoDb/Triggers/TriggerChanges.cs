namespace Dynamo.DynamoDb;

/// <summary>The one way in which a table's triggers change.</summary>
internal static class TriggerChanges
{
    /// <summary>Replaces a trigger unless it has changed, and waits until no node uses the old one.</summary>
    /// <param name="service">The service.</param>
    /// <param name="table">The table.</param>
    /// <param name="old">The trigger as it was read, or null to add one.</param>
    /// <param name="next">Its replacement, or null to delete it.</param>
    /// <returns>Whether the change was made.</returns>
    public static async Task<bool> ReplaceTrigger(
        this DynamoDbService service, TableDefinition table, TriggerDefinition? old, TriggerDefinition? next)
    {
        var (name, isMade) = ((old ?? next)!.Name, false);
        if (next?.Mode == TriggerMode.Ended && table.Archived is not null) next = null;
        var changed = await service.Catalog.TryChange(table, current =>
        {
            var others = current.Triggers.RemoveAll(trigger => trigger.Name == name);
            isMade = old is null ? others.Length == current.Triggers.Length : current.Triggers.Any(old.IsSameRevision);
            if (others.Length >= TriggerDefinition.MaxPerTable && old is null)
                throw ApiException.LimitExceeded($"{table.Name} has {others.Length} triggers, which is the limit.");
            if (next is not null) others = others.Add(next with { Revision = next.Revision + 1 });
            return !isMade ? current
                : current with { Triggers = [.. others.OrderBy(static it => it.Name, StringComparer.Ordinal)] };
        });
        if (changed is null || !isMade) return false;
        await Task.WhenAll(service.Catalog.Settle(table.Name), service.Catalog.Settle(StoredTask.Signal));

        // A lane that found no cursors while its trigger was still cached would send every record again.
        // The change is made, and a few cursors that remain after a failure do no harm.
        if (old is not null && (next?.Id != old.Id || next.Mode == TriggerMode.Ended))
            await TriggerCursor.DeleteAll(service.Store, old).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return true;
    }
}
