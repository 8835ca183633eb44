using System.Diagnostics;
using Dynamo.Core.Admission;
using Dynamo.Core.Consensus;
using Dynamo.Core.Linking;
using Dynamo.Core.Membership;
using Dynamo.Core.Replication;
using Dynamo.Core.Safety;

namespace Dynamo.Core.Coordination;

/// <summary>The table of requests that one node is coordinating, with a state machine per request.</summary>
/// <remarks>
/// Single-threaded. Every request ends in exactly one <see cref="Effect.Reply"/>. This class admits requests, routes
/// messages and timers to them, and sends their responses; the logic of each is in its <see cref="InFlightRequest"/>.
/// </remarks>
internal sealed class Coordinator : INodeMachine
{
    private const int MaxRecoveries = 1024;

    private readonly NodeId _self;
    private readonly NodeSettings _settings;
    private readonly CoordinatingNode _node;
    private readonly Dictionary<RequestId, InFlightRequest> _inFlight = [];
    private readonly PriorityQueue<RequestId, Instant> _deadlines = new();
    private readonly Dictionary<Key, InFlightRecovery> _recoveries = [];
    private readonly TransactionBudget _transactions = new();
    private readonly IncrementTickets _tickets;
    private ContextCodec _localCodec;
    private ContextCodec? _remoteCodec;
    private ulong _nextId;
    private int _openCommits;
    private NodeDrain? _drain;

    // The latest ring state, the latest one whose earlier requests have all ended, and how many are still in flight.
    private ulong _awaitedStamp;
    private ulong _drainedStamp;
    private int _earlierRequests;

    /// <summary>Creates a coordinator. Call <see cref="OnView"/> before the first request.</summary>
    /// <remarks><paramref name="entropy"/> is a random seed that keeps request ids distinct across restarts.</remarks>
    public Coordinator(NodeId self, NodeSettings settings, ContextCodec contexts, ulong entropy)
    {
        _self = self;
        _settings = settings;
        _node = new CoordinatingNode(self, settings, _localCodec = contexts)
        {
            Tickets = new TicketIssuer(entropy),
            Transactions = new TransactionSessions(settings, entropy),
        };
        Admission = new AdmissionControl(settings);
        Background = new BackgroundPace(settings);
        LowDisks = new LowDisks(self, null);
        _nextId = entropy >> 16;
        _tickets = new IncrementTickets(new Prng(entropy).Next());
    }

    /// <summary>The latest cluster view, or null before <see cref="OnView"/>.</summary>
    public ClusterView? View => _node.View;

    /// <summary>The number of requests in flight, including those that only have repairs or hints left.</summary>
    public int InFlight => _inFlight.Count;

    /// <summary>The number of requests awaiting a response, excluding listings, which may last for minutes.</summary>
    public int Open { get => _node.Open; private set => _node.Open = value; }

    /// <summary>The adaptive limit on <see cref="Open"/>.</summary>
    public AdmissionControl Admission { get; }

    /// <summary>The throttle for background work, driven by the queueing delay of these requests.</summary>
    public BackgroundPace Background { get; }

    /// <summary>A function that returns the number of writes queued in the node's store.</summary>
    public Func<int> Backlog { private get; init; } = static () => 0;

    /// <summary>The nodes that have reached their disk reserve.</summary>
    internal LowDisks LowDisks { private get; init; }

    /// <summary>Supplies the context codec of a remote cluster that has not sent its keys yet.</summary>
    internal Func<ClusterLink, ContextCodec> LoadRemoteCodec { private get; init; } = static link => ContextCodec.For(link.ClusterId);

    /// <summary>The time at which to call <see cref="OnTime"/>. An earlier call does nothing.</summary>
    public Instant Deadline => Instant.Min(
        Instant.Min(Instant.Min(Background.Deadline, LowDisks.Deadline), _drain?.Deadline ?? Instant.Never),
        _deadlines.TryPeek(out _, out var deadline) ? deadline : Instant.Never);

    /// <summary>Whether, after <see cref="BeginDrain"/>, the node can stop without interrupting a request.</summary>
    internal bool IsDrained => _drain is { IsComplete: true } && Open == 0;

