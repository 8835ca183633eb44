using Dynamo.DynamoDb;

namespace Dynamo.Embedded;

public sealed partial class EmbeddedCluster
{
    /// <summary>Posts a table's later changes to a handler, like <c>dynamo trigger create</c>.</summary>
    /// <param name="table">The table. It gets a stream with new and old images unless it has one.</param>
    /// <param name="name">The trigger's name.</param>
    /// <param name="handler">A URL that <see cref="EmbeddedOptions.TriggerTargets"/> allows.</param>
    /// <exception cref="EmbeddedChangeException">The trigger cannot be created.</exception>
    public async Task CreateTrigger(string table, string name, Uri handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        var service = Nodes.FirstOrDefault(static node => node is { IsUp: true, DynamoDbUrl: not "" })?.Tables
            ?? throw new EmbeddedChangeException("Triggers need a running node with a DynamoDbPort.");
        try
        {
            await Task.Run(() => service.Call(
                TriggerOperations.Creation,
                new() { ["TableName"] = table, ["TriggerName"] = name, ["Url"] = handler.OriginalString }))
                .ConfigureAwait(false);
        }
        catch (ApiException error)
        {
            throw new EmbeddedChangeException(error.Message);
        }
    }
}
