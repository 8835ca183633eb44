namespace Dynamo.DynamoDb;

/// <summary>The console's operation that advances a <c>ShardIterator</c> to the last <c>Limit</c> records.</summary>
/// <remarks>DynamoDB's protocol can only find them by reading the whole shard.</remarks>
internal static class RecentRecords
{
    private const int MaxRecords = 100, MaxBytes = 4 << 20;

    public static ApiOperation Operation { get; } = new("SkipToRecentRecords", Right.Read, Skip);

    private static async Task Skip(ApiCall call)
    {
        var text = call.Request.RequiredString("ShardIterator", 1, 2048);
        var wanted = Math.Min(call.Request.Integer("Limit", min: 1) ?? MaxRecords, MaxRecords);
        call.Request.ThrowIfInvalid();
        var (arn, oldest) = ShardIterator.Parse(text);
        var name = TableStream.ReadArn(call.Request, arn, "shardIterator");
        var stream = await TableStream.Find(call.Catalog, name).ConfigureAwait(false);
        if (oldest.Log != stream.Log.Value || oldest.Shard >= stream.Log.Shards) throw TableStream.NotFound(name);

        var log = new TableLog(call.Store, stream.Table) { Timeout = call.Remaining };
        var end = (await log.Read(oldest.Shard, oldest.Page, 1).ConfigureAwait(false)).End;
        var at = oldest with { Page = Math.Min(end, stream.EndOf(oldest.Shard)), Index = 0 };
        for (var bytes = 0L; wanted > 0 && bytes < MaxBytes && at.Page > oldest.Page;)
        {
            if ((await log.Read(at.Shard, at.Page - 1, 1).ConfigureAwait(false)).Pages is not [var page]) break;
            at = at with { Page = at.Page - 1, Index = Math.Max(0, page.Entries.Length - wanted) };
            wanted -= page.Entries.Length;
            bytes += page.Entries.Sum(entry => StreamRecord.Of(stream, at, entry.Change)?.Size ?? 0);
        }

        call.Response.WriteString("ShardIterator", at.Format(stream.Arn));
    }
}
