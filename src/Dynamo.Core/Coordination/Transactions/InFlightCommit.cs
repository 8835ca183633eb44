using System.Buffers.Binary;
using System.Security.Cryptography;
using Dynamo.Core.Admission;
using Dynamo.Core.Consensus;

namespace Dynamo.Core.Coordination;

/// <summary>The coordinator of a transaction: two-phase commit over consistent keys.</summary>
/// <remarks>
/// <code>
///   Open --> Lock every key --> Decide: replace the record --> Apply or discard the intents --> respond, Finish
///     ^                            |
///     +-- the record has changed --+
/// </code>
/// It holds no state that recovery needs. See docs/design/transactions.md.
/// </remarks>
internal sealed class InFlightCommit(CoordinatingNode node, RequestOrigin origin, CommitRequest request)
    : InFlightCalls(node, origin, "commit", request.Timeout)
{
    // The key's voter fills in the version and the timestamp.
    private static readonly Sibling Unversioned = new(ConsistentRow.DotOf(1), 0, null);

    private readonly ConsistentOperation[] _locks = new ConsistentOperation[request.Actions.Length];
    private TransactionToken _token = null!;
    private Key _recordKey = null!;
    private UInt128 _hash;
    private ulong _attemptId;
    private Instant _heartbeatAt = Instant.Never;

    // The outcome that the client gets once the intents are gone, and whether a commit may be in flight.
    private Outcome? _decided;
    private bool _mayCommit;

    public override int Bytes { get; } = (int)Math.Min(request.Bytes, int.MaxValue);

    /// <inheritdoc cref="TransactionBudget.WeightOf"/>
    public int Weight { get; } = TransactionBudget.WeightOf(request);

    public override bool IsReadOnly => false;

    // A locked row has both its old and its new value.
    public override bool HasSmallIntents { get; } = request.Actions.All(action =>
        2 * Math.Max(action.Value?.Body.Length ?? 0, request.ReplacedBytes) < StalledRows.LargeRowBytes);

    protected override Instant NextDeadline => Instant.Min(base.NextDeadline, _heartbeatAt);

    private string Type => TypedBucket.TypeOf(request.Actions[0].Key.Bucket);

    private Unavailable Unknown => new(QuorumKind.PW, Majority, 0, MayTakeEffect: true);

    public override Outcome Abandon() => _decided ?? (_mayCommit ? Unknown : base.Abandon());

    public override void OnTime(Instant now, Effects effects)
    {
        base.OnTime(now, effects);
        if (now < _heartbeatAt) return;
        if (now < RequestDeadline && !IsIdle) SendHeartbeat();
        ScheduleHeartbeat();
    }

    protected override void Begin()
    {
        for (var i = 0; i < _locks.Length; i++)
        {
            var action = request.Actions[i];
            var ttl = action.Value is null || action.Log is not null ? null
                : action.Ttl ?? Node.View!.PropertiesOf(action.Key.Bucket).Ttl;
            _locks[i] = new ConsistentOperation(OperationKind.Lock, action.Condition, Ttl: ttl) { OwnEra = action.Era }
                .Keeping(action.ExpiresAt, action.Key, Node.View!, Now);
            if (Node.Decode(action.Key, action.Context, ref _locks[i]) is not { } error) continue;
            Result = new BadContext($"The context for {action.Key} is invalid. {error.Reason}");
            return;
        }

        _token = request.Token ?? RentSession();
        _recordKey = _token.RecordKey(Type);
        _hash = request.Token is null ? default : HashRequest();
        ScheduleHeartbeat();
        if (Node.Transactions.Take(_recordKey, Now) is { } remembered) OnOpened(remembered);
        else Open();
    }

    // Reading a locked definition needs the record, so a record in another group could make the catalog unavailable.
    private TransactionToken RentSession() => request.Actions.FirstOrDefault(static action =>
        action.Kind != ActionKind.Check && action.Key.Bucket == TableType.CatalogBucket) is { } definition
        ? Node.Transactions.RentBeside(definition.Key, Node.View!.Ring)
        : Node.Transactions.Rent(Type, Node.View!, Now)
            ?? Node.Transactions.RentBeside(request.Actions[0].Key, Node.View!.Ring);

    // Heartbeats end at the deadline, so that a coordinator which makes no progress cannot keep its locks.
    private void ScheduleHeartbeat() =>
        _heartbeatAt = Now < RequestDeadline ? Now + Node.Settings.ReplicaTimeout : Instant.Never;

    // The record's voters need it too, because finishing a record that looks idle also aborts the attempt.
    private void SendHeartbeat()
    {
        var view = Node.View!;
        var owners = new SortedSet<NodeId>();
        foreach (var key in request.Actions.Select(static action => action.Key).Append(_recordKey))
        {
            owners.UnionWith(GroupOwners.Of(view, key));
            owners.UnionWith(GroupOwners.Former(view, key));
            if (view.Other is { } other) owners.UnionWith(GroupOwners.Of(view, key, other.Ring));
        }

        var heartbeat = new TransactionHeartbeat(_recordKey, _attemptId);
        foreach (var owner in owners.Where(view.IsReachable)) Effects.Send(owner, heartbeat);
    }

    // The record is chosen before any intent names it, or another node would find none and discard the intent.
    private void Open() => Call(_recordKey, TransactionRecord.New.Create(), result =>
    {
        if (result.Failure is not null) Result = result.Failure;
        else OnOpened(TransactionRecord.Of(result.Record)!);
    });

    private void OnOpened(TransactionRecord record)
    {
        if (record.State == TransactionState.Open || record.Sequence < _token.Sequence)
        {
            // This commit replaces the list of the session's previous one.
            this.ApplyAll(record, outlivesDeadline: false, failure =>
            {
                if (failure is not null) Result = failure;
                else LockAll(new Attempt(Node.Transactions.Random.Next(), record, _locks.Length));
            });
        }
        else
        {
            Conclude(record, attempt: null);
        }
    }

    private void LockAll(Attempt attempt)
    {
        _attemptId = attempt.Id;
        ParallelSteps.Run(_locks.Length, (i, done) => Lock(attempt, i, done), failure => Decide(attempt, failure));
    }

    // A transaction never waits for a lock, so there are no deadlocks.
    private void Lock(Attempt attempt, int index, Action<Outcome?> done)
    {
        var action = request.Actions[index];
        var next = action.Kind == ActionKind.Check ? null : Unversioned with { Value = action.Value };
        var intent = new Intent(Intent.AnyId, attempt.Id, _recordKey, attempt.Base.Version, next)
        {
            Capture = action.Log is { } log ? new Capture(log) : null,
            IsIndexed = next?.Value is { ContentType: IndexedValue.ContentType, Body.Span: [not 0, ..] },
        };
        Call(action.Key, _locks[index] with { Intent = intent }, result =>
        {
            if (result.Status != CallStatus.Locked)
            {
                if (result.Status == CallStatus.Done) attempt.IntentIds[index] = result.Record.Intent!.Id;
                else if (result.Status == CallStatus.FailedOnExistingKey) attempt.Reasons[index] = CancelReason.KeyExists;
                else if (result.Status == CallStatus.FailedOnAbsentKey) attempt.Reasons[index] = CancelReason.KeyAbsent;
                else if (result.Status == CallStatus.Backlogged) attempt.Reasons[index] = CancelReason.Conflict;
                done(result.Failure);
                return;
            }

            this.TryUnlock(action.Key, result.Record.Intent!, unlock =>
            {
                if (unlock.Status == CallStatus.Locked) attempt.Reasons[index] = CancelReason.Conflict;
                if (unlock.Status == CallStatus.Done) Lock(attempt, index, done);
                else done(unlock.Failure);
            });
        });
    }

    private void Decide(Attempt attempt, Outcome? failure)
    {
        var decision = new TransactionRecord(TransactionState.Canceled, _token.Sequence, _hash, attempt.Id)
        {
            Reasons = [.. attempt.Failures()],
        };
        if (failure is not null && decision.Reasons.IsEmpty)
        {
            RespondSoon(failure);
            Discard(attempt, _ => Result = _decided);
            return;
        }

        // A cancellation is stored too. Another copy of the request may have caused the failure by committing, or may
        // still be about to commit, and the compare-and-set settles both.
        _mayCommit = decision.Reasons.IsEmpty;
        if (_mayCommit)
        {
            Invariant.Holds(!attempt.IntentIds.Contains(0), "A transaction commits only with every key locked.");
            Invariant.Holds(attempt.Discards == Progress.NotStarted, "A transaction keeps its locks until it commits.");
            decision = decision with
            {
                State = TransactionState.Committed,
                IntentIds = [.. attempt.IntentIds],
                Unresolved = [.. request.Actions.Select(static action => action.Key)],
            };
        }

        var swap = attempt.Base.ReplaceWith(decision);
        if (_mayCommit) Call(_recordKey, swap, result => OnDecided(attempt, result));
        else Cancel(attempt, swap);
    }

    // No commit lists these intents, so they can be released before the record is written.
    private void Cancel(Attempt attempt, ConsistentOperation swap)
    {
        Discard(attempt, static _ => { });
        Call(_recordKey, swap, result => OnDecided(attempt, result));
    }

    private void OnDecided(Attempt attempt, CallResult result)
    {
        // Without a response the commit may still be chosen, so its intents are left to recovery.
        if (result.Failure is { } failure)
        {
            Result = !_mayCommit ? failure : failure is TimedOut late ? late with { MayTakeEffect = true } : Unknown;
            return;
        }

        var record = TransactionRecord.Of(result.Record);
        if (record is { State: not TransactionState.Open } && record.Sequence >= _token.Sequence
            && (record.Origin == attempt.Base.Origin || !_mayCommit))
        {
            Conclude(record, attempt);
            return;
        }

        // The attempt was aborted, unless the record has expired: it may then have shown this commit before.
        Discard(attempt, static _ => { });
        if (_mayCommit && record?.Origin != attempt.Base.Origin)
        {
            Result = Unknown;
            return;
        }

        _mayCommit = false;
        if (record is null) Open();
        else OnOpened(record);
    }

    // Ends the request with a record that has decided its sequence number or a later one.
    private void Conclude(TransactionRecord record, Attempt? attempt)
    {
        var isSame = record.Sequence == _token.Sequence && record.Hash == _hash;
        RespondSoon(isSame ? OutcomeOf(record) : record.Sequence == _token.Sequence ? new TokenReused() : Unknown);
        var isOwnCommit = record.State == TransactionState.Committed && record.Attempt == attempt?.Id;

        // Without peers there are no messages to share, and large values need the backpressure.
        if (isOwnCommit && request.RespondsAtDecision && HasSmallIntents && Owners > 1) Result = _decided;
        ParallelSteps.Run(2, (step, done) =>
        {
            if (step == 0) this.ApplyAll(record, outlivesDeadline: true, done, mayWait: Result is not null);
            else if (attempt is null || isOwnCommit) done(null);
            else Discard(attempt, done);
        }, failure =>
        {
            Result = _decided;
            if (failure is null && record.Attempt == attempt?.Id) Release(record);
        });
    }

    // A session's record is replaced by its next commit, or finished by recovery once it is idle.
    private void Release(TransactionRecord record)
    {
        // Recovery would read every row again, which costs a large transaction more than this round does.
        if (_token.Sequence == 0 || Weight > 0) CallWithOwnTimeout(_recordKey, record.Finish(), static _ => { });
        else Node.Transactions.Remember(_recordKey, record, Now);

        // The session's next commit would compete with that round.
        if (request.Token is null && Weight == 0) Node.Transactions.Return(Type, _token);
    }

    // Waiting for the intents to go keeps a client from meeting its own, and lets listings show its writes.
    private void RespondSoon(Outcome outcome)
    {
        _decided = outcome;
        WakeAt(Instant.Min(Now + Node.Settings.TimeoutFor(Bytes), RequestDeadline), () => Result = _decided);
    }

    // Runs the action when the attempt's intents are gone. The calls are made only once.
    private void Discard(Attempt attempt, Action<Outcome?> then)
    {
        attempt.OnDiscarded = then;
        if (attempt.Discards == Progress.Ended) then(null);
        if (attempt.Discards != Progress.NotStarted) return;

        attempt.Discards = Progress.Running;
        var discard = ConsistentOperation.Resolve(new Intent(Intent.AnyId, attempt.Id), isCommitted: false);
        ParallelSteps.Run(_locks.Length, (i, done) =>
        {
            if (attempt.Reasons[i] is not null) done(null);
            else CallWithOwnTimeout(request.Actions[i].Key, discard, result => done(result.Failure));
        }, _ =>
        {
            // An intent that remains is removed by the next request that meets it, or by recovery.
            attempt.Discards = Progress.Ended;
            attempt.OnDiscarded(null);
        });
    }

    private Outcome OutcomeOf(TransactionRecord record) => record.State == TransactionState.Committed
        ? new Committed([.. request.Actions.Select((action, i) => WriteOf(action, record.IntentIds[i]))])
        : new Canceled([.. record.Reasons.Select(failure =>
            new ActionFailure(failure.Index, request.Actions[failure.Index].Key, failure.Reason))]);

    private Stored WriteOf(TransactionAction action, long intentId)
    {
        if (action.Kind == ActionKind.Check) return new Stored(default, []);
        var version = Intent.VersionOf(intentId);
        var context = Node.ContextOf(action.Key, action.Value is null ? null : ConsistentRow.DotOf(version));
        return new Stored(context, []) { Version = version };
    }

    // Contexts are hashed as the versions that they name, because two contexts of one version may differ.
    // A repetition gains the expiry times if its client has learned of a higher protocol level meanwhile.
    private UInt128 HashRequest()
    {
        var content = new WireWriter(256 + Bytes);
        for (var i = 0; i < _locks.Length; i++)
        {
            RequestCodec.Action(
                content,
                request.Actions[i] with { Condition = _locks[i].Condition, Context = default, ExpiresAt = 0 });
            content.Signed(_locks[i].Version);
        }

        return BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(content.Written));
    }

    private enum Progress
    {
        NotStarted,
        Running,
        Ended,
    }

    // One attempt to lock the keys and replace a version of the record.
    private sealed class Attempt(ulong id, TransactionRecord @base, int actions)
    {
        public ulong Id => id;

        public TransactionRecord Base => @base;

        public long[] IntentIds { get; } = new long[actions];

        public CancelReason?[] Reasons { get; } = new CancelReason?[actions];

        public Progress Discards { get; set; }

        public Action<Outcome?> OnDiscarded { get; set; } = static _ => { };

        public IEnumerable<(int Index, CancelReason Reason)> Failures()
        {
            for (var i = 0; i < Reasons.Length; i++)
                if (Reasons[i] is { } reason) yield return (i, reason);
        }
    }
}
