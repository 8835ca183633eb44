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

    private readonly ImmutableArray<KeyedValue>.Builder _items = ImmutableArray.CreateBuilder<KeyedValue>(0);
    private readonly List<ReadOnlyMemory<byte>> _payloads = [];
    private int _repeatedScans;

    public override bool IsReadOnly => true;

    /// <summary>The form in which the items are returned.</summary>
    protected abstract ItemForm Form { get; }

    /// <summary>The number of items in the page.</summary>
    protected int Count { get; private set; }

    /// <summary>The approximate size of the items in bytes.</summary>
    protected long ItemBytes { get; private set; }

    /// <inheritdoc cref="RangePage.Payloads"/>
    protected List<ReadOnlyMemory<byte>>? Payloads => Form == ItemForm.Payload ? _payloads : null;

    /// <summary>The number of items that the page still has room for.</summary>
    protected int Room => ItemBytes >= RangeReadRequest.PageBytes ? 0 : limit - Count;

    /// <summary>Whether to end the page at the next opportunity, because its time might not suffice.</summary>
    protected virtual bool IsLate => false;

    /// <summary>Returns the era that a conclusive scan begins in a key's partition, or none for other reads.</summary>
    protected virtual Ballot EraOf(Key key) => default;

    /// <inheritdoc cref="RangePage.Items"/>
    protected ImmutableArray<KeyedValue> TakeItems() => _items.DrainToImmutable();

    /// <summary>Requests the first rows of a range, as many as the page has room for.</summary>
    protected void Scan(Key scope, SortRange range, Action<CallResult> then)
    {
        // The margin usually saves another scan.
        var bySize = Count == 0 ? Room : (RangeReadRequest.PageBytes - ItemBytes) * Count / ItemBytes;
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
        Add(scope, page.Rows, next: 0, firstUnread: 0, used =>
        {
            if (used < page.Rows.Length) then(scope.PlaceOf(page.Rows[used - 1].Name).ToArray());
            else if (page.ContinueAfter is not { } last || Room == 0 || IsLate || _repeatedScans == MaxRepeatedScans)
                then(page.ContinueAfter);
            else ScanAgain(scope, range.After(last.Span), then);
        });
    }

    // A page continues after its last key, so a row that is out of place would make it skip or repeat items.
    private static void CheckOrder(Key scope, SortRange range, RangeRows page)
    {
        var direction = range.IsDescending ? -1 : 1;
        var rows = page.Rows.AsSpan();
        for (var i = 1; i < rows.Length; i++)
        {
            Invariant.Holds(
                direction * rows[i - 1].Name.AsSpan().SequenceCompareTo(rows[i].Name) < 0,
                "The rows of a page are in order.");
        }

        Invariant.Holds(
            rows.IsEmpty || page.ContinueAfter is not { } last
                || direction * scope.PlaceOf(rows[^1].Name).SequenceCompareTo(last.Span) <= 0,
            "A page has no row beyond the place after which it continues.");
    }

    private static bool IsDoubtful(in RangeRow row) => row.Record.Kind is RecordKind.Empty or RecordKind.Locked;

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
    private void Add(Key scope, ImmutableArray<RangeRow> rows, int next, int firstUnread, Action<int> then)
    {
        if (Form == ItemForm.Payload) _payloads.EnsureCapacity(Count + Math.Min(Room, rows.Length - next));
        for (; next < rows.Length && Room > 0; next++)
        {
            ref readonly var row = ref rows.ItemRef(next);
            if (next >= firstUnread && IsDoubtful(row))
            {
                if (next > 0 && IsLate) break;
                ReadDoubtful(scope, rows, next, then);
                return;
            }

            Invariant.Holds(row.Record.Kind != RecordKind.Unknown, "A page has only the records of consistent keys.");
            if (row.Record.Kind != RecordKind.Value) continue;
            if (Form == ItemForm.Payload) _payloads.Add(row.Record.Payload());
            else _items.Add(ItemOf(scope.WithName(row.Name), row.Record.ToRecord()));
            Count++;
            ItemBytes += row.Name.Count + row.Record.Bytes.Count;
        }

        then(next);
    }

    private KeyedValue ItemOf(Key key, Record record) =>
        new(key, (Found)Node.OutcomeOf(key, record, omitContext: Form == ItemForm.WithoutContext));

    private void ReadDoubtful(Key scope, ImmutableArray<RangeRow> scanned, int first, Action<int> then)
    {
        var (rows, doubtful, end) = (scanned.ToBuilder(), new List<int>(), first);
        for (; end < rows.Count && doubtful.Count < MaxParallelReads && end - first < Room; end++)
            if (IsDoubtful(rows[end])) doubtful.Add(end);

        ParallelSteps.Run(doubtful.Count, (i, done) =>
        {
            var key = scope.WithName(rows[doubtful[i]].Name);
            Read(key, rows[doubtful[i]].Record.ToRecord(), result =>
            {
                rows[doubtful[i]] = RangeRow.Of(key, result.Record.VersionsOnly());
                done(result.Failure);
            });
        }, failure =>
        {
            if (failure is not null) Result = failure;
            else Add(scope, rows.DrainToImmutable(), first, firstUnread: end, then);
        });
    }

    private void Read(Key key, Record scanned, Action<CallResult> then)
    {
        // Only a round ends a write that a minority has accepted.
        var era = EraOf(key);
        var read = era.IsNone ? ConsistentOperation.Read : ConsistentOperation.ReadVersion;
        if (scanned.IsEmpty) Call(key, read, result => Conclude(key, era, result, then));
        else Conclude(key, era, new CallResult(CallStatus.Done, scanned), then);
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
