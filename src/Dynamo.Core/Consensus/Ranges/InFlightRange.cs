using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>The coordinator of a range read. It gets the rows from one voter, and reads the doubtful ones singly.</summary>
internal sealed class InFlightRange(CoordinatingNode node, RequestOrigin origin, RangeReadRequest request)
    : InFlightCalls(node, origin, "range", request.Timeout)
{
    // These bound the work for a range of tombstones, and the rounds that one request has in flight.
    private const int MaxScans = 8, MaxParallelReads = 32;

    private readonly ImmutableArray<KeyedValue>.Builder _items = ImmutableArray.CreateBuilder<KeyedValue>();
    private long _bytes;
    private int _scans;

    public override Key Key => request.Partition;

    public override bool IsReadOnly => true;

    private bool IsFull => _items.Count == request.Limit || _bytes >= RangeReadRequest.PageBytes;

    protected override void Begin() => Scan(request.Range);

    // Later scans are longer than the page needs, to get past the tombstones that have left it short.
    private void Scan(SortRange range)
    {
        var limit = _scans++ == 0 ? Math.Min(request.Limit, RangeRead.MaxRows) : RangeRead.MaxRows;
        var scan = new ConsistentOperation(OperationKind.Range) { Range = range, Limit = limit };
        Call(request.Partition, scan, result =>
        {
            if (result.Rows is { } rows) ReadBatch(rows, first: 0);
            else Result = result.Failure;
        });
    }

    private void ReadBatch(RangeRows page, int first)
    {
        var (end, reads) = (first, 0);
        for (; end < page.Rows.Length && reads < MaxParallelReads && end - first < request.Limit - _items.Count; end++)
            if (page.Rows[end].Record is { IsEmpty: true } or { Intent: not null }) reads++;

        var records = new Record[end - first];
        ParallelSteps.Run(records.Length, (i, done) => Read(page.Rows[first + i], result =>
        {
            records[i] = result.Record;
            done(result.Failure);
        }), failure =>
        {
            if (failure is not null) Result = failure;
            else OnBatchRead(page, first, records);
        });
    }

    private void Read(RangeRow row, Action<CallResult> then)
    {
        if (row.Record.IsEmpty) this.ReadCommitted(row.Key, ConsistentOperation.Read, then);
        else this.Interpret(row.Key, new CallResult(CallStatus.Done, row.Record), then);
    }

    private void OnBatchRead(RangeRows page, int first, Record[] records)
    {
        var next = first;
        for (; next < first + records.Length && !IsFull; next++)
        {
            var (key, record) = (page.Rows[next].Key, records[next - first]);
            if (Node.OutcomeOf(key, record) is not Found found) continue;
            _items.Add(new KeyedValue(key, found));
            _bytes += key.Name.Length + record.EstimatedSize;
        }

        if (next < page.Rows.Length && !IsFull) ReadBatch(page, next);
        else if (next < page.Rows.Length) End(page.Rows[next - 1].Key.SortKey.ToArray());
        else if (page.ContinueAfter is { } last && !IsFull && _scans < MaxScans) Scan(request.Range.After(last.Span));
        else End(page.ContinueAfter);
    }

    private void End(ReadOnlyMemory<byte>? continueAfter) => Result = new RangePage(_items.ToImmutable(), continueAfter);
}
