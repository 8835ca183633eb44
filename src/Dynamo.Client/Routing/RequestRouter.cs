using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>
/// Decides for each request of a client which node gets it, when another one is tried and how it ends; and when to ask
/// for the ring.
/// </summary>
/// <remarks>
/// <code>
///   get, by option --> all owners of the key, when every one is healthy: R that agree are the answer (OwnerAgreement), else
///   request --> first healthy owner of the key, or another one that has less to do; by option, all healthy nodes in turn
///      | then, each time: the next healthy node of the key's preference list
///      | refused before it began (NotReady, Overloaded, Unavailable, nothing written) --> the next healthy one
///      | not a word from the node for NodeTimeout --> it is suspected; the next one, if sending twice is harmless
///      | the deadline --> TimedOut, and for a write that some node was sent: MayTakeEffect
///      | no node of the ring in good health for NodeTimeout --> a node of the linked cluster, by option, until one here speaks
/// </code>
/// Half-way through NodeTimeout a silent node is asked for the ring, which it answers at once: so a node that is slow
/// with one request is told apart from one that is gone, and a slow write is not sent twice.
/// <para>Deterministic and single-threaded: it is told the time and the answers, and returns effects.</para>
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 6.4.
/// </remarks>
internal sealed partial class RequestRouter
{
    /// <summary>The outcome of requests that had not been sent when the client stopped.</summary>
    public static readonly NotReady Stopped = new("The client has stopped.");

    private readonly RouterSettings _settings;
    private readonly Dictionary<ulong, RoutedRequest> _requests = [];
    private readonly PriorityQueue<ulong, Instant> _wakes = new();
    private readonly GetOptions _plainGet;
    private readonly PutOptions _plainPut;
    private NodeDirectory? _nodes;
    private ulong _nextId;
    private int _anyTurn;
    private int _mostValueBytes = RecordCodec.MaxBodyBytes;
    private int _formatLevel;
    private bool _isIntroduced;
    private bool _hasFallenBack;
    private Instant _fallBackAt = Instant.Never;

    /// <summary>A router that knows no ring yet.</summary>
    public RequestRouter(RouterSettings settings)
    {
        _settings = settings;
        _plainGet = new GetOptions { Timeout = TimeAtNode(settings.Timeout) };
        _plainPut = new PutOptions { Timeout = TimeAtNode(settings.Timeout) };
    }

    /// <summary>Why no contact has answered, sentences with a space before each; "" for no reason that is known.</summary>
    public string Trouble { get; set; } = "";

    /// <summary>What to say when only another cluster has answered since this one last did; "" when none has.</summary>
    public string Strangers { get; set; } = "";

    /// <summary>Whether some node can be reached.</summary>
    public bool IsThere => _nodes is { HasGood: true };

    /// <summary>Whether some node of the linked cluster can be reached.</summary>
    public bool IsFallbackThere { get; set; }

    /// <summary>Requests under way.</summary>
    public int InFlight => _requests.Count + _openGets;

    /// <summary>Returns the number of accepted commands that have not reached the router yet.</summary>
    public Func<int> Queued { private get; init; } = static () => 0;

    /// <summary>When to call <see cref="OnTime"/>; calling it earlier does nothing.</summary>
    public Instant Deadline
    {
        get
        {
            var asking = Instant.Min(Instant.Min(_nextAsk, _nextKnock), _fallBackAt);
            return _wakes.TryPeek(out _, out var wake) ? Instant.Min(asking, wake) : asking;
        }
    }