    /// <summary>Replaces the context codec after the cluster's keys have changed.</summary>
    public void Take(ContextCodec contexts)
    {
        _localCodec = contexts;
        _node.Contexts = _remoteCodec is { } remote ? contexts.AlsoAccepting(remote) : contexts;
    }

    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        _node.View = view;
        _node.Reaping.OnRunning(now);
        // Clients that fail over from a linked cluster bring its contexts, which must stay readable.
        _remoteCodec = view.Rings?.AnyLink is { } link
            ? ContextCodec.OfKeys((view.RemoteCluster?.ContextKeys ?? default).Span) ?? _remoteCodec ?? LoadRemoteCodec(link) : null;
        _node.Contexts = _remoteCodec is { } remote ? _localCodec.AlsoAccepting(remote) : _localCodec;
        MarkEarlierRequests(view.Rings?.Stamp ?? 0);
        ReportEnded(effects);
        LowDisks.OnView(view, now, effects);
        StartHeld(now, effects);
        foreach (var request in _inFlight.Values.ToArray())
        {
            request.OnView(view, now, effects);
            Advance(request, now, effects);
        }
    }

    /// <summary>Starts a client's request and returns the id that its response will carry.</summary>
    /// <remarks><paramref name="arrival"/> is null if the request has just arrived. The timeout starts now.</remarks>
    public RequestId Request(ClientRequest request, Instant now, Effects effects, Arrival? arrival = null)
    {
        var id = NextId();
        var arrived = arrival ?? new Arrival(now, IsTraced: false);
        Begin(request, new RequestOrigin(id, new ReplyAddress(default, id), arrived.At, arrived.IsTraced), null, arrived.HasPassedDoor, now, effects);
        return id;
    }

    /// <summary>Returns whether a request in flight may hold a record of a key in memory.</summary>
    /// <remarks>A request for a CRDT counts for all of its rows.</remarks>
    public bool IsBusyWith(Key key) => _inFlight.Values.Any(request => request is { HeldRequest: null, Key: { } own }
        && (key.Equals(own) || (key.IsData && key.IsRowOf(own))));

    /// <summary>Handles a message from a replica or from another node's coordinator.</summary>
    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        switch (message)
        {
            case ReapRequest ask:
                _node.Reaping.OnReaping(ask.Partition, now);
                effects.Send(from, ask.Refuse(IsBusyWith));
                break;
            case VoterRestarted restarted:
                _node.Tickets.SetSession(restarted.Node, 0);
                _node.Voters.OnRestarted(restarted.Node);
                break;
            case PeerDisconnected lost:
                // A write without a session cannot take effect, so it may go to the next owner if there is no response.
                _node.Tickets.SetSession(lost.Node, 0);
                _node.Voters.OnDisconnected(lost.Node, now);
                foreach (var calls in _inFlight.Values.OfType<InFlightCalls>().ToList())
                {
                    calls.OnDisconnected(lost.Node, now, effects);
                    Advance(calls, now, effects);
                }

                break;
            case ConsistentReply reply when reply.Id == RequestId.None:
                _node.Voters.OnProbeReply(from, reply, now);
                break;
            case VoterLoad load:
                Background.Limit = load.BackgroundShare;
                Background.TransferLimit = load.TransferRate;
                break;
            case DiskNotice disk:
                LowDisks.OnNotice(from, disk, now);
                break;
            case NodeStopping notice:
                _node.Tickets.SetSession(from, 0);
                _node.Voters.OnStopping(from, now);
                if (notice.WantsReply) effects.Send(from, new NodeStoppingReply(HasCallsAt(from)));
                break;
            case NodeStoppingReply reply:
                _drain?.OnReply(from, reply, now);
                break;
            case BeginDrain when View is not null:
                _drain ??= new NodeDrain(_settings, now);
                break;
            case RecoverRow row:
                Recover(row, now, effects);
                break;
            case PublishChanges changes when View is { SelfIndex: >= 0 } && _drain is null && changes.Key.IsSorted:
                if (_node.Publishers.OnAnnounced(from, changes) is { } waiting) Advance(waiting, now, effects);
                StartLogWork(now, effects);
                break;
            case ShardRead read:
                if (_node.Publishers.OnRead(read, now) is { } hastened) Advance(hastened, now, effects);
                break;
            case ForwardIncrement forward:
                OnForward(from, forward, now, effects);
                break;
            case ForwardMerge forward when View?.PropertiesOf(forward.Key.Bucket).Replicate == false:
                effects.Send(from, new ForwardReply(forward.Id, new BadRequest("The bucket is not replicated between clusters (replicate is false).")));
                break;
            case ForwardMerge forward:
                BeginForwarded(
                    new ReplyAddress(from, forward.Id), new MergeRequest(forward.Key, forward.Record), _settings.RequestTimeout, now, effects);
                break;
            default:
                if (Find(RequestOf(message)) is not { } request) break;
                if (request is { HasResponded: false, Origin.IsTraced: true })
                    effects.Observe(new Observation.ReplicaAnswered(request.Origin.Id, from, TraceLabelOf(message)));
                request.OnMessage(from, message, now, effects);
                Advance(request, now, effects);
                break;
        }
    }

    /// <summary>Runs the timers that are due.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        Background.OnTime(now);
        LowDisks.OnTime(View!, now, effects);
        _drain?.OnTime(View!, now, effects);
        while (_deadlines.TryPeek(out var id, out var deadline) && deadline <= now)
        {
            _deadlines.Dequeue();
            if (Find(id) is not { } request) continue;
            request.ScheduledTimer = Instant.Never;
            if (request.HeldRequest is not null && now >= request.RequestDeadline) Respond(request, new NotReady(RingUnconfirmedMessage), now, effects);
            request.OnTime(now, effects);
            Advance(request, now, effects);
        }
    }

    /// <summary>Fails all waiting requests at shutdown, reporting which writes may still take effect.</summary>
    public void Stop(Instant now, Effects effects)
    {
        foreach (var request in _inFlight.Values.Where(static r => !r.HasResponded).OrderBy(static r => r.Origin.Id.Value).ToList())
            Respond(request, request.Abandon(), now, effects);
        _inFlight.Clear();
        _recoveries.Clear();
        _node.Publishers.Clear();
    }

    /// <summary>Throws if an invariant of a request's state machine is violated.</summary>
    public void CheckInvariants()
    {
        foreach (var request in _inFlight.Values) request.CheckInvariants();
    }

    private RequestId NextId() => new(++_nextId);

    private InFlightRequest? Find(RequestId id) => _inFlight.GetValueOrDefault(id);

    private bool HasCallsAt(NodeId voter) =>
        _inFlight.Values.OfType<InFlightCalls>().Any(request => request.IsCalling(voter));

    // Recovery releases locks, so it bypasses admission control.
    private void Recover(RecoverRow row, Instant now, Effects effects)
    {
        if (View is not { SelfIndex: >= 0 } || _drain is not null || _recoveries.Count == MaxRecoveries) return;
        var recovery = new InFlightRecovery(_node, new RequestOrigin(NextId(), default, now, IsTraced: false), row);
        if (_recoveries.TryAdd(row.Key, recovery)) StartInBackground(recovery, now, effects);
    }

    private void StartLogWork(Instant now, Effects effects)
    {
        while (_node.Publishers.TryTakeDue(out var create))
        {
            if (_drain is not null || View!.SelfIndex < 0) _node.Publishers.Clear();
            else if (create(new RequestOrigin(NextId(), default, now, IsTraced: false)) is { } request)
                StartInBackground(request, now, effects);
        }
    }

    private void StartInBackground(InFlightRequest request, Instant now, Effects effects)
    {
        request.HasResponded = true;
        _inFlight.Add(request.Origin.Id, request);
        request.SetDeadline(now, null);
        request.Start(now, effects);
        request.TakeLag();
        Advance(request, now, effects);
    }

    // Called after every input: responds once the outcome is known, then removes the request or schedules its timer.
    private void Advance(InFlightRequest request, Instant now, Effects effects)
    {
        var outcome = request.HasResponded ? null : request.Advance(now, effects);
        if (request.TakeLag() is { } lag)
        {
            Admission.OnLag(lag, Open, now);
            Background.OnLag(lag, Backlog(), now);
        }

        if (outcome is not null) Respond(request, outcome, now, effects);
        if (request.IsFinished)
        {
            _inFlight.Remove(request.Origin.Id);
            if (request is InFlightRecovery recovery) _recoveries.Remove(recovery.Row);
            DropFinishedDeadlines();
            if (request.PredatesRingState && --_earlierRequests == 0) ReportEnded(effects);
        }
        else if (request.Deadline is var deadline && deadline < request.ScheduledTimer)
        {
            request.ScheduledTimer = deadline;
            _deadlines.Enqueue(request.Origin.Id, deadline);
        }

        StartLogWork(now, effects);
    }

    // Almost every request ends long before its deadline. Dropping those timers avoids needless wake-ups.
    private void DropFinishedDeadlines()
    {
        while (_deadlines.TryPeek(out var first, out _) && !_inFlight.ContainsKey(first)) _deadlines.Dequeue();
    }

    private void Respond(InFlightRequest request, Outcome outcome, Instant now, Effects effects)
    {
        request.HasResponded = true;
        if (request.IsOpen) Open--;
        if (request is InFlightCommit { IsOpen: true }) effects.Observe(new Observation.TransactionsOpen(--_openCommits));
        if (request is InFlightCommit { IsOpen: true } commit) _transactions.Remove(commit.Weight);
        if (request is InFlightScan { IsOpen: true }) _node.OpenScans--;
        request.IsOpen = false;
        var replyTo = request.Origin.ReplyTo;
        if (replyTo.IsOwnClient)
        {
            // Shed requests have their own counter and would skew the latencies. A trace still needs its end event.
            if (!request.IsShed || request.Origin.IsTraced)
                effects.Observe(new Observation.RequestEnded(request.Operation, outcome, now - request.Origin.At)
                {
                    Request = replyTo.Request,
                    Bytes = request.Bytes,
                    Tally = request.Tally,
                });
            effects.Reply(replyTo.Request, outcome);
        }
        else
        {
            effects.Send(replyTo.Node, new ForwardReply(replyTo.Request, outcome));
        }
    }

    // A ring state takes effect only once the requests that started before it have finished (see RequestsEnded).
    // Listings are exempt because they hold no records, and index queries because they restart when the ring changes.
    private void MarkEarlierRequests(ulong stamp)
    {
        if (stamp <= _awaitedStamp) return;
        _awaitedStamp = stamp;
        foreach (var request in _inFlight.Values)
        {
            if (request.PredatesRingState || request.HeldRequest is not null
                || request is InFlightListing or InFlightFind or InFlightConsistentFind) continue;
            request.PredatesRingState = true;
            _earlierRequests++;
        }
    }

    private void ReportEnded(Effects effects)
    {
        if (_earlierRequests > 0 || _awaitedStamp <= _drainedStamp) return;
        _drainedStamp = _awaitedStamp;
        effects.Send(_self, new RequestsEnded(_awaitedStamp));
    }

    /// <summary>The limit for a host that admits client requests before they reach the coordinator's mailbox.</summary>
    /// <remarks>Requests admitted under this limit are not checked against it again.</remarks>
    public int DoorLimit => HasCapacity ? Admission.Limit : 0;

    // Requests that only have repairs or hints left use memory too.
    private bool HasCapacity => _inFlight.Count < _settings.MaxRequestsInFlight;

    private string RingUnconfirmedMessage => RingState.AskingSentence(_self);

    private void Begin(
        ClientRequest received, RequestOrigin origin, TimeSpan? remaining, bool isPreAdmitted, Instant now, Effects effects)
    {
        var requested = LowDisks.WithoutPrepare(UpdateRequest.Read(received), now);
        var request = CreateInFlight(requested, origin);
        var rejection = _drain is null ? Validate(requested, request) : new NotReady($"{_self} is stopping.");
        // The sender of a forwarded increment has checked the disks, and would store hints after a rejection.
        if (origin.ReplyTo.IsOwnClient || requested is MergeRequest)
            rejection ??= LowDisks.Reject(requested, View!, now);
        if (rejection is not null)
        {
            Respond(request, rejection, now, effects);
            return;
        }

        var weight = (request as InFlightCommit)?.Weight ?? 0;
        if (!(isPreAdmitted || IsAdmitted(requested, origin.ReplyTo)) || !_transactions.Admits(weight, Admission.Limit))
        {
            request.IsShed = true;
            effects.Observe(new Observation.Shed(origin.ReplyTo.IsOwnClient ? ShedPlace.Door : ShedPlace.Forwarded));
            Respond(request, AdmissionControl.Refusal(_self), now, effects);
            return;
        }

        _inFlight.Add(origin.Id, request);
        _transactions.Add(weight);
        if (request.IsOpen = requested is not ListRequest) Open++;
        if (request is InFlightCommit) effects.Observe(new Observation.TransactionsOpen(++_openCommits));
        if (request is InFlightScan) _node.OpenScans++;
        request.SetDeadline(now, remaining);
        // With an outdated ring, reads would miss data and writes would go to former owners. Until the ring is
        // confirmed, client requests are held and forwarded ones are returned to their sender.
        if (View!.Rings is not { IsAsking: true }) request.Start(now, effects);
        else if (origin.ReplyTo.IsOwnClient) request.Hold(requested);
        else Respond(request, new NotReady(RingUnconfirmedMessage), now, effects);
        Advance(request, now, effects);
    }

    private bool IsAdmitted(ClientRequest requested, ReplyAddress from) =>
        HasCapacity && (requested is ListRequest || Open < (from.IsOwnClient ? Admission.Limit : Admission.ForwardedLimit));

    private InFlightRequest CreateInFlight(ClientRequest request, RequestOrigin origin) => request switch
    {
        GetRequest get when View?.ConsistentTypeOf(get.Key.Bucket) is not null =>
            new InFlightConsistent(_node, origin, get),
        GetRequest { Options.Reserves: not Reservation.None } get => new InFlightReservingGet(_node, origin, get),
        GetRequest get => new InFlightGet(_node, origin, get),
        OwnerReadRequest read => new InFlightOwnerRead(_node, origin, read),
        UpdateRequest update => new InFlightUpdate(_node, origin, update),
        PutRequest put => new InFlightPut(_node, origin, "put", put),
        DeleteRequest { Context.IsEmpty: true } delete => new InFlightDelete(_node, origin, delete),
        DeleteRequest delete =>
            new InFlightPut(_node, origin, "delete", new PutRequest(delete.Key, delete.Context, null, delete.Options)),
        IncrementRequest add => new InFlightIncrement(_node, origin, add),
        ConsistentWriteRequest write => new InFlightConsistent(_node, origin, write),
        CommitRequest commit => new InFlightCommit(_node, origin, commit),
        ReadTogetherRequest read => new InFlightReadTogether(_node, origin, read),
        RangeReadRequest range => new InFlightRange(_node, origin, range),
        BulkWriteRequest bulk => new InFlightBulkWrite(_node, origin, bulk),
        BulkSwapRequest swap => new InFlightBulkSwap(_node, origin, swap),
        ScanRequest scan => new InFlightScan(_node, origin, scan),
        NearestRequest nearest => new InFlightNearest(_node, origin, nearest),
        LogExtentRequest extent => new InFlightLogExtent(_node, origin, extent),
        ReadLogRequest read => new InFlightLogRead(_node, origin, read),
        TrimLogRequest trim => new InFlightLogTrim(_node, origin, trim),
        AcceptLossRequest accept => new InFlightAcceptLoss(_node, origin, accept),
        AcknowledgeRestoreRequest => new InFlightAcknowledgeRestore(_node, origin),
        SafetyRequest safety => new InFlightSafetySurvey(_node, origin, safety),
        VersionLimitRequest limit => new InFlightVersionLimit(_node, origin, limit),
        MergeRequest merge => new InFlightMerge(_node, origin, merge),
        ListRequest list => new InFlightListing(_node, origin, list),
        // The host handles the paging steps; only the first reaches the coordinator.
        ReadListing read => new InFlightListing(_node, origin, new ListRequest(read.Bucket)),
        FindRequest { ReturnsCandidates: false } find when View?.ConsistentTypeOf(find.Range.Bucket) is not null =>
            new InFlightConsistentFind(_node, origin, find),
        FindRequest find => new InFlightFind(_node, origin, find),
        _ => throw new UnreachableException(),
    };

    // Starts the requests that were held until the current ring was confirmed.
    private void StartHeld(Instant now, Effects effects)
    {
        if (View!.Rings is { IsAsking: true }) return;
        foreach (var request in _inFlight.Values.Where(static r => r.HeldRequest is not null).OrderBy(static r => r.Origin.Id.Value).ToList())
        {
            var requested = request.Release(now);
            if (Validate(requested, request) is { } rejection)
            {
                Respond(request, rejection, now, effects);
            }
            else
            {
                request.SetDeadline(now, EnsurePositive(request.RequestDeadline - now));
                request.Start(now, effects);
            }

            Advance(request, now, effects);
        }
    }

    // Returns the error for a request that can be rejected without reading or sending anything.
    private Outcome? Validate(ClientRequest request, InFlightRequest inFlight)
    {
        if (View is null) return new NotReady("The node has not loaded its cluster membership yet.");
        if (request is SafetyRequest) return null;
        if (View.Rings?.NotServingError is { } notServing) return new NotReady(notServing.Message);
        if (View.SelfIndex < 0) return new NotReady($"{_self} is not a member of the cluster.");
        var timeout = request switch
        {
            PutRequest put => put.Options.Timeout,
            DeleteRequest delete => delete.Options.Timeout ?? delete.ReadOptions.Timeout,
            _ => inFlight.RequestedTimeout,
        };
        if (timeout < TimeSpan.FromMilliseconds(1) || timeout > TimeSpan.FromHours(1))
            return new BadRequest("The timeout must be 1 millisecond to 1 hour.");
        if ((TransactionChecks.RejectMalformed(request, _settings) ?? BucketTypes.Reject(request, View)
            ?? TableType.Reject(request)
            ?? TransactionChecks.RejectUnsupported(request, View) ?? ConsistentRequests.Reject(request, View)
            ?? FindRequest.Reject(request) ?? Expiry.Reject(request)
            ?? DataTypes.Reject(request, View, _settings)) is { } rejection)
            return rejection;
        if (request is MergeRequest merge) return MergeRequest.Reject(merge, View, _settings);
        var value = (request as PutRequest)?.Value ?? (request as ConsistentWriteRequest)?.Value;
        if (value is null) return null;
        if (value.Body.Length > _settings.MaxValueBytes)
            return new TooLarge($"The value has {value.Body.Length} bytes; at most {_settings.MaxValueBytes} are allowed.");
        return value.Validate() is { } error ? new BadRequest(error.Message) : null;
    }

    // A ticket is valid once, and only in the process that issued it. An increment with an unknown ticket may have been
    // applied before a restart, so it gets no response: the sender times out and reports that it may have taken effect.
    private void OnForward(NodeId from, ForwardIncrement forward, Instant now, Effects effects)
    {
        if (forward.Ticket == 0)
            effects.Send(from, new IncrementTicket(forward.Id, _tickets.Issue()));
        else if (_tickets.TryUse(forward.Ticket))
            BeginForwarded(new ReplyAddress(from, forward.Id), forward.Request, forward.Remaining, now, effects);
    }

    private void BeginForwarded(ReplyAddress replyTo, ClientRequest request, TimeSpan remaining, Instant now, Effects effects) => Begin(
        request, new RequestOrigin(NextId(), replyTo, now, IsTraced: false), EnsurePositive(remaining), isPreAdmitted: false, now, effects);

    private static TimeSpan EnsurePositive(TimeSpan remaining) =>
        remaining > TimeSpan.Zero ? remaining : TimeSpan.FromMilliseconds(1);

    /// <summary>Requests the next page of a listing. Does nothing if the listing has ended.</summary>
    public void ReadOn(RequestId listing, Instant now, Effects effects)
    {
        if (Find(listing) is not InFlightListing list) return;
        list.OnRead(now, effects);
        Advance(list, now, effects);
    }

    /// <summary>Cancels a listing whose reader has gone. Does nothing if the listing has ended.</summary>
    public void Leave(RequestId listing, Instant now, Effects effects)
    {
        if (Find(listing) is not InFlightListing { HasResponded: false } list) return;
        // This counts as a success: the reader received every page that it requested.
        Respond(list, new Listing(null, [], Last: true), now, effects);
        Advance(list, now, effects);
    }

    /// <summary>Returns a one-line description of each request in flight.</summary>
    public IEnumerable<string> Describe() =>
        _inFlight.OrderBy(static r => r.Key.Value).Select(static r => $"{r.Key} {r.Value.Describe()}");

    private static RequestId RequestOf(Message message) => message switch
    {
        ReplicaGetReply reply => reply.Id,
        ReplicaDigestReply reply => reply.Id,
        CoordinateWriteReply reply => reply.Id,
        ReplicaPutReply reply => reply.Id,
        ConsistentReply reply => reply.Id,
        ClearChangesReply reply => reply.Id,
        VersionAgeReply reply => reply.Id,
        EmptyPartitions empty => empty.Id,
        IncrementTicket ticket => ticket.Id,
        DotReply reply => reply.Id,
        ForwardReply reply => reply.Id,
        ListPageReply reply => ListCoordinator.ParentRequestOf(reply.Id),
        GroupSurveyReply reply => ListCoordinator.ParentRequestOf(reply.Id),
        TreeGetReply reply => ListCoordinator.ParentRequestOf(reply.Id),
        IndexPageReply reply => ListCoordinator.ParentRequestOf(reply.Id),
        VersionMetadataReply reply => ListCoordinator.ParentRequestOf(reply.Id),
        _ => RequestId.None,
    };

    private static string TraceLabelOf(Message message) => message switch
    {
        ReplicaGetReply reply => TraceLabelOf(reply.Status),
        ReplicaDigestReply reply => TraceLabelOf(reply.Status),
        CoordinateWriteReply reply => TraceLabelOf(reply.Refusal, reply.Copy),
        ReplicaPutReply reply => TraceLabelOf(reply.Refusal, reply.Durable ? CopyState.Durable : CopyState.Applied),
        ForwardReply reply => OutcomeNames.Of(reply.Outcome),
        DotReply reply => reply.Refusal == WriteRefusal.None ? "named" : TraceLabelOf(reply.Refusal, CopyState.Durable),
        ListPageReply or IndexPageReply => "page",
        ConsistentReply { Status: CallStatus.Queued } => "queued",
        ConsistentReply reply => reply.Status is CallStatus.Done or CallStatus.Rows ? "chosen" : "rejected",
        VersionAgeReply => "age",
        VersionMetadataReply => "outlines",
        _ => "accepted",
    };

    private static string TraceLabelOf(StoreReadStatus status) => status switch
    {
        StoreReadStatus.Found => "found",
        StoreReadStatus.Missing => "missing",
        StoreReadStatus.Corrupt => "damaged",
        _ => "store_failed",
    };

    private static string TraceLabelOf(WriteRefusal rejection, CopyState copy) => rejection switch
    {
        WriteRefusal.None => copy switch { CopyState.Issued => "issued", CopyState.Applied => "applied", _ => "stored" },
        WriteRefusal.StoreFailed => "store_failed",
        WriteRefusal.TooManySiblings => "too_many_siblings",
        WriteRefusal.TooLarge => "too_large",
        WriteRefusal.HintsFull => "hints_full",
        WriteRefusal.Fenced => "fenced",
        WriteRefusal.Outdated => "outdated",
        _ => "departed",
    };
}
