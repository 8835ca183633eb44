using System.Diagnostics;

namespace Dynamo.Core;

/// <summary>All requests that one node is coordinating: a table of small machines, one a request, and one deadline for all.</summary>
/// <remarks>
/// Single-threaded. Any number of requests share it; each ends in exactly one <see cref="Effect.Reply"/>. What a request
/// does is decided by its kind (<see cref="InFlightRequest"/>); here it is let in, found again, and answered.
/// </remarks>
public sealed class Coordinator : INodeMachine
{
    private readonly NodeId _self;
    private readonly NodeSettings _settings;
    private readonly CoordinatingNode _node;
    private readonly Dictionary<RequestId, InFlightRequest> _inFlight = [];
    private readonly PriorityQueue<RequestId, Instant> _deadlines = new();
    private readonly RecentForwards _forwards = new();
    private readonly IncrementTickets _tickets;
    private ContextCodec _own;
    private ContextCodec? _theirs;
    private ulong _nextId;
    private ulong _awaited;
    private ulong _endedUpTo;
    private int _earlier;

    /// <summary>A coordinator that knows no cluster yet; give it a view before the first request.</summary>
    /// <param name="self">The node.</param>
    /// <param name="settings">Times and limits.</param>
    /// <param name="contexts">Reads and makes context tokens.</param>
    /// <param name="entropy">Random, so that answers meant for an earlier run of this node fit no request of this one.</param>
    public Coordinator(NodeId self, NodeSettings settings, ContextCodec contexts, ulong entropy)
    {
        _self = self;
        _settings = settings;
        _node = new CoordinatingNode(self, settings, _own = contexts);
        Admission = new AdmissionControl(settings);
        Background = new BackgroundPace(settings);
        _nextId = entropy >> 16;
        _tickets = new IncrementTickets(new Prng(entropy).Next());
    }

    /// <summary>The cluster as last seen; null before <see cref="OnView"/>.</summary>
    public ClusterView? View => _node.View;

    /// <summary>Requests under way, those included that are answered and still repair or hint.</summary>
    public int InFlight => _inFlight.Count;

    /// <summary>Requests that nobody has been answered yet; listings, which may last for minutes, are not among them.</summary>
    public int Open { get; private set; }

    /// <summary>Judges how many may be open.</summary>
    public AdmissionControl Admission { get; }

    /// <summary>What the requests here leave to background work.</summary>
    public BackgroundPace Background { get; }

    /// <summary>Writes that wait in the node's store.</summary>
    public Func<int> Backlog { private get; init; } = static () => 0;

    /// <summary>What reads the contexts of a linked cluster that has not been heard yet.</summary>
    internal Func<ClusterLink, ContextCodec> Recall { private get; init; } = static link => ContextCodec.For(link.ClusterId);

    /// <summary>When to call <see cref="OnTime"/>; calling it earlier does nothing.</summary>
    public Instant Deadline =>
        Instant.Min(Background.Deadline, _deadlines.TryPeek(out _, out var deadline) ? deadline : Instant.Never);

    /// <summary>From now on context tokens are made and read so: the cluster's keys have changed.</summary>
    public void Take(ContextCodec contexts)
    {
        _own = contexts;
        _node.Contexts = _theirs is { } theirs ? contexts.TakingAlso(theirs) : contexts;
    }

