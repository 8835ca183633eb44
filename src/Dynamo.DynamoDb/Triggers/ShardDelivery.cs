using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>The delivery of one shard to a trigger's handler: batches, retries and dead letters.</summary>
internal sealed class ShardDelivery(TriggerJob job, TableStream stream, TriggerDefinition trigger)
{
    private const int MaxEventBytes = 1 << 20, BatchesPerRead = 32, WarnAfterRetries = 6;
    private const double MinBackoffSeconds = 0.125, MaxBackoffSeconds = 30;

    private static readonly TimeSpan MaxTurn = TimeSpan.FromSeconds(2);

    private int _batchSize = trigger.Options.BatchSize, _retries;
    private long _retryAt = long.MinValue;

    public required TriggerCursor Cursor { get; set; }

    private DynamoDbService Service => job.Service;

    private TimeProvider Time => Service.Time;

    private TriggerOptions Options => trigger.Options;

    public bool IsDue(LogExtent extent) => Cursor.IsBehind(stream, extent) && Time.GetTimestamp() >= _retryAt;

    /// <summary>Reads records, and sends them until one fails or the lane's other shards are due.</summary>
    /// <exception cref="TaskSupersededException">It may not send, or another node has moved the cursor.</exception>
    public async Task TakeTurn(Func<Task<bool>> maySend, CancellationToken cancel)
    {
        var (records, end, reserved) = (new List<TriggerRecord>(), Cursor.At, 0L);
        await job.Reads.Run(async () => (records, end, reserved) = await Read(), cancel);
        try
        {
            var startedAt = Time.GetTimestamp();
            do
            {
                if (!await maySend()) throw new TaskSupersededException();
                var batch = TriggerRecord.Fit(records.Take(_batchSize), MaxEventBytes);
                var result = batch is [] ? new BatchResult(0) : await Send(batch, cancel);
                var (done, next) = await Settle(batch, result);
                records.RemoveRange(0, done);
                Adapt(batch.Count, result.Fault, hasAdvanced: done > 0, next.Failure);
                next = next with { At = records is [var first, ..] ? first.Position : end };
                Cursor = await next.Write(Service.Store, trigger) ?? throw new TaskSupersededException();
            }
            while (records.Count > 0 && Cursor.Failure is null && Time.GetElapsedTime(startedAt) < MaxTurn);
        }
        finally
        {
            job.Memory.Release(reserved);
        }
    }

    private async Task<(List<TriggerRecord> Records, ShardIterator End, long Reserved)> Read()
    {
        var reader = new ShardReader(Service, stream) { RequiredGeneration = trigger.Generation };
        var (read, end) = await reader.Read(Cursor.At, _batchSize * (Cursor.Failure is null ? BatchesPerRead : 1));
        var records = TriggerRecord.Of(
            read.Where(record => Options.Events.Contains(record.EventName, StringComparison.Ordinal)));
        var bytes = records.Sum(static record => (long)record.Json.Length);
        if (job.Memory.TryGrow(0, bytes)) return (records, end, bytes);

        // Waiting for memory would let hanging handlers stop the others, so a small batch needs no reservation.
        var few = TriggerRecord.Fit(records, ByteBudget.Negligible);
        return (few, few.Count < records.Count ? records[few.Count].Position : end, 0);
    }

    private async Task<BatchResult> Send(List<TriggerRecord> batch, CancellationToken cancel)
    {
        try
        {
            var (url, timeout) = (new Uri(Options.Url), TimeSpan.FromSeconds(Options.TimeoutSeconds));
            var response = await Service.TriggerSender!.Post(url, TriggerRecord.EventOf(batch), timeout, cancel);
            return BatchResult.Of(Options.Url, response, batch);
        }
        catch (TimeoutException)
        {
            return new(0, BatchFault.Overrun, $"{Options.Url} has not responded within {Options.TimeoutSeconds} s.");
        }
        catch (IOException error)
        {
            return BatchResult.Outage(error.Message);
        }
    }

    // Returns the number of records that are done, and the next cursor apart from its position.
    private async Task<(int Done, TriggerCursor Next)> Settle(List<TriggerRecord> batch, BatchResult result)
    {
        if (result.Error is not { } error) return (batch.Count, Cursor with { Failure = null });
        var record = batch[result.Acknowledged];
        var isAttempt = result.Fault == BatchFault.Handler && batch.Count == 1;
        var attempts = Cursor.Failure?.SequenceNumber == record.SequenceNumber ? Cursor.Failure.Attempts : 0;
        if (isAttempt) attempts++;
        if (isAttempt && Options.DeadLetterTable is not null && attempts >= Options.MaxAttempts)
        {
            try
            {
                await DeadLetters.Store(Service, stream.Table.Name, trigger, record, error);
                var counted = Cursor with { DeadLetters = Cursor.DeadLetters + 1 };
                return (1, counted with { Failure = null, LastDeadLetterAt = Service.Time.GetUtcNow() });
            }
            catch (ApiException failure)
            {
                error += $" The dead letter cannot be stored. {failure.Message}";
            }
        }

        var failed = new TriggerFailure(record.SequenceNumber, $"{Service.Node.Self}: {error}", attempts);
        return (result.Acknowledged, Cursor with { Failure = failed });
    }

    // The backoff grows only while the same batch is repeated, so that a poison record is isolated quickly.
    private void Adapt(int sent, BatchFault fault, bool hasAdvanced, TriggerFailure? failure)
    {
        if (fault == BatchFault.None) _batchSize = Math.Min(2 * _batchSize, Options.BatchSize);
        else if (fault != BatchFault.Outage) _batchSize = Math.Max(1, sent / 2);
        if (hasAdvanced) _retries = 0;
        if (failure is null) return;
        var seconds = Math.Min(MinBackoffSeconds * Math.Pow(2, _retries), MaxBackoffSeconds);
        _retryAt = Time.GetTimestamp() + (long)(seconds * Time.TimestampFrequency);
        if (_batchSize < sent) return;
        _retries++;
        if (_retries == WarnAfterRetries)
            Service.Warn($"The trigger {trigger.Name} of {stream.Table.Name} keeps failing. {failure.Error}");
    }
}
