namespace Dynamo.DynamoDb;

/// <summary>The operations on one item.</summary>
internal static class ItemOperations
{
    public static async Task GetItem(ApiCall call)
    {
        var request = call.Request;
        var tableName = request.TableName();
        var keyJson = request.RequiredMap("Key");
        var isConsistent = request.Boolean("ConsistentRead") ?? false;
        var capacity = ConsumedCapacity.Read(call);
        request.ThrowIfInvalid();
        var key = ValueReader.ReadItem(keyJson);
        var projection = RequestExpressions.Read(request.Json, ExpressionKinds.Projection).Projection;

        var (table, storedKey) = await AdmitRead(call, tableName, key).ConfigureAwait(false);
        var outcome = await call.Items.Get(storedKey, call.Remaining).ConfigureAwait(false);
        var found = StoredItem.AttributesIn(call.Items.Measured(storedKey, outcome));

        if (found is not null) call.Response.WritePropertyName("Item");
        if (found is { } map) ValueWriter.WriteMap(call.Response, projection?.Apply(new Item(map)).Map ?? map);
        if (!capacity.IsRequested) return;
        capacity.AddRead(table, found is null ? 0 : new Item(found.Value).Size, isConsistent);
        capacity.WriteTo(call.Response);
    }

    public static Task PutItem(ApiCall call) => Write(call, WriteKind.Put);

    public static Task UpdateItem(ApiCall call) => Write(call, WriteKind.Update);

    public static Task DeleteItem(ApiCall call) => Write(call, WriteKind.Delete);

    // It seldom waits, so its variables are seldom moved to the heap, unlike those of its caller.
    private static async ValueTask<(TableDefinition, Key)> AdmitRead(ApiCall call, string tableName, AttributeValue key)
    {
        var table = await call.Catalog.Get(tableName).ConfigureAwait(false);
        var storedKey = table.KeyOfMap(key);
        call.Usage?.OnKey(table, storedKey);
        await call.Admission.Enter(table, CallCost.Read).ConfigureAwait(false);
        return (table, storedKey);
    }

    private static async Task Write(ApiCall call, WriteKind kind)
    {
        var request = call.Request;
        var tableName = request.TableName();
        var capacity = ConsumedCapacity.Read(call);
        WriteParameters.CheckConstraints(request, kind);
        var returned = request.Enum("ReturnValues", "ALL_NEW", "UPDATED_OLD", "ALL_OLD", "NONE", "UPDATED_NEW");
        var metrics = CollectionMetrics.Read(call);
        request.ThrowIfInvalid();
        if (kind != WriteKind.Update && returned is not (null or "NONE" or "ALL_OLD"))
            throw ApiException.Validation("ReturnValues can only be ALL_OLD or NONE");
        var parameters = WriteParameters.Read(request, kind, allowsLegacy: true, call.Deadline);
        parameters.Update?.CheckAssignedSize(parameters.Attributes);

        var table = await call.Catalog.Get(tableName).ConfigureAwait(false);
        var write = parameters.On(table);
        call.Usage?.OnKey(table, write.Key);
        await call.Admission.Enter(table, CallCost.Of(write)).ConfigureAwait(false);

        // The charge for a write depends on the item that it replaces.
        var needsOldItem = returned == "ALL_OLD" || capacity.IsRequested;
        var change = await call.Items.Apply(call, write, needsOldItem).ConfigureAwait(false);

        if (ReturnedAttributes(returned, change, parameters.Update) is { IsEmpty: false } attributes)
            call.Response.WriteItem("Attributes", attributes);
        capacity.AddWrite(change);
        capacity.WriteTo(call.Response);
        await metrics.Write(call, write).ConfigureAwait(false);
    }

    /// <summary>Returns the attributes that a value of <c>ReturnValues</c> selects, or null.</summary>
    public static Item? ReturnedAttributes(string? returned, ItemChange change, Update? update) => returned switch
    {
        "ALL_OLD" => change.Old,
        "ALL_NEW" => change.New,
        "UPDATED_OLD" when change.Old is { } old => update?.Updated(old),
        "UPDATED_NEW" when change.New is { } updated => update?.Updated(updated),
        _ => null,
    };
}
