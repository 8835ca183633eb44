using System.Collections.Immutable;
using Dynamo.Core.Consensus;

namespace Dynamo.Core.Coordination;

/// <summary>A request that fills a page with the rows that voters return, and reads the doubtful ones singly.</summary>
internal abstract class InFlightPage(
    CoordinatingNode node, RequestOrigin origin, string operation, TimeSpan? timeout, int limit)
    : InFlightCalls(node, origin, operation, timeout)
{
    // These bound the work for a range of tombstones, and the rounds that one request has in flight.
    private const int MaxRepeatedScans = 7, MinRepeatedRows = 256, MaxParallelReads = 32;

    private const int FirstCapacity = 16;

    private int _repeatedScans;

    public override bool IsReadOnly => true;

    protected ImmutableArray<KeyedValue>.Builder Items { get; } =
        ImmutableArray.CreateBuilder<KeyedValue>(Math.Clamp(limit, 0, FirstCapacity));

    /// <inheritdoc cref="RangeReadRequest.OmitsContexts"/>
    protected abstract bool OmitsContexts { get; }

    /// <summary>The approximate size of <see cref="Items"/> in bytes.</summary>
    protected long ItemBytes { get; private set; }

    /// <summary>The number of items that the page still has room for.</summary>
    protected int Room => ItemBytes >= RangeReadRequest.PageBytes ? 0 : limit - Items.Count;

    /// <summary>Whether to end the page at the next opportunity, because its time might not suffice.</summary>
    protected virtual bool IsLate => false;

    /// <summary>Returns the era that a conclusive scan begins in a key's partition, or none for other reads.</summary>
    protected virtual Ballot EraOf(Key key) => default;

    /// <summary>Requests the first rows of a range, as many as the page has room for.</summary>
    protected void Scan(Key scope, SortRange range, Action<CallResult> then)
    {
        // The margin usually saves another scan.
        var bySize = Items.Count == 0 ? Room : (RangeReadRequest.PageBytes - ItemBytes) * Items.Count / ItemBytes;
        Scan(scope, range, (int)Math.Min(Room, bySize + (bySize / 8) + 2), then);
    }

    /// <summary>Adds the items of a range to the page, or sets the result if that fails.</summary>
    /// <param name="scope">The scope of the range.</param>
    /// <param name="range">The range.</param>
    /// <param name="scanned">The result of the range's first scan.</param>
    /// <param name="then">The action to run with the place to continue after, or with null at the range's end.</param>
    protected void Fill(Key scope, SortRange range, CallResult scanned, Action<ReadOnlyMemory<byte>?> then)
    {
        if (scanned.Rows is not { } page)
        {
            Result = scanned.Failure;
            return;
        }

        CheckOrder(scope, range, page);
        Add([.. page.Rows], next: 0, firstUnread: 0, used =>
        {
            if (used < page.Rows.Length) then(scope.PlaceOf(page.Rows[used - 1].Key).ToArray());
            else if (page.ContinueAfter is not { } last || Room == 0 || IsLate || _repeatedScans == MaxRepeatedScans)
                then(page.ContinueAfter);
            else ScanAgain(scope, range.After(last.Span), then);
        });
    }

    // A page continues after its last key, so a row that is out of place would make it skip or repeat items.
    private static void CheckOrder(Key scope, SortRange range, RangeRows page)
    {
        var direction = range.IsDescending ? -1 : 1;
        for (var i = 0; i < page.Rows.Length; i++)
        {
            var place = scope.PlaceOf(page.Rows[i].Key);
            Invariant.Holds(
                i == 0 || direction * scope.PlaceOf(page.Rows[i - 1].Key).SequenceCompareTo(place) < 0,
                "The rows of a page are in order.");
            Invariant.Holds(
                page.ContinueAfter is not { } last || direction * place.SequenceCompareTo(last.Span) <= 0,
                "A page has no row beyond the place after which it continues.");
        }
    }

    private static bool IsDoubtful(RangeRow row) => row.Record is { IsEmpty: true } or { Intent: not null };

    private void Scan(Key scope, SortRange range, int rows, Action<CallResult> then)
    {
        var read = new ConsistentOperation(OperationKind.Range)
        {
            Range = range,
            Limit = Math.Min(rows, RangeRead.MaxRows),
            Era = EraOf(scope),
        };
        Call(scope, read, then);
    }

    // The scan is longer than the page needs, to get past the tombstones that may have left it short.
    private void ScanAgain(Key scope, SortRange rest, Action<ReadOnlyMemory<byte>?> then)
    {
        _repeatedScans++;
        Scan(scope, rest, Math.Max(Room, MinRepeatedRows), scanned => Fill(scope, rest, scanned, then));
    }

    // Reports the number of rows used, which is at least one if there are any, because the page had room.
    private void Add(RangeRow[] rows, int next, int firstUnread, Action<int> then)
    {
        for (; next < rows.Length && Room > 0; next++)
        {
            if (next >= firstUnread && IsDoubtful(rows[next]))
            {
                if (next > 0 && IsLate) break;
                ReadDoubtful(rows, next, then);
                return;
            }

            var (key, record) = rows[next];
            if (Node.OutcomeOf(key, record, omitContext: OmitsContexts) is not Found found) continue;
            Items.Add(new KeyedValue(key, found));
            ItemBytes += key.Name.Length + record.EstimatedSize;
        }

        then(next);
    }

    private void ReadDoubtful(RangeRow[] rows, int first, Action<int> then)
    {
        var (doubtful, end) = (new List<int>(), first);
        for (; end < rows.Length && doubtful.Count < MaxParallelReads && end - first < Room; end++)
            if (IsDoubtful(rows[end])) doubtful.Add(end);

        ParallelSteps.Run(doubtful.Count, (i, done) => Read(rows[doubtful[i]], result =>
        {
            rows[doubtful[i]] = rows[doubtful[i]] with { Record = result.Record };
            done(result.Failure);
        }), failure =>
        {
            if (failure is not null) Result = failure;
            else Add(rows, first, firstUnread: end, then);
        });
    }

    private void Read(RangeRow row, Action<CallResult> then)
    {
        // Only a round ends a write that a minority has accepted.
        var era = EraOf(row.Key);
        var read = era.IsNone ? ConsistentOperation.Read : ConsistentOperation.ReadVersion;
        if (row.Record.IsEmpty) Call(row.Key, read, result => Conclude(row.Key, era, result, then));
        else Conclude(row.Key, era, new CallResult(CallStatus.Done, row.Record), then);
    }

    // A transaction that has locked the key before the era must not commit behind the scan.
    private void Conclude(Key key, Ballot era, CallResult read, Action<CallResult> then)
    {
        if (read.Record.Intent is not { Next: not null, RecordKey: { } recordKey } intent || intent.Id >= era.Value)
        {
            this.Interpret(key, read, then);
            return;
        }

        Call(recordKey, ConsistentOperation.Read, record =>
        {
            if (record.Failure is null && intent.StateIn(key, record.Record) == IntentState.Pending)
                Call(recordKey, TransactionRecord.Of(record.Record)!.Abort(), OnDecided);
            else OnDecided(record);
        });

        void OnDecided(CallResult record)
        {
            if (record.Failure is not null) then(record);
            else this.Interpret(key, read, then);
        }
    }
}
