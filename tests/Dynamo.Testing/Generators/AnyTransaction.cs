using System.Collections.Immutable;
using Dynamo.Core;
using Dynamo.Core.Consensus;


namespace Dynamo.Testing;

/// <summary>Random messages, requests and outcomes of transactions and range reads.</summary>
internal static class AnyTransaction
{
    public static readonly ImmutableArray<Func<Prng, Message>> Messages =
    [
        .. AnyPoll.Messages,
        r => new BulkVote(Any.Id(r), SortedKey(r), new Ballot(r.Below(1 << 30)),
            new KeyedRecords(Any.Many(r, 3, static x => new KeyedRecord(SortedKey(x), Any.Record(x)))),
            r.Chance(0.5) ? new UInt128(r.Next(), r.Next()) : null),
        r => new EraVote(Any.Id(r), SortedKey(r), r.Below(1000), r.Chance(0.5) ? default : Era(r)),
        r => new RangeCheck(Any.Id(r), SortedKey(r), r.Below(1000), Range(r), r.Below(1000), new UInt128(r.Next(), r.Next())),
        r => new RangeCheckReply(Any.Id(r), (RangeCheckResult)r.Below(4),
            Any.Many(r, 3, static x => new RowEntry(SortedKey(x), new Ballot(x.Below(1 << 30)), false, Record.Empty))),
    ];

    public static readonly ImmutableArray<Func<Prng, ClientRequest>> Requests =
    [
        r => new RangeReadRequest(SortedKey(r), Range(r), r.Below(2000)) { Timeout = Any.MaybeSpan(r) },
        r => new ScanRequest(SortedKey(r).Bucket, Cursor(r), new PartitionId(r.Below(256)), r.Below(2000))
        {
            Timeout = Any.MaybeSpan(r),
        },
        r => new CommitRequest(Any.Many(r, 3, Action))
        {
            Token = r.Chance(0.5) ? null : new TransactionToken(Any.Text(r), r.Below(1000)),
            Timeout = Any.MaybeSpan(r),
        },
        r => new ReadTogetherRequest(Any.Many(r, 4, SortedKey)) { Timeout = Any.MaybeSpan(r) },
    ];

    public static readonly ImmutableArray<Func<Prng, Outcome>> Outcomes =
    [
        Page,
        r => new ScanPage([.. Page(r).Items, .. Page(r).Items], r.Chance(0.5) ? Cursor(r) : null),
        r => new Committed(Any.Many(r, 4, static x => new Stored(Context(x), []) { Version = x.Below(1 << 30) })),
        r => new Canceled(
            Any.Many(r, 4, static x => new ActionFailure(x.Below(100), Any.Key(x), (CancelReason)x.Below(3)))),
        _ => new TokenReused(),
        r => new KeySnapshot(Any.Many(r, 3, static Outcome (x) =>
            x.Chance(0.5) ? new Found(Any.Siblings(x), Context(x)) : new NotFound(Context(x), null))),
    ];

    public static ConsistentOperation Operation(Prng r) => r.Below(9) switch
    {
        0 => ConsistentOperation.ReadVersion,
        1 => new ConsistentOperation(OperationKind.Lock, (WriteCondition)r.Below(4), r.Below(1000)) { Intent = Intent(r) },
        2 => ConsistentOperation.Resolve(Intent(r), r.Chance(0.5)),
        3 => new ConsistentOperation(OperationKind.Swap, WriteCondition.Unchanged, r.Below(1000), Any.Value(r)),
        4 => ConsistentOperation.NextEra,
        5 => new ConsistentOperation(OperationKind.Write, Value: Any.Value(r)) { Era = Era(r) },
        6 => new ConsistentOperation(OperationKind.Range) { Range = Range(r), Limit = r.Below(1000), Era = Era(r) },
        7 => new ConsistentOperation(OperationKind.Write, Value: Any.Value(r), Ttl: TimeSpan.FromSeconds(r.Below(99)))
        {
            ExpiresAt = 1 + r.Below(1 << 30),
        },
        _ => new ConsistentOperation(OperationKind.Range) { Range = Range(r), Limit = r.Below(1000) },
    };

    public static ConsistentReply Reply(Prng r)
    {
        var status = r.Chance(0.3) ? CallStatus.Backlogged : r.Chance(0.5) ? CallStatus.Locked : CallStatus.Queued;
        if (r.Chance(0.3)) status = CallStatus.EraEnded;
        if (r.Chance(0.5)) return new ConsistentReply(Any.Id(r), r.Next(), status, r.Next(), LockedRecord(r));
        var partition = SortedKey(r);
        var rows = Any.Many(r, 3, x =>
            new KeyedRecord(partition.WithSortKey(Any.Bytes(x, x.Below(5))), LockedRecord(x)));
        return new ConsistentReply(Any.Id(r), r.Next(), CallStatus.Rows, r.Next(), Record.Empty)
        {
            Rows = RangeRows.Of(new KeyedRecords(rows, MaybeBound(r))),
        };
    }

    public static Record LockedRecord(Prng r) => ConsistentRow.RecordOf(Version(r)).WithIntent(Intent(r));

    public static Key SortedKey(Prng r) =>
        Key.OfSorted("type", "bucket", [(byte)r.Below(256), .. Any.Bytes(r, r.Below(5))], Any.Bytes(r, r.Below(5)));

    public static SortRange Range(Prng r) => new(Any.Bytes(r, r.Below(4)), MaybeBound(r), r.Chance(0.5));

    public static ReadOnlyMemory<byte>? MaybeBound(Prng r)
    {
        if (r.Chance(0.5)) return null;
        return Any.Bytes(r, r.Below(4));
    }

    private static Ballot Era(Prng r) => Eras.After(Ballot.Of(1 + r.Below(1000), r.Below(1 << 30), voter: 0));

    private static ScanCursor Cursor(Prng r) => new(new PartitionId(r.Below(256)), Any.Bytes(r, r.Below(4)));

    private static Intent Intent(Prng r) => r.Chance(0.2) ? new Intent(r.Below(1 << 30), r.Next()) : new Intent(
        r.Below(1 << 30), r.Next(), new TransactionToken($"t{r.Below(100)}").RecordKey("type"), r.Below(1 << 30),
        r.Chance(0.3) ? null : Version(r));

    private static Sibling Version(Prng r) =>
        new(ConsistentRow.DotOf(1 + r.Below(1 << 30)), r.Below(1 << 30), r.Chance(0.3) ? null : Any.Value(r));

    private static byte[] Context(Prng r) => Any.Bytes(r, r.Below(40));

    private static TransactionAction Action(Prng r) => new(
        Any.Key(r), (ActionKind)r.Below(3), (WriteCondition)r.Below(4), r.Chance(0.5) ? null : Any.Value(r))
    {
        Context = Context(r),
        Ttl = Any.MaybeSpan(r) is var ttl ? ttl : null,
        ExpiresAt = ttl is null ? 0 : r.Below(2) * r.Below(1 << 30),
    };

    private static RangePage Page(Prng r)
    {
        var partition = SortedKey(r);
        var items = Any.Many(r, 3, x =>
            new KeyedValue(partition.WithSortKey(Any.Bytes(x, x.Below(5))), new Found(Any.Siblings(x), Context(x))));
        return new RangePage(items, MaybeBound(r));
    }
}