    /// <summary>A new view of the cluster.</summary>
    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        _node.View = view;
        // A client that comes from a cluster that is silent brings its contexts along.
        _theirs = view.Rings?.AnyLink is { } link ? ContextCodec.OfKeys((view.Abroad?.ContextKeys ?? default).Span) ?? _theirs ?? Recall(link) : null;
        _node.Contexts = _theirs is { } theirs ? _own.TakingAlso(theirs) : _own;
        AwaitEarlier(view.Rings?.Stamp ?? 0);
        ReportEnded(effects);
        StartHeld(now, effects);
        foreach (var request in _inFlight.Values.ToArray())
        {
            request.OnView(view, now, effects);
            Advance(request, now, effects);
        }
    }

    /// <summary>Takes a client's request and returns the number its answer will bear.</summary>
    /// <param name="request">What the client asks.</param>
    /// <param name="now">The time.</param>
    /// <param name="effects">Receives what is to be done.</param>
    /// <param name="arrival">When it reached the node; null when that is now. Its deadline counts from now in any case.</param>
    public RequestId Request(ClientRequest request, Instant now, Effects effects, Arrival? arrival = null)
    {
        var id = NextId();
        var came = arrival ?? new Arrival(now, IsTraced: false);
        Begin(request, new RequestOrigin(id, new ReplyAddress(default, id), came.At, came.IsTraced), null, came.HasPassedDoor, now, effects);
        return id;
    }

    /// <summary>Whether a request for a key is under way, so that a record of it may be held in memory here; one for a data type is for all its rows.</summary>
    public bool IsBusyWith(Key key) => _inFlight.Values.Any(request => request is { Held: null, Key: { } own }
        && (key.Equals(own) || (key.IsData && key.IsRowOf(own))));

    /// <summary>Takes a message of another node's coordinator or of a replica.</summary>
    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        switch (message)
        {
            case ReapAsk ask:
                effects.Send(from, ask.Refuse(IsBusyWith));
                break;
            case ForwardPut forward:
                OnForward(from, forward, now, effects);
                break;
            case ForwardIncrement forward:
                OnForward(from, forward, now, effects);
                break;
            case ForwardMerge forward when View?.PropertiesOf(forward.Key.Bucket).Replicate == false:
                effects.Send(from, new ForwardReply(forward.Id, new BadRequest("The bucket stays in its cluster.")));
                break;
            case ForwardMerge forward:
                BeginForwarded(
                    new ReplyAddress(from, forward.Id), new MergeRequest(forward.Key, forward.Record), _settings.RequestTimeout, now, effects);
                break;
            default:
                if (Find(RequestOf(message)) is not { } request) break;
                if (request is { IsAnswered: false, Origin.IsTraced: true })
                    effects.Observe(new Observation.ReplicaAnswered(request.Origin.Id, from, WordOf(message)));
                request.OnMessage(from, message, now, effects);
                Advance(request, now, effects);
                break;
        }
    }

    /// <summary>Tells the time.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        Background.OnTime(now);
        while (_deadlines.TryPeek(out var id, out var deadline) && deadline <= now)
        {
            _deadlines.Dequeue();
            if (Find(id) is not { } request) continue;
            request.Queued = Instant.Never;
            if (request.Held is not null && now >= request.Ends) Answer(request, new NotReady(AskingSentence), now, effects);
            request.OnTime(now, effects);
            Advance(request, now, effects);
        }
    }

    /// <summary>The node stops: whoever waits is answered, and told when a write may still take effect.</summary>
    public void Stop(Instant now, Effects effects)
    {
        foreach (var request in _inFlight.Values.Where(static r => !r.IsAnswered).OrderBy(static r => r.Origin.Id.Value).ToList())
            Answer(request, request.Abandon(), now, effects);
        _inFlight.Clear();
    }

    /// <summary>Throws when a rule of a machine is broken.</summary>
    public void CheckInvariants()
    {
        foreach (var request in _inFlight.Values) request.CheckInvariants();
    }

    private RequestId NextId() => new(++_nextId);

    private InFlightRequest? Find(RequestId id) => _inFlight.GetValueOrDefault(id);

    // Puts a request forward after any input: answers it when its outcome is known, removes it when nothing is waited for, and
    // queues its next deadline.
    private void Advance(InFlightRequest request, Instant now, Effects effects)
    {
        var outcome = request.IsAnswered ? null : request.Advance(now, effects);
        if (request.TakeLag() is { } lag)
        {
            Admission.OnLag(lag, Open, now);
            Background.OnLag(lag, Backlog(), now);
        }

        if (outcome is not null) Answer(request, outcome, now, effects);
        if (request.IsFinished)
        {
            _inFlight.Remove(request.Origin.Id);
            ForgetDeadlines();
            if (request.IsEarlier && --_earlier == 0) ReportEnded(effects);
            return;
        }

        var deadline = request.Deadline;
        if (deadline >= request.Queued) return;
        request.Queued = deadline;
        _deadlines.Enqueue(request.Origin.Id, deadline);
    }

    // Nobody need be woken for a request that has ended: almost every one ends long before its deadline.
    private void ForgetDeadlines()
    {
        while (_deadlines.TryPeek(out var first, out _) && !_inFlight.ContainsKey(first)) _deadlines.Dequeue();
    }

    private void Answer(InFlightRequest request, Outcome outcome, Instant now, Effects effects)
    {
        request.IsAnswered = true;
        if (request.IsOpen) Open--;
        request.IsOpen = false;
        var replyTo = request.Origin.ReplyTo;
        if (replyTo.IsOwnClient)
        {
            // What was turned away at the door is counted there, and would only blur what the others took; but a trace must have an end.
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
            _forwards.Ended(replyTo, outcome);
        }
    }

    // What this node says of itself holds for its requests only when those that began before have ended. A listing holds
    // nothing that anybody relies on, and a search begins anew with each view.
    private void AwaitEarlier(ulong stamp)
    {
        if (stamp <= _awaited) return;
        _awaited = stamp;
        foreach (var request in _inFlight.Values)
        {
            if (request.IsEarlier || request is InFlightListing or InFlightFind || request.Held is not null) continue;
            request.IsEarlier = true;
            _earlier++;
        }
    }

    private void ReportEnded(Effects effects)
    {
        if (_earlier > 0 || _awaited <= _endedUpTo) return;
        _endedUpTo = _awaited;
        effects.Send(_self, new RequestsEnded(_awaited));
    }

    // How a request is let in.

    /// <summary>
    /// How many requests of clients a door may have let in and not seen answered: a runtime in which requests wait before they get
    /// here has one, and what it lets in is not refused as too much again.
    /// </summary>
    public int DoorLimit => HasRoom ? Admission.Limit : 0;

    // Those that are answered and still repair or hint take memory too.
    private bool HasRoom => _inFlight.Count < _settings.MaxRequestsInFlight;

    private string AskingSentence => RingState.AskingSentence(_self);

    private void Begin(
        ClientRequest said, RequestOrigin origin, TimeSpan? remaining, bool hasPassedDoor, Instant now, Effects effects)
    {
        var asked = UpdateRequest.Read(said);
        var request = KindOf(asked, origin);
        if (Refuse(asked) is { } refusal)
        {
            Answer(request, refusal, now, effects);
            return;
        }

        if (!hasPassedDoor && !IsAdmitted(asked, origin.ReplyTo))
        {
            request.IsShed = true;
            effects.Observe(new Observation.Shed(origin.ReplyTo.IsOwnClient ? ShedPlace.Door : ShedPlace.Forwarded));
            Answer(request, AdmissionControl.Refusal(_self), now, effects);
            return;
        }

        _inFlight.Add(origin.Id, request);
        if (request.IsOpen = asked is not ListRequest) Open++;
        request.Limit(now, remaining);
        // By a ring that is no more it would find nothing, and write where nobody looks. Another node's it hands back at once.
        if (View!.Rings is not { IsAsking: true }) request.Start(now, effects);
        else if (origin.ReplyTo.IsOwnClient) request.Hold(asked);
        else Answer(request, new NotReady(AskingSentence), now, effects);
        Advance(request, now, effects);
    }

    private bool IsAdmitted(ClientRequest asked, ReplyAddress from) =>
        HasRoom && (asked is ListRequest || Open < (from.IsOwnClient ? Admission.Limit : Admission.ForwardedLimit));

    private InFlightRequest KindOf(ClientRequest request, RequestOrigin origin) => request switch
    {
        GetRequest get => new InFlightGet(_node, origin, get),
        OwnerReadRequest read => new InFlightOwnerRead(_node, origin, read),
        UpdateRequest update => new InFlightUpdate(_node, origin, update),
        PutRequest put => new InFlightPut(_node, origin, "put", put),
        DeleteRequest { Context.IsEmpty: true } delete => new InFlightDelete(_node, origin, delete),
        DeleteRequest delete =>
            new InFlightPut(_node, origin, "delete", new PutRequest(delete.Key, delete.Context, null, delete.Options)),
        IncrementRequest add =>
            new InFlightPut(_node, origin, "increment", new PutRequest(add.Key, default, null, add.Options), add.Delta),
        MergeRequest merge => new InFlightMerge(_node, origin, merge),
        ListRequest list => new InFlightListing(_node, origin, list),
        // Its pages are told one by one before it gets here.
        ReadListing read => new InFlightListing(_node, origin, new ListRequest(read.Bucket)),
        FindRequest find => new InFlightFind(_node, origin, find),
        _ => throw new UnreachableException(),
    };

    // The ring to work by is known now.
    private void StartHeld(Instant now, Effects effects)
    {
        if (View!.Rings is { IsAsking: true }) return;
        foreach (var request in _inFlight.Values.Where(static r => r.Held is not null).OrderBy(static r => r.Origin.Id.Value).ToList())
        {
            var asked = request.Release(now);
            if (Refuse(asked) is { } refusal)
            {
                Answer(request, refusal, now, effects);
            }
            else
            {
                request.Limit(now, AtLeastAMoment(request.Ends - now));
                request.Start(now, effects);
            }

            Advance(request, now, effects);
        }
    }

    // What can be refused before anything is looked up or sent.
    private Outcome? Refuse(ClientRequest request)
    {
        if (View is null) return new NotReady("The node does not know its cluster yet.");
        if (View.Rings is { Absence: { Length: > 0 } absence }) return new NotReady(absence);
        if (View.SelfIndex < 0) return new NotReady($"{_self} is no member of the cluster.");
        if (TimeoutOf(request) is { } asked && (asked < TimeSpan.FromMilliseconds(1) || asked > TimeSpan.FromHours(1)))
            return new BadRequest("The timeout must be 1 millisecond to 1 hour.");
        if ((BucketTypes.Refuse(request, View) ?? FindRequest.Refuse(request, View.Rings) ?? Expiry.Refuse(request, View.Rings) ?? DataTypes.Refuse(request, View, _settings)) is { } refusal) return refusal;
        if (request is MergeRequest merge) return MergeRequest.Refuse(merge, View, _settings);
        if (request is not PutRequest { Value: { } value }) return null;
        if (value.Body.Length > _settings.MaxValueBytes)
            return new TooLarge($"The value has {value.Body.Length} bytes; at most {_settings.MaxValueBytes} are allowed.");
        return value.Check() is { Length: > 0 } error ? new BadRequest(error) : null;
    }

    private static TimeSpan? TimeoutOf(ClientRequest request) => request switch
    {
        GetRequest get => get.Options.Timeout,
        OwnerReadRequest read => read.Options.Timeout,
        PutRequest put => put.Options.Timeout,
        UpdateRequest update => update.Options.Timeout,
        DeleteRequest delete => delete.Options.Timeout ?? delete.ReadOptions.Timeout,
        IncrementRequest increment => increment.Options.Timeout,
        ListRequest list => list.Timeout,
        FindRequest find => find.Timeout,
        _ => null,
    };

    private void OnForward(NodeId from, ForwardPut forward, Instant now, Effects effects)
    {
        var replyTo = new ReplyAddress(from, forward.Id);
        switch (_forwards.Seen(replyTo, out var ended))
        {
            case RecentForwards.State.Ended:
                effects.Send(from, new ForwardReply(forward.Id, ended!));
                return;
            case RecentForwards.State.InFlight:
                effects.Send(from, new ForwardAccepted(forward.Id));
                return;
        }

        effects.Send(from, new ForwardAccepted(forward.Id));
        BeginForwarded(replyTo, forward.Request, forward.Remaining, now, effects);
    }

    // Taken once, by the run that gave the ticket, however often it arrives. What comes with another ticket may have been
    // taken by an earlier run of this node, so nothing is said about it: the sender waits, and then says that it cannot know.
    private void OnForward(NodeId from, ForwardIncrement forward, Instant now, Effects effects)
    {
        if (forward.Ticket == 0)
            effects.Send(from, new IncrementTicket(forward.Id, _tickets.Issue()));
        else if (_tickets.TryUse(forward.Ticket))
            BeginForwarded(new ReplyAddress(from, forward.Id), forward.Request, forward.Remaining, now, effects);
    }

    private void BeginForwarded(ReplyAddress replyTo, ClientRequest request, TimeSpan remaining, Instant now, Effects effects) => Begin(
        request, new RequestOrigin(NextId(), replyTo, now, IsTraced: false), AtLeastAMoment(remaining), hasPassedDoor: false, now, effects);

    private static TimeSpan AtLeastAMoment(TimeSpan remaining) =>
        remaining > TimeSpan.Zero ? remaining : TimeSpan.FromMilliseconds(1);

    // What whoever reads a listing says to it.

    /// <summary>A listing's last page was read, and the next is wanted; nothing when it has ended.</summary>
    public void ReadOn(RequestId listing, Instant now, Effects effects)
    {
        if (Find(listing) is not InFlightListing list) return;
        list.OnRead(now, effects);
        Advance(list, now, effects);
    }

    /// <summary>Nobody reads a listing any more; nothing when it has ended.</summary>
    public void Leave(RequestId listing, Instant now, Effects effects)
    {
        if (Find(listing) is not InFlightListing { IsAnswered: false } list) return;
        // All that was asked for was given.
        Answer(list, new Listing(null, [], Last: true), now, effects);
        Advance(list, now, effects);
    }

    // Which request an answer belongs to, and what is told of it to whoever follows it.

    /// <summary>A line for each request under way.</summary>
    public IEnumerable<string> Describe() =>
        _inFlight.OrderBy(static r => r.Key.Value).Select(static r => $"{r.Key} {r.Value.Describe()}");

    private static RequestId RequestOf(Message message) => message switch
    {
        ReplicaGetReply reply => reply.Id,
        ReplicaDigestReply reply => reply.Id,
        CoordinateWriteReply reply => reply.Id,
        ReplicaPutReply reply => reply.Id,
        ForwardAccepted accepted => accepted.Id,
        IncrementTicket ticket => ticket.Id,
        VersionReply reply => reply.Id,
        ForwardReply reply => reply.Id,
        ListPageReply reply => ListCoordinator.ListingOf(reply.Id),
        IndexPageReply reply => ListCoordinator.ListingOf(reply.Id),
        OutlineGetReply reply => ListCoordinator.ListingOf(reply.Id),
        _ => RequestId.None,
    };

    private static string WordOf(Message message) => message switch
    {
        ReplicaGetReply reply => WordOf(reply.Status),
        ReplicaDigestReply reply => WordOf(reply.Status),
        CoordinateWriteReply reply => WordOf(reply.Refusal, reply.Copy),
        ReplicaPutReply reply => WordOf(reply.Refusal, reply.Durable ? CopyState.Durable : CopyState.Applied),
        ForwardReply reply => OutcomeNames.Of(reply.Outcome),
        VersionReply reply => reply.Refusal == WriteRefusal.None ? "named" : WordOf(reply.Refusal, CopyState.Durable),
        ListPageReply or IndexPageReply => "page",
        OutlineGetReply => "outlines",
        _ => "accepted",
    };

    private static string WordOf(StoreReadStatus status) => status switch
    {
        StoreReadStatus.Found => "found",
        StoreReadStatus.Missing => "missing",
        StoreReadStatus.Corrupt => "damaged",
        _ => "store_failed",
    };

    private static string WordOf(WriteRefusal refusal, CopyState copy) => refusal switch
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
