namespace Dynamo.DynamoDb;

/// <summary>Tells a trigger's cluster from a copy of its disks, which has the same log generation.</summary>
internal sealed class TriggerOrigin(INodePort node)
{
    private const int MaxStored = 16;

    private string[] Known => (node as IInternalNodePort)?.Addresses ?? [];

    private string[] Heard => field ??= (node as IInternalNodePort)?.HeardAddresses ?? [];

    /// <summary>The value for <see cref="TriggerDefinition.Addresses"/>.</summary>
    public string[] Addresses => field ??= [.. Known.Order(StringComparer.Ordinal).Take(MaxStored)];

    public bool IsCopy(TriggerDefinition trigger) => DiskCopy.IsSuspected(trigger.Addresses, Heard);

    /// <summary>Returns whether some, but not all, of the nodes are new since a trigger stored them.</summary>
    public bool IsOutdated(TriggerDefinition trigger) => !IsCopy(trigger) && Addresses.Except(trigger.Addresses).Any();

    public TableDefinition Refresh(TableDefinition table) => table with
    {
        Triggers = [.. table.Triggers.Select(it => IsOutdated(it) ? it with { Addresses = Addresses } : it)],
    };
}
