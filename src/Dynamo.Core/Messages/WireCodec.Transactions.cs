using System.Collections.Immutable;
using System.Diagnostics;

namespace Dynamo.Core;

// The requests and outcomes of transactions and range reads.
public static partial class WireCodec
{
    private static void WriteTransaction(WireWriter to, ClientRequest request)
    {
        switch (request)
        {
            case RangeReadRequest r:
                to.Byte((byte)RequestTag.RangeReadRequest);
                Key(to, r.Partition);
                SortRange(to, r.Range);
                to.Count(r.Limit);
                OptionalSpan(to, r.Timeout);
                break;
            case ScanRequest r:
                to.Byte((byte)RequestTag.ScanRequest);
                to.Bytes(TypedBucket.Utf8(r.Bucket));
                Cursor(to, r.From);
                Partition(to, r.Last);
                to.Count(r.Limit);
                OptionalSpan(to, r.Timeout);
                break;
            case CommitRequest r:
                to.Byte((byte)RequestTag.CommitRequest);
                Page(to, r.Actions, action => Action(to, action));
                Token(to, r.Token);
                OptionalSpan(to, r.Timeout);
                break;
            case ReadTogetherRequest r:
                to.Byte((byte)RequestTag.ReadTogetherRequest);
                Keys(to, r.Keys);
                OptionalSpan(to, r.Timeout);
                break;
            default:
                throw new UnreachableException($"No wire format is defined for {request.GetType().Name}.");
        }
    }

    private static RangeReadRequest ReadRangeRequest(ref WireReader from) =>
        new(Key(ref from), SortRange(ref from), from.Count(int.MaxValue)) { Timeout = OptionalSpan(ref from) };

    private static ScanRequest ReadScanRequest(ref WireReader from) =>
        new(from.Bucket()?.Text ?? "", Cursor(ref from), Partition(ref from), from.Count(int.MaxValue))
        {
            Timeout = OptionalSpan(ref from),
        };

    private static CommitRequest ReadCommitRequest(ref WireReader from) =>
        new(Page(ref from, Action)) { Token = Token(ref from), Timeout = OptionalSpan(ref from) };

    private static void WriteTransaction(WireWriter to, Outcome outcome)
    {
        switch (outcome)
        {
            case RangePage o:
                to.Byte((byte)OutcomeTag.RangePage);
                Items(to, o.Items);
                OptionalBound(to, o.ContinueAfter);
                break;
            case ScanPage o:
                to.Byte((byte)OutcomeTag.ScanPage);
                Items(to, o.Items);
                to.Bool(o.Next is not null);
                if (o.Next is { } next) Cursor(to, next);
                break;
            case Committed o:
                to.Byte((byte)OutcomeTag.Committed);
                Page(to, o.Writes, write =>
                {
                    to.Bytes(write.Context.Span);
                    to.Signed(write.Version);
                });
                break;
            case Canceled o:
                to.Byte((byte)OutcomeTag.Canceled);
                Page(to, o.Failures, failure =>
                {
                    to.Count(failure.Index);
                    Key(to, failure.Key);
                    to.Byte((byte)failure.Reason);
                });
                break;
            case TokenReused:
                to.Byte((byte)OutcomeTag.TokenReused);
                break;
            case KeySnapshot o:
                to.Byte((byte)OutcomeTag.KeySnapshot);
                Page(to, o.Values, value => WriteOutcome(to, value));
                break;
            default:
                throw new UnreachableException($"No wire format is defined for {outcome.GetType().Name}.");
        }
    }

    private static Outcome? ReadTransactionOutcome(OutcomeTag tag, ref WireReader from) => tag switch
    {
        OutcomeTag.RangePage => new RangePage(KeyedValues(ref from), OptionalBound(ref from)),
        OutcomeTag.ScanPage => new ScanPage(KeyedValues(ref from), from.Bool() ? Cursor(ref from) : null),
        OutcomeTag.Committed => new Committed(Page(ref from, static (ref WireReader from) =>
            new Stored(Context(ref from), []) { Version = from.Signed() })),
        OutcomeTag.Canceled => new Canceled(Page(ref from, static (ref WireReader from) => new ActionFailure(
            from.Count(TransactionLimits.MaxKeys - 1), Key(ref from), Enum(ref from, CancelReason.KeyAbsent)))),
        OutcomeTag.TokenReused => new TokenReused(),
        OutcomeTag.KeySnapshot =>
            new KeySnapshot(Page(ref from, static (ref WireReader from) => ReadGetOutcome(ref from)!)),
        _ => null,
    };

