using System.Collections.Immutable;
using System.Diagnostics;

namespace Dynamo.Core.Contracts;

// The requests and outcomes of transactions and range reads.
internal static partial class RequestCodec
{
    private static void WriteTransaction(WireWriter to, ClientRequest request)
    {
        switch (request)
        {
            case RangeReadRequest r:
                to.Byte((byte)RequestTag.RangeReadRequest);
                to.Key(r.Partition);
                to.SortRange(r.Range);
                to.Count(r.Limit);
                to.OptionalSpan(r.Timeout);
                break;
            case ScanRequest r:
                to.Byte((byte)RequestTag.ScanRequest);
                to.Bytes(TypedBucket.Utf8(r.Bucket));
                Cursor(to, r.From);
                to.Partition(r.Last);
                to.Count(r.Limit);
                to.OptionalSpan(r.Timeout);
                break;
            case CommitRequest r:
                to.Byte((byte)RequestTag.CommitRequest);
                to.List(r.Actions, Action);
                Token(to, r.Token);
                to.OptionalSpan(r.Timeout);
                break;
            case ReadTogetherRequest r:
                to.Byte((byte)RequestTag.ReadTogetherRequest);
                to.Keys(r.Keys);
                to.OptionalSpan(r.Timeout);
                break;
            default:
                throw new UnreachableException($"No wire format is defined for {request.GetType().Name}.");
        }
    }

    private static RangeReadRequest ReadRangeRequest(ref WireReader from) =>
        new(from.Key(), from.SortRange(), from.Count(int.MaxValue)) { Timeout = from.OptionalSpan() };

    private static ScanRequest ReadScanRequest(ref WireReader from) =>
        new(from.BucketName(), Cursor(ref from), from.Partition(), from.Count(int.MaxValue))
        {
            Timeout = from.OptionalSpan(),
        };

    private static CommitRequest ReadCommitRequest(ref WireReader from) =>
        new(from.Page(Action)) { Token = Token(ref from), Timeout = from.OptionalSpan() };

    private static void WriteTransaction(WireWriter to, Outcome outcome)
    {
        switch (outcome)
        {
            case RangePage o:
                to.Byte((byte)OutcomeTag.RangePage);
                Items(to, o.Items);
                to.OptionalBound(o.ContinueAfter);
                break;
            case ScanPage o:
                to.Byte((byte)OutcomeTag.ScanPage);
                Items(to, o.Items);
                to.Bool(o.Next is not null);
                if (o.Next is { } next) Cursor(to, next);
                break;
            case Committed o:
                to.Byte((byte)OutcomeTag.Committed);
                to.List(o.Writes, static (to, write) =>
                {
                    to.Bytes(write.Context.Span);
                    to.Signed(write.Version);
                });
                break;
            case Canceled o:
                to.Byte((byte)OutcomeTag.Canceled);
                to.List(o.Failures, static (to, failure) =>
                {
                    to.Count(failure.Index);
                    to.Key(failure.Key);
                    to.Byte((byte)failure.Reason);
                });
                break;
            case TokenReused:
                to.Byte((byte)OutcomeTag.TokenReused);
                break;
            case KeySnapshot o:
                to.Byte((byte)OutcomeTag.KeySnapshot);
                to.List(o.Values, static (to, value) => WriteOutcome(to, value));
                break;
            default:
                throw new UnreachableException($"No wire format is defined for {outcome.GetType().Name}.");
        }
    }

    private static Outcome? ReadTransactionOutcome(OutcomeTag tag, ref WireReader from) => tag switch
    {
        OutcomeTag.RangePage => new RangePage(KeyedValues(ref from), from.OptionalBound()),
        OutcomeTag.ScanPage => new ScanPage(KeyedValues(ref from), from.Bool() ? Cursor(ref from) : null),
        OutcomeTag.Committed => new Committed(from.Page(static (ref from) =>
            new Stored(from.Context(), []) { Version = from.Signed() })),
        OutcomeTag.Canceled => new Canceled(from.Page(static (ref from) => new ActionFailure(
            from.Count(TransactionLimits.MaxKeys - 1), from.Key(), from.Enum(CancelReason.KeyAbsent)))),
        OutcomeTag.TokenReused => new TokenReused(),
        OutcomeTag.KeySnapshot =>
            new KeySnapshot(from.Page(static (ref from) => ReadGetOutcome(ref from)!)),
        _ => null,
    };

    internal static void Action(WireWriter to, TransactionAction action)
    {
        to.Key(action.Key);
        to.Byte((byte)action.Kind);
        to.Byte((byte)action.Condition);
        to.OptionalValue(action.Value);
        to.Bytes(action.Context.Span);
        to.Lifetime(action.Ttl, action.ExpiresAt);
    }

    private static TransactionAction Action(ref WireReader from) => new(
        from.Key(), from.Enum(ActionKind.Check), from.Enum(WriteCondition.Unchanged),
        from.OptionalValue())
    {
        Context = from.Context(),
        Ttl = from.Lifetime(out var expiresAt),
        ExpiresAt = expiresAt,
    };

    private static void Token(WireWriter to, TransactionToken? token)
    {
        to.Bool(token is not null);
        if (token is null) return;
        to.Text(token.Name);
        to.Signed(token.Sequence);
    }

    private static TransactionToken? Token(ref WireReader from) =>
        from.Bool() ? new TransactionToken(from.Text(Key.MaxNameBytes), from.Signed()) : null;

    private static void Cursor(WireWriter to, ScanCursor cursor)
    {
        to.Partition(cursor.Partition);
        to.Bytes(cursor.After.Span);
    }

    private static ScanCursor Cursor(ref WireReader from) =>
        new(from.Partition(), from.Bytes(Key.MaxNameBytes).ToArray());

    private static void Items(WireWriter to, ImmutableArray<KeyedValue> items)
    {
        to.Count(items.Length);
        for (var i = 0; i < items.Length; i++)
        {
            to.NextItemKey(items[i].Key, i == 0 ? null : items[i - 1].Key);
            RecordCodec.Write(to, items[i].Found.Siblings, includeExpiry: true);
            to.Bytes(items[i].Found.Context.Span);
        }
    }

    private static ImmutableArray<KeyedValue> KeyedValues(ref WireReader from)
    {
        var items = ImmutableArray.CreateBuilder<KeyedValue>();
        for (var left = from.Count(RangeReadRequest.MaxLimit); left > 0 && !from.Failed; left--)
        {
            var key = from.NextItemKey(items.Count == 0 ? null : items[^1].Key);
            items.Add(new KeyedValue(key, new Found(RecordCodec.ReadSiblings(ref from), from.Context())));
        }

        return items.DrainToImmutable();
    }
}