    /// <summary>Takes a request; it ends in exactly one <see cref="RouterEffect.Done"/>.</summary>
    /// <param name="request">A get, put, delete, increment, a step of a listing or a page of a search.</param>
    /// <param name="asker">Given back with the outcome.</param>
    /// <param name="now">The time.</param>
    /// <param name="effects">Receives what to do.</param>
    /// <param name="coordinate">Whether the client itself coordinates it, when it is a get; null for the setting.</param>
    /// <param name="left">What is left of its time, when another router had it before.</param>
    public void Request(
        ClientRequest request, object asker, Instant now, List<RouterEffect> effects, bool? coordinate = null, TimeSpan? left = null)
    {
        var (key, asked) = request switch
        {
            GetRequest get => (get.Key, get.Options.Timeout),
            PutRequest put => (put.Key, put.Options.Timeout),
            DeleteRequest delete => (delete.Key, delete.Options.Timeout),
            IncrementRequest increment => (increment.Key, increment.Options.Timeout),
            ReadListing step => (KeyOf(step.Bucket), PageTimeout),
            FindRequest find => (KeyOf(find.Range.Bucket), find.Timeout),
            _ => throw new ArgumentException($"A client sends no {request.GetType().Name}.", nameof(request)),
        };
        var timeout = left ?? asked ?? _settings.Timeout;
        if ((Refuse(timeout) ?? Refuse(request)) is { } refusal)
        {
            effects.Add(new RouterEffect.Done(asker, refusal));
            return;
        }

        SeeWhoIsThere(now);
        // A listing goes on where it began.
        if (request is ReadListing { Step: not ListingStep.Begin } next ? _settings.HasFallback && !_listings.ContainsKey(next.Listing) : _hasFallenBack)
        {
            effects.Add(new RouterEffect.FallBack(request, asker, timeout));
            return;
        }

        if (IsBound(request))
        {
            GoOn((ReadListing)request, asker, now, effects);
            return;
        }

        var deadline = now + timeout;
        // What a data type's rows come to a node says.
        if (request is GetRequest { Key.IsData: false } read && (coordinate ?? _settings.CoordinateGets) && TryOwners(read, asker, now, deadline, effects))
            return;
        Route(request, key, asker, deadline, now, effects);
    }

    /// <summary>A node has answered.</summary>
    /// <param name="from">The node; <c>default</c> when the answer came by a detour.</param>
    /// <param name="correlation">The number it was sent with.</param>
    /// <param name="outcome">The answer.</param>
    /// <param name="now">The time.</param>
    /// <param name="effects">Receives what to do.</param>
    public void OnOutcome(NodeId from, ulong correlation, Outcome outcome, Instant now, List<RouterEffect> effects)
    {
        OnWord(from, now);
        if (_gets.TryGetValue(correlation >> RoutedRequest.AttemptBits, out var get))
        {
            OnOwner(get, correlation, outcome, now, effects);
            return;
        }

        // One owner's part is the answer of no request.
        if (outcome is OwnerRead || !_requests.TryGetValue(correlation >> RoutedRequest.AttemptBits, out var routed)) return;
        routed.OnAnswer(correlation);
        if (outcome.IsSuccess || !IsRefusal(routed, outcome))
        {
            End(routed, Doubted(routed, correlation, outcome), effects);
            return;
        }

        routed.Refuse(correlation, outcome);
        // A write that another node may still be busy with waits for that one's answer, unless sending it twice is
        // harmless.
        if (routed.IsOpen && !routed.MayResend(_settings.Resend)) return;
        if (TryNext(routed, now, effects)) return;
        if (routed.IsWrite ? !routed.IsOpen : !routed.AwaitsAny(IsAlive)) End(routed, outcome, effects);
    }

    /// <summary>Tells the time.</summary>
    public void OnTime(Instant now, List<RouterEffect> effects)
    {
        while (_wakes.TryPeek(out var id, out var wake) && wake <= now)
        {
            _wakes.Dequeue();
            if (_gets.TryGetValue(id, out var get) && get.NextCheck == wake) CheckAt(get, now, effects);
            if (!_requests.TryGetValue(id, out var routed) || routed.NextCheck != wake) continue;
            if (now >= routed.Deadline) End(routed, TimeUp(routed), effects);
            else CheckAt(routed, now, effects);
        }

        SeeWhoIsThere(now);
        if (now >= _fallBackAt) FallBack(now, effects);
        // Last, because what was found silent just now is a reason to ask.
        if (now >= _nextAsk) AskForRing(now, effects);
        if (now >= _nextKnock) KnockAtTheSilent(now, effects);
    }

    /// <summary>Ends every request, because the client stops.</summary>
    public void Stop(List<RouterEffect> effects)
    {
        foreach (var routed in _requests.Values.ToList())
        {
            var mayTakeEffect = routed is { IsWrite: true, IsOpen: true };
            End(routed, mayTakeEffect ? TimeUp(routed) : Stopped, effects);
        }

        foreach (var get in _gets.Values.Where(static g => !g.IsOver).ToList()) Answer(get, Stopped, effects);
    }

