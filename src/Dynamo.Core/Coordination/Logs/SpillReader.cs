using System.Collections.Immutable;
using Dynamo.Core.Consensus;

namespace Dynamo.Core.Coordination;

/// <summary>Reads the oldest unpublished changes of a stub from its spill rows, for one page of the log.</summary>
/// <param name="request">The publisher's request.</param>
/// <param name="item">The key.</param>
/// <param name="stub">The stub, from a linearizable read of that key.</param>
/// <param name="published">The version up to which the head lists the key's changes, or 0.</param>
internal sealed class SpillReader(InFlightCalls request, Key item, CapturedChange stub, long published)
{
    /// <summary>The size from which no further row is read, so that several keys can share a page.</summary>
    public const int MaxBytes = LogPage.MaxBytes / 4;

    private const int MaxChanges = LogPage.MaxEntries / 5, RowsPerRange = 8;

    private readonly Key _scope = request.Coordinator.Publishers.SpillScopeOf(item);
    private long _next = Math.Max(stub.Version, published + 1);
    private Action<Outcome?> _then = null!;

    /// <summary>The changes, in order and without gaps. None after a success means that the rows are gone.</summary>
    public ImmutableArray<CapturedChange> Changes { get; private set; } = [];

    /// <summary>The keys and last versions of the rows that were read.</summary>
    public List<(Key Key, long LastVersion)> Rows { get; } = [];

    /// <summary>Whether the key's later changes may follow. Otherwise clearing them would discard some.</summary>
    public bool MayContinue => _next > stub.LastVersion && !IsFull;

    private bool IsFull => Changes.Length >= MaxChanges || Changes.Sum(static change => change.Bytes) >= MaxBytes;

    /// <summary>Starts reading, and reports the failure or null.</summary>
    public void Start(Action<Outcome?> then)
    {
        _then = then;
        Scan(new SortRange(
            SpillRow.SortKeyOf(item, stub.Log, _next), SpillRow.SortKeyOf(item, stub.Log, stub.LastVersion + 1)));
    }

    private void Scan(SortRange range) => request.CallWithOwnTimeout(
        _scope, new ConsistentOperation(OperationKind.Range) { Range = range, Limit = RowsPerRange }, result =>
        {
            if (result.Failure is not null) _then(result.Failure);
            else Take(range, result.Rows!, index: 0);
        });

    private void Take(SortRange range, RangeRows page, int index)
    {
        if (IsFull || index == page.Rows.Length)
        {
            if (!IsFull && page.ContinueAfter is { } last) Scan(range.After(last.Span));
            else _then(null);
            return;
        }

        var (key, record) = (_scope.WithName(page.Rows[index].Name), page.Rows[index].Record.ToRecord());
        if (record.IsEmpty) request.CallWithOwnTimeout(key, ConsistentOperation.Read, OnRead);
        else OnRead(new CallResult(CallStatus.Done, record));

        void OnRead(CallResult read)
        {
            if (SpillRow.Of(read.Record) is { } row) Add(key, row);
            if (read.Failure is not null) _then(read.Failure);
            else Take(range, page, index + 1);
        }
    }

    // Rows overlap if a key was spilled again before the earlier stub had been chosen.
    private void Add(Key key, SpillRow row)
    {
        Changes = Changes.AddRange(row.Changes.Where(change => change.Version >= _next));
        Rows.Add((key, row.LastVersion));
        _next = row.LastVersion + 1;
    }
}