    internal static void Action(WireWriter to, TransactionAction action)
    {
        Key(to, action.Key);
        to.Byte((byte)action.Kind);
        to.Byte((byte)action.Condition);
        to.Bool(action.Value is not null);
        if (action.Value is not null) RecordCodec.Write(to, action.Value);
        to.Bytes(action.Context.Span);
        OptionalSpan(to, action.Ttl);
    }

    private static TransactionAction Action(ref WireReader from) => new(
        Key(ref from), Enum(ref from, ActionKind.Check), Enum(ref from, WriteCondition.Unchanged),
        from.Bool() ? RecordCodec.ReadValue(ref from) : null)
    {
        Context = Context(ref from),
        Ttl = OptionalSpan(ref from),
    };

    private static void Token(WireWriter to, TransactionToken? token)
    {
        to.Bool(token is not null);
        if (token is null) return;
        to.Text(token.Name);
        to.Signed(token.Sequence);
    }

    private static TransactionToken? Token(ref WireReader from) =>
        from.Bool() ? new TransactionToken(from.Text(Core.Key.MaxNameBytes), from.Signed()) : null;

    private static void SortRange(WireWriter to, SortRange range)
    {
        to.Bytes(range.From.Span);
        OptionalBound(to, range.To);
        to.Bool(range.IsDescending);
    }

    private static SortRange SortRange(ref WireReader from) =>
        new(from.Bytes(Core.Key.MaxNameBytes).ToArray(), OptionalBound(ref from), from.Bool());

    private static void Cursor(WireWriter to, ScanCursor cursor)
    {
        Partition(to, cursor.Partition);
        to.Bytes(cursor.After.Span);
    }

    private static ScanCursor Cursor(ref WireReader from) =>
        new(Partition(ref from), from.Bytes(Core.Key.MaxNameBytes).ToArray());

    private static void OptionalBound(WireWriter to, ReadOnlyMemory<byte>? bound)
    {
        to.Bool(bound is not null);
        if (bound is { } bytes) to.Bytes(bytes.Span);
    }

    private static ReadOnlyMemory<byte>? OptionalBound(ref WireReader from)
    {
        if (!from.Bool()) return null;
        return from.Bytes(Core.Key.MaxNameBytes).ToArray();
    }

    private static void Items(WireWriter to, ImmutableArray<KeyedValue> items)
    {
        to.Count(items.Length);
        for (var i = 0; i < items.Length; i++)
        {
            NextItemKey(to, items[i].Key, i == 0 ? null : items[i - 1].Key);
            RecordCodec.Write(to, items[i].Found.Siblings, includeExpiry: true);
            to.Bytes(items[i].Found.Context.Span);
        }
    }

    private static ImmutableArray<KeyedValue> KeyedValues(ref WireReader from)
    {
        var items = ImmutableArray.CreateBuilder<KeyedValue>();
        for (var left = from.Count(RangeReadRequest.MaxLimit); left > 0 && !from.Failed; left--)
        {
            var key = NextItemKey(ref from, items.Count == 0 ? null : items[^1].Key);
            items.Add(new KeyedValue(key, new Found(RecordCodec.ReadSiblings(ref from), Context(ref from))));
        }

        return items.DrainToImmutable();
    }

    private static void RangeRows(WireWriter to, RangeRows page)
    {
        to.Count(page.Rows.Length);
        for (var i = 0; i < page.Rows.Length; i++)
        {
            NextItemKey(to, page.Rows[i].Key, i == 0 ? null : page.Rows[i - 1].Key);
            RecordCodec.Write(to, page.Rows[i].Record);
        }

        OptionalBound(to, page.ContinueAfter);
    }

    private static RangeRows RangeRows(ref WireReader from)
    {
        var rows = ImmutableArray.CreateBuilder<RangeRow>();
        for (var left = from.Count(MaxListed); left > 0 && !from.Failed; left--)
            rows.Add(new RangeRow(NextItemKey(ref from, rows.Count == 0 ? null : rows[^1].Key), RecordCodec.ReadRecord(ref from)));
        return new RangeRows(rows.DrainToImmutable(), OptionalBound(ref from));
    }

    // Consecutive items of a partition key share their bucket and position, which only the first one carries.
    private static void NextItemKey(WireWriter to, Key key, Key? previous)
    {
        var isShared = previous?.SharesPartitionKeyWith(key) == true;
        if (previous is not null) to.Bool(isShared);
        if (isShared) to.Bytes(key.SortKey);
        else Key(to, key);
    }

    private static Key NextItemKey(ref WireReader from, Key? previous)
    {
        var key = previous is not null && from.Bool()
            ? previous.WithSortKey(from.Bytes(SortedBucket.MaxSortKeyBytes))
            : Key(ref from);
        if (!from.Failed && !key.IsSorted) from.Fail("An item of a range is not in a sorted bucket.");
        return key;
    }
}
