using System.Text;
using Dynamo.Core.Consensus;

namespace Dynamo.Core.Coordination;

/// <summary>The coordinator's side of a get or write of one consistent key.</summary>
/// <remarks>
/// A write that a voter has rejected because the key is locked or backlogged is sent again until its deadline.
/// </remarks>
internal sealed class InFlightConsistent : InFlightCalls
{
    private static readonly TimeSpan FirstLockWait = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan MaxLockWait = TimeSpan.FromMilliseconds(100);

    private readonly Key _key;
    private readonly GetRequest? _get;
    private readonly ConsistentWriteRequest? _write;
    private ConsistentOperation _operation = ConsistentOperation.Read;
    private int _lockWaits;
    private VersionAgeQuery? _ageQuery;

    public InFlightConsistent(CoordinatingNode node, RequestOrigin origin, GetRequest get)
        : base(node, origin, "get", get.Options.Timeout) => (_key, _get) = (get.Key, get);

    public InFlightConsistent(CoordinatingNode node, RequestOrigin origin, ConsistentWriteRequest write)
        : base(node, origin, write.Value is null ? "delete" : "put", write.Options.Timeout) =>
        (_key, _write) = (write.Key, write);

    public override Key Key => _key;

    public override int Bytes => (_write?.Value?.Body.Length ?? 0) + (int)(_write?.Capture?.Bytes ?? 0);

    public override bool IsReadOnly => _write is null;

    protected override Instant NextDeadline => _ageQuery?.Deadline ?? base.NextDeadline;

    public override void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        _ageQuery?.OnMessage(from, message);
        base.OnMessage(from, message, now, effects);
    }

    public override Outcome? Advance(Instant now, Effects effects)
    {
        if (Result is not Found found || _get is not { Options.IncludeAge: true }) return Result;
        _ageQuery ??= new VersionAgeQuery(Node, Origin.Id, _key, found, now, RequestDeadline, effects);
        return _ageQuery.Advance(now);
    }

    protected override void Begin()
    {
        if (_write is not { } write)
        {
            Call(_key, _get!.PrecedesInsert ? _operation with { PrecedesInsert = true } : _operation, OnResponse);
            return;
        }

        var ttl = write.Value is null || write.Capture is not null ? null
            : write.Options.Ttl ?? Node.View!.PropertiesOf(_key.Bucket).Ttl;
        _operation = new ConsistentOperation(OperationKind.Write, write.Condition, Version: 0, write.Value, ttl)
        {
            Capture = write.Capture,
            OwnEra = write.Era,
        }.Keeping(write.Options.ExpiresAt, _key, Node.View!, Now);
        Result = Node.Decode(_key, write.Context, ref _operation);
        if (Result is not null) return;
        if (_key.Bucket == TableType.CatalogBucket && _operation.Condition == WriteCondition.Unchanged
            && !write.KeepsCaches)
            new StampUpdate(this, Encoding.UTF8.GetString(_key.SortKey), _operation.Version, OnStamped).Start();
        else Write();
    }

    private void OnStamped(Outcome? failure)
    {
        Result = failure;
        if (Result is null) Write();
    }

    private void OnResponse(CallResult result)
    {
        if (_write is not null) OnWritten(result);
        else if (result.Record.Intent is null) OnRead(result);
        else this.Interpret(_key, result, OnRead);
    }

    private void OnRead(CallResult read)
    {
        var (record, options) = (read.Record, _get!.Options);
        if (read.Failure is not null) Result = read.Failure;
        else if (_get.NamesTombstone && record.IsEmpty)
            this.ReadCommitted(_key, ConsistentOperation.ReadVersion, OnRead);
        else if (_get.NamesTombstone && record.Siblings is [{ IsTombstone: true } tombstone])
            Result = new NotFound(Node.ContextOf(_key, tombstone.Dot), null) { Record = record.VersionsOnly() };
        else
            Result = Expiry.AsRequested(
                Node.OutcomeOf(_key, record, options.IncludeRecord, _get.OmitsContext), options,
                Node.View!.PropertiesOf(_key.Bucket));
    }

    private void Write() => Call(_key, _operation, OnResponse);

    private void OnWritten(CallResult result)
    {
        if (result.Status == CallStatus.Locked) this.TryUnlock(_key, result.Record.Intent!, OnUnlockAttempted);
        else if (result.Status == CallStatus.Backlogged) OnUnlockAttempted(result);
        else if (result.Status == CallStatus.Done) Result = WriteOutcome(_write!, result.Record);
        else Result = result.Failure ?? new ConditionFailed(KeyExists: result.Status == CallStatus.FailedOnExistingKey);
    }

    private void OnUnlockAttempted(CallResult result)
    {
        // A write that is sent just before the deadline would turn a certain failure into an unknown outcome.
        var reserve = TimeSpan.FromTicks(Math.Min((RequestDeadline - Origin.At).Ticks / 5, Node.Settings.ReplicaTimeout.Ticks));
        var retryAt = result.Status == CallStatus.Done ? Now : Now + NextLockWait();
        if (result.Failure is not null) Result = result.Failure;
        else if (retryAt + reserve > RequestDeadline)
            Result = Timeout() with { IsLocked = result.Status == CallStatus.Locked };
        else if (retryAt == Now) Write();
        else WakeAt(retryAt, Write);
    }

    private TimeSpan NextLockWait()
    {
        var limit = Math.Min(FirstLockWait.Ticks << Math.Min(_lockWaits++, 8), MaxLockWait.Ticks);
        return TimeSpan.FromTicks((limit / 2) + Node.Transactions.Random.Below((int)(limit / 2)));
    }

    private Stored WriteOutcome(ConsistentWriteRequest write, Record record)
    {
        var written = record.Siblings[0];
        var returnsBody = write is { Options.ReturnBody: true, Value: not null };
        var context = Node.ContextOf(_key, write.Value is null ? null : written.Dot);
        return new Stored(context, returnsBody ? [written with { Value = write.Value }] : [])
        {
            Version = (long)written.Dot.Counter,
        };
    }
}