    private void SeeWhoIsThere(Instant now)
    {
        if (!_settings.HasFallback) return;
        _hasFallenBack &= !IsThere && IsFallbackThere;
        if (IsThere) _fallBackAt = Instant.Never;
        else if (!_hasFallenBack && _fallBackAt == Instant.Never) _fallBackAt = now + _settings.NodeTimeout;
    }

    // What may have taken effect here, and must not twice, waits for its end.
    private void FallBack(Instant now, List<RouterEffect> effects)
    {
        (_hasFallenBack, _fallBackAt) = IsFallbackThere ? (true, Instant.Never) : (false, now + (_settings.NodeTimeout / 4));
        if (!_hasFallenBack) return;
        foreach (var routed in _requests.Values.Where(r => !IsBound(r.Request) && (!r.IsOpen || r.MayResend(_settings.Resend))).ToList())
        {
            _requests.Remove(routed.Id);
            routed.Settle();
            if (routed.Asker is RepairOf repair) _repairs.Remove(repair.Key);
            else effects.Add(new RouterEffect.FallBack(routed.Request, routed.Asker, routed.Deadline - now));
        }

        ForgetWakes();
    }

    private void Route(
        ClientRequest request, Key key, object asker, Instant deadline, Instant now, List<RouterEffect> effects, NodeId first = default)
    {
        var routed = new RoutedRequest(++_nextId, request, key, deadline, asker) { First = first };
        _requests.Add(routed.Id, routed);
        if (_nodes is null || !TryNext(routed, now, effects)) CheckAgain(routed, routed.Deadline);
    }

    /// <summary>Returns the rejection for a new request if the client is at its limit, otherwise null.</summary>
    public Overloaded? RejectIfFull() => InFlight + Queued() is var open && open >= _settings.MaxInFlight
        ? new Overloaded(
            $"The client has {open} requests in flight, which is its limit. Retry later or raise MaxInFlight.")
        : null;

    private Outcome? Refuse(TimeSpan timeout)
    {
        if (RejectIfFull() is { } overloaded) return overloaded;
        return timeout < TimeSpan.FromMilliseconds(1) || timeout > TimeSpan.FromHours(1)
            ? new BadRequest("The timeout must be 1 millisecond to 1 hour.")
            : null;
    }

    // What no node takes is refused here: it would go there in vain, and a batch that cannot be read is dropped with all that is in it.
    private Outcome? Refuse(ClientRequest request)
    {
        var (context, value) = request switch
        {
            PutRequest put => (put.Context, put.Value),
            DeleteRequest delete => (delete.Context, null),
            _ => default,
        };
        var most = request is PutRequest { Key.IsData: true } ? DataContext.MaxTokenBytes : ContextCodec.MaxTokenBytes;
        if (context.Length > most) return new BadContext($"The context has more than {most} bytes.");
        if (RefuseNew(request) is { } unknown) return unknown;
        if (value is null) return null;
        if (value.Body.Length > _mostValueBytes) return new TooLarge($"The value has {value.Body.Length} bytes; at most {_mostValueBytes} are allowed.");
        return value.Check() is { Length: > 0 } error ? new BadRequest(error) : null;
    }

    // A node that does not know of it drops the batch that it comes in. Over Akka.Remote alone nodes do not say what they know.
    private NotReady? RefuseNew(ClientRequest request)
    {
        var (what, level) = request switch
        {
            GetRequest { Key.IsData: true } or PutRequest { Key.IsData: true } => ("There can be data types", DataTypes.Level),
            FindRequest => ("Keys can be found by index fields", FindRequest.Level),
            _ when TypedBucket.IsTyped(BucketTypes.BucketOf(request)) => ("There can be bucket types", BucketTypes.Level),
            PutRequest { Options.Ttl: not null } => ("Values can expire", Expiry.Level),
            ReadListing => ("A client can list keys", ReadListing.Level),
            _ => ("", 0),
        };
        if (_nodes is null || !_settings.NeedsConnections || _formatLevel >= level) return null;
        return new NotReady($"{what} when every node of the cluster runs a version that knows of it."
            + (_isIntroduced ? "" : " No node has said so: a node of an earlier version cannot, nor can one that is reached over Akka.Remote alone."));
    }

