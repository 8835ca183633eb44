namespace Dynamo.DynamoDb;

/// <summary>The operations Query and Scan.</summary>
internal static class QueryOperations
{
    private const string BelowOne = "Member must have value greater than or equal to 1";

    public static async Task Query(ApiCall call)
    {
        var request = call.Request;
        var page = new PageRequest(call, request.Integer("Limit"));
        // Unlike Scan, Query names the member as it is spelled in the request, and leaves out the value.
        if (page.Limit < 1) request.AddViolation("Limit", null, BelowOne);
        var isDescending = request.Boolean("ScanIndexForward") == false;
        request.ThrowIfInvalid();

        var reader = await page.Open(ExpressionKinds.KeyCondition).ConfigureAwait(false);
        var keys = page.Keys!;
        if (reader.Expressions.Filter is not null)
            reader.Expressions.CheckFilterOmits([.. reader.Target.PartitionKeys, .. reader.Target.SortKeys]);
        if (reader.Target.Index is { IsLocal: false }) reader.Target.CheckProjects(reader.Expressions.Filter);
        if (reader.ExclusiveStart is { } start && !keys.Matches(start))
        {
            throw ApiException.Validation(keys.MatchesPartition(start)
                ? "The provided starting key does not match the range key predicate"
                : "The provided starting key is outside query boundaries based on provided conditions");
        }

        await reader.Respond(reader.Source.Query(keys, isDescending, reader.ExclusiveStart, page.Limit))
            .ConfigureAwait(false);
    }

    public static async Task Scan(ApiCall call)
    {
        var request = call.Request;
        var page = new PageRequest(call, request.Integer("Limit"));
        if (page.Limit < 1) request.AddViolation("limit", $"{page.Limit}", BelowOne);
        var count = request.Integer("TotalSegments", 1, Segment.MaxCount);
        var index = request.Integer("Segment", 0, Segment.MaxCount - 1);
        request.ThrowIfInvalid();
        var segment = Segment.Of(index, count);

        var reader = await page.Open(default).ConfigureAwait(false);
        await reader.Respond(reader.Source.Scan(segment, reader.ExclusiveStart, page.Limit)).ConfigureAwait(false);
    }
}
