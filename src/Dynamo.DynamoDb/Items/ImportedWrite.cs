using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>A write of <c>dynamo copy</c> or <c>dynamo import</c> that only a node can encode.</summary>
internal static class ImportedWrite
{
    private static readonly JsonElement NoParameters = JsonElement.Parse("{}");

    /// <inheritdoc cref="ITableApi.ImporterFor"/>
    public static Func<ItemBatchWrite, Task<Outcome>>? For(DynamoDbService service, Value definition) =>
        TableCodec.Decode(definition) is { NeedsExactWrites: true } table ? write => Run(service, table, write) : null;

    private static async Task<Outcome> Run(DynamoDbService service, TableDefinition table, ItemBatchWrite write)
    {
        using var response = new ResponseBody();
        var call = new ApiCall(service, new RequestReader(NoParameters), response.Json);
        try
        {
            Item? old = null;
            if (write.Version != 0)
            {
                var found = await service.Store.Read(write.Key).ConfigureAwait(false);
                if (found?.Siblings[0].Dot.Counter != write.Version) return new ConditionFailed(found is not null);
                old = ItemRow.Of(found).Item;
            }

            var parameters = write.Value is { } value
                ? new WriteParameters(WriteKind.Put, StoredItem.TryDecode(value) ?? throw new InvalidDataException())
                : new WriteParameters(WriteKind.Delete, table.KeyAttributesOf(old ?? Item.Empty));
            var conditional = new ItemWrite(parameters with { Condition = new SameItem(old) }, table, write.Key);
            await service.Items.Apply(call, conditional, needsOldItem: false).ConfigureAwait(false);
            return new Stored(default, []);
        }
        catch (ApiException error)
        {
            return error.Code switch
            {
                "ConditionalCheckFailedException" => new ConditionFailed(KeyExists: true),
                "ValidationException" or "ResourceNotFoundException" => new BadRequest(error.Message),
                _ => new NotReady(error.Message),
            };
        }
        catch (InvalidDataException)
        {
            return new BadRequest("The value is not an item.");
        }
    }
}

/// <summary>The condition that the whole item equals another, or for null, that it is absent.</summary>
internal sealed class SameItem(Item? expected) : Condition
{
    public override IEnumerable<string> Attributes => expected?.Names ?? [];

    public override bool Matches(Item? item, Deadline deadline = default) => Equals(expected, item);
}