    // Whether the node has done nothing, so that another one may be asked without harm.
    private static bool IsRefusal(RoutedRequest routed, Outcome outcome) => outcome switch
    {
        NotReady or Overloaded => true,
        Unavailable unavailable => !unavailable.MayTakeEffect,
        TimedOut => !routed.IsWrite,
        _ => false,
    };

    // One node says for certain that nothing was written there; of another one that was sent the write nobody knows.
    private static Outcome Doubted(RoutedRequest routed, ulong correlation, Outcome outcome)
    {
        if (!routed.IsWrite || outcome is not TimedOut { MayTakeEffect: false } timedOut) return outcome;
        routed.Refuse(correlation, outcome);
        return timedOut with { MayTakeEffect = routed.IsOpen };
    }

    // How long a node may be silent.
    private TimeSpan TimeoutOf(NodeDirectory.Health? node) => _settings.NodeTimeout + ((node?.Way.Length ?? TimeSpan.Zero) * Way.TimeoutFactor);

    private bool IsAlive(NodeId node) => _nodes?.Find(node) is { Suspected: false };

    private void CheckAt(RoutedRequest routed, Instant now, List<RouterEffect> effects)
    {
        if (_nodes is null || routed.AttemptCount == 0)
        {
            if (_nodes is null || !TryNext(routed, now, effects)) CheckAgain(routed, routed.Deadline);
            return;
        }

        var attempt = routed.Last;
        var node = _nodes.Find(attempt.Node);
        var heard = node?.Heard ?? default;
        var quiet = now - (heard > attempt.Sent ? heard : attempt.Sent);
        if (quiet >= TimeoutOf(node)) Suspect(attempt.Node, now);
        else if (quiet >= _settings.NodeTimeout / 2) Ping(attempt.Node, now, effects);

        // A get loses nothing by being asked twice. A write waits for as long as its node lives, and so does a search, which is much work;
        // but not for what a broken connection has taken with it.
        var patience = routed.Request is GetRequest || attempt.IsLost ? now - attempt.Sent : quiet;
        if (quiet >= _settings.Timeout && IsBound(routed.Request))
        {
            End(routed, TimeUp(routed), effects);
            return;
        }

        var isEnough = patience >= TimeoutOf(node) && routed.MayResend(_settings.Resend);
        if (isEnough && TryNext(routed, now, effects)) return;
        CheckAgain(routed, now + (_settings.NodeTimeout / 4));
    }

    // The first node of the preference list that was not asked yet: the healthy ones first, and when none of them had
    // an opinion, the suspects as well.
    private bool TryNext(RoutedRequest routed, Instant now, List<RouterEffect> effects)
    {
        if (!routed.HasAttemptsLeft(_settings.MaxAttempts) || IsBound(routed.Request)) return false;
        Span<int> list = stackalloc int[Math.Min(_nodes!.Count, 32)];
        list = list[.._nodes.PreferenceList(routed.Key, list)];
        var first = routed.First.IsNone && routed.AttemptCount == 0 ? FirstOf(routed, list, now) : routed.First;
        var chosen = _nodes.Find(first) is { IsGood: true } && !routed.HasAsked(first) ? first : default;
        foreach (var index in chosen.IsNone ? list : [])
        {
            var node = _nodes.NodeAt(index);
            if (routed.HasAsked(node) || _nodes.HealthOf(index).IsAway) continue;
            var good = _nodes.HealthOf(index).IsGood;
            if (good || (chosen.IsNone && routed.Refusal is null)) chosen = node;
            if (good) break;
        }

        // The only nodes that can be reached may be none that the key prefers.
        if (chosen.IsNone && _nodes.NextHealthy(ref _anyTurn) is var other and >= 0 && !routed.HasAsked(_nodes.NodeAt(other))) chosen = _nodes.NodeAt(other);
        if (chosen.IsNone) return false;
        var correlation = routed.Begin(chosen, _nodes.Find(chosen)!, now);
        effects.Add(new RouterEffect.Send(chosen, correlation, Timed(routed, now)));
        CheckAgain(routed, now + (_settings.NodeTimeout / 2));
        return true;
    }

