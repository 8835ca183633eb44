namespace Dynamo.DynamoDb;

/// <summary>The console's put and delete, which apply only if the whole item equals <c>ExpectedItem</c>.</summary>
/// <remarks>
/// No condition expression can do that: it is limited to 4 KB, and cannot detect an attribute that another client has
/// added. These operations are not part of DynamoDB's protocol, so only the HTTP port has them.
/// </remarks>
internal static class ConsoleOperations
{
    private static readonly ApiOperation Put = new("PutItem", Right.Write, static call => Write(call, WriteKind.Put));

    private static readonly ApiOperation Delete =
        new("DeleteItem", Right.Write, static call => Write(call, WriteKind.Delete));

    /// <summary>Returns the operation that an <c>X-Amz-Target</c> header names, or null.</summary>
    public static ApiOperation? Find(string target) => target switch
    {
        "Console.PutItem" => Put,
        "Console.DeleteItem" => Delete,
        "Console.SkipToRecentRecords" => RecentRecords.Operation,
        _ => null,
    };

    private static async Task Write(ApiCall call, WriteKind kind)
    {
        var request = call.Request;
        var tableName = request.TableName();
        WriteParameters.CheckConstraints(request, kind);
        var expected = request.RequiredMap("ExpectedItem");
        request.ThrowIfInvalid();
        var parameters = WriteParameters.ReadUnconditional(request, kind) with
        {
            Condition = new SameItem(Item.Read(expected)),
            Deadline = call.Deadline,
        };

        var table = await call.Catalog.Get(tableName).ConfigureAwait(false);
        await call.Items.Apply(call, parameters.On(table), needsOldItem: false).ConfigureAwait(false);
    }
}
