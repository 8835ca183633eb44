namespace Dynamo.Simulation.Tables;

/// <summary>Reads a stream to its end through random nodes, and sometimes resumes from a checkpoint.</summary>
internal sealed class StreamConsumer(TableCluster cluster, RunJournal journal, Requests table, StreamJournal stream)
{
    public async Task Run()
    {
        var description = await cluster.Insist("DescribeStream", new { StreamArn = stream.Arn });
        await Task.WhenAll(
            description.Body.List("StreamDescription", "Shards").Select(shard => Read(shard.Text("ShardId")!)));
        stream.IsConsumed = true;
    }

    private async Task Read(string shard)
    {
        string? checkpoint = null;
        var pause = Second;
        for (var iterator = await Seek(shard, checkpoint); iterator is not null;)
        {
            var request = new { ShardIterator = iterator, Limit = 2 << cluster.Random.Below(8) };
            var response = await cluster.Insist("GetRecords", request, "TrimmedDataAccessException");
            if (!response.IsOk) journal.Report(TableChecker.Streams, $"{stream.Arn} was trimmed before it expired.");
            var records = response.Body.List("Records");
            stream.Received.AddRange(records);
            foreach (var record in records)
            {
                var change = record.GetProperty("dynamodb");
                var key = change.GetProperty("Keys");
                checkpoint = change.Text("SequenceNumber");
                if (!table.Owns(key)) continue;
                var old = Requests.ValueOf(change.Find("OldImage"));
                var next = Requests.ValueOf(change.Find("NewImage"));
                var isExpiry = record.Find("userIdentity") is not null;
                stream.Records.Add(new ChangeRecord(Requests.NameOf(key), old, next, isExpiry, cluster.Now));
                journal.Situations.Add(isExpiry ? "a stream record of an expiry" : "a stream record");
            }

            iterator = response.Body.Text("NextShardIterator");
            if (records.Count > 0 && cluster.Random.Chance(0.2)) iterator = await Seek(shard, checkpoint);
            if (records.Count == request.Limit || iterator is null) continue;
            pause = records.Count > 0 ? Second : Math.Min(2 * pause, 16 * Second);
            var resumeAt = cluster.Now + cluster.Random.Jitter(pause);
            do await cluster.Delay(Second / 2);
            while (cluster.Now < resumeAt && cluster.Now < stream.Life.Ended);
        }
    }

    private async Task<string?> Seek(string shard, string? checkpoint)
    {
        var request = new
        {
            StreamArn = stream.Arn,
            ShardId = shard,
            ShardIteratorType = checkpoint is null ? "TRIM_HORIZON" : "AFTER_SEQUENCE_NUMBER",
            SequenceNumber = checkpoint,
        };
        return (await cluster.Insist("GetShardIterator", request)).Body.Text("ShardIterator");
    }
}