    // A search asks all nodes, whichever begins it.
    private NodeId FirstOf(RoutedRequest routed, ReadOnlySpan<int> list, Instant now)
    {
        var node = _settings.Routing == RequestRouting.AnyNode || routed.Request is FindRequest
            ? _nodes!.NextHealthy(ref _anyTurn)
            : _nodes!.ChooseOwner(list[..Math.Min(list.Length, NValOf(routed.Key.Bucket))], now);
        return node >= 0 ? _nodes.NodeAt(node) : default;
    }

    private void CheckAgain(RoutedRequest routed, Instant at)
    {
        routed.NextCheck = Instant.Min(at, routed.Deadline);
        _wakes.Enqueue(routed.Id, routed.NextCheck);
    }

    // Nobody need be woken for a request that has ended: almost every one ends long before a node counts as silent.
    private void ForgetWakes()
    {
        while (_wakes.TryPeek(out var first, out _) && !_requests.ContainsKey(first) && !_gets.ContainsKey(first)) _wakes.Dequeue();
    }

    private void End(RoutedRequest routed, Outcome outcome, List<RouterEffect> effects)
    {
        _requests.Remove(routed.Id);
        routed.Settle();
        ForgetWakes();
        if (routed.Request is ReadListing step) Remember(step, routed.Answerer, outcome);
        if (routed.Asker is RepairOf repair) _repairs.Remove(repair.Key);
        else effects.Add(new RouterEffect.Done(routed.Asker, outcome));
    }

    private Outcome TimeUp(RoutedRequest routed)
    {
        if (_nodes is null)
            return new NotReady($"No node of the cluster has told the ring in time, so the request was not sent.{Trouble}");
        if (Strangers.Length > 0 && !routed.IsOpen) return new NotReady(Strangers);
        var n = _nodes.Founding.TargetNVal;
        return routed.Request switch
        {
            GetRequest get => new TimedOut(QuorumKind.R, get.Options.R.Resolve(n), 0),
            PutRequest put => new TimedOut(QuorumKind.W, put.Options.W.Resolve(n), 0, routed.IsOpen),
            DeleteRequest delete => new TimedOut(QuorumKind.W, delete.Options.W.Resolve(n), 0, routed.IsOpen),
            IncrementRequest add => new TimedOut(QuorumKind.W, add.Options.W.Resolve(n), 0, routed.IsOpen),
            ReadListing => routed.Refusal
                ?? new NotReady("The node that had the rest of the list does not answer any more; the list can be asked for again, from its beginning."),
            FindRequest => routed.Refusal ?? new TimedOut(QuorumKind.R, 1, 0),
            _ => new TimedOut(QuorumKind.W, 1, 0, routed.IsOpen),
        };
    }

    // Listings, whose first page any node gives, and all others the node that had that one.

    // A little more than nodes take for a page, so that it is they who say why there is none.
    private static readonly TimeSpan PageTimeout = TimeSpan.FromSeconds(65);

    private readonly Dictionary<ulong, NodeId> _listings = [];

    /// <summary>What a listing's steps and searches are sent by, and named by when they fail.</summary>
    public static Key KeyOf(string? bucket) => DataTypeStore.AnyKeyOf(bucket);

    private static bool IsBound(ClientRequest request) => request is ReadListing { Step: not ListingStep.Begin };

    // To the node that has the rest.
    private void GoOn(ReadListing step, object asker, Instant now, List<RouterEffect> effects)
    {
        var routed = new RoutedRequest(++_nextId, step, KeyOf(step.Bucket), now + PageTimeout, asker);
        if (!_listings.TryGetValue(step.Listing, out var node) || _nodes?.Find(node) is not { IsAway: false } health)
        {
            End(routed, TimeUp(routed), effects);
            return;
        }

        _requests.Add(routed.Id, routed);
        effects.Add(new RouterEffect.Send(node, routed.Begin(node, health, now), step));
        CheckAgain(routed, now + (_settings.NodeTimeout / 2));
    }

    private void Remember(ReadListing step, NodeId node, Outcome outcome)
    {
        if (outcome is Listing { Last: false }) _listings[step.Listing] = node;
        else _listings.Remove(step.Listing);
    }
}
