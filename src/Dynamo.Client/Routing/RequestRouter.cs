using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The client's state machine, which routes, retries and times out requests and refreshes the ring.</summary>
/// <remarks>
/// <code>
///   client-coordinated get --> all owners, if all are healthy; done when R agree (OwnerAgreement), otherwise:
///   request --> the key's first healthy owner or a less loaded one; optionally any healthy node round-robin
///      | rejected without effect (NotReady, Overloaded, Unavailable) --> the next healthy node in preference order
///      | no message from the node for NodeTimeout --> suspect it; the next node, if resending is safe
///      | a write or a consistent request, and a ping unanswered --> avoid the node; the next node, likewise
///      | deadline --> TimedOut, with MayTakeEffect for a write that a node may have received
///      | no healthy node for NodeTimeout --> the linked cluster, if configured, until a local node responds
/// </code>
/// After half of NodeTimeout, an unresponsive node is pinged with a ring request. That distinguishes a slow request
/// from a dead node. Resending is safe for reads, and for writes with a <see cref="ReservedVersion"/>.
/// <para>Deterministic and single-threaded: it receives the time and responses, and returns effects.</para>
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 6.4.
/// </remarks>
internal sealed partial class RequestRouter
{
    /// <summary>The outcome of requests that had not been sent when the client stopped.</summary>
    public static readonly NotReady Stopped = new("The client has stopped.");

    // Longer than a node takes from its last stop notice to closing its connections, which loses a write's outcome.
    private static readonly TimeSpan NotReadyPenalty = TimeSpan.FromSeconds(5);

    private readonly RouterSettings _settings;
    private readonly Dictionary<ulong, RoutedRequest> _requests = [];
    private readonly PriorityQueue<ulong, Instant> _timers = new();
    private readonly GetOptions _defaultGetOptions;
    private readonly PutOptions _defaultPutOptions;
    private NodeDirectory? _nodes;
    private ulong _nextId;
    private int _roundRobinCursor;
    private int _maxValueBytes = RecordCodec.MaxBodyBytes;
    private int _protocolLevel;
    private Instant _fallBackAt = Instant.Never;

    public RequestRouter(RouterSettings settings)
    {
        _settings = settings;
        _defaultGetOptions = new GetOptions { Timeout = NodeSideTimeout(settings.Timeout) };
        _defaultPutOptions = new PutOptions { Timeout = NodeSideTimeout(settings.Timeout) };
    }

    /// <summary>The contacts' connection errors, each with a leading space; empty if there are none.</summary>
    public string ContactErrors { get; set; } = "";

    /// <summary>The error to report if only a different cluster has responded lately; otherwise null.</summary>
    public string? WrongClusterError { get; set; }

    /// <summary>Whether any node is healthy.</summary>
    public bool IsAvailable => _nodes is { HasHealthy: true };

    /// <summary>Whether any node of the linked cluster is healthy.</summary>
    public bool IsFallbackAvailable { get; set; }

    /// <summary>Whether new requests go to the linked cluster.</summary>
    public bool HasFallenBack { get; private set; }

    public int InFlight => _requests.Count + _openGets;

    /// <summary>Returns the number of accepted commands that have not reached the router yet.</summary>
    public Func<int> Queued { private get; init; } = static () => 0;

    /// <summary>The time at which <see cref="OnTime"/> is next due. Calling it earlier is harmless.</summary>
    public Instant Deadline
    {
        get
        {
            var nextMaintenance = Instant.Min(Instant.Min(_nextRefresh, _nextProbe), _fallBackAt);
            return _timers.TryPeek(out _, out var due) ? Instant.Min(nextMaintenance, due) : nextMaintenance;
        }
    }

    /// <summary>Accepts a request, which ends in exactly one <see cref="RouterEffect.Done"/> or FallBack.</summary>
    /// <param name="request">A get, put, delete, increment, listing step, index query page, watch poll or admin request.</param>
    /// <param name="caller">An opaque value that is returned with the outcome.</param>
    /// <param name="now">The current time.</param>
    /// <param name="effects">Receives the effects.</param>
    /// <param name="coordinate">Whether the client coordinates a get itself; null to use the setting.</param>
    /// <param name="left">The remaining time, if another router has handed the request over.</param>
    public void Request(
        ClientRequest request, object caller, Instant now, List<RouterEffect> effects, bool? coordinate = null, TimeSpan? left = null)
    {
        var (key, requestedTimeout) = request switch
        {
            GetRequest get => (get.Key, get.Options.Timeout),
            PutRequest put => (put.Key, put.Options.Timeout),
            DeleteRequest delete => (delete.Key, delete.Options.Timeout),
            ConsistentWriteRequest write => (write.Key, write.Options.Timeout),
            IncrementRequest increment => (increment.Key, increment.Options.Timeout),
            RangeReadRequest range => (range.Partition, range.Timeout),
            ReadTogetherRequest together => (together.Keys[0], together.Timeout),
            CommitRequest commit => (RoutingKeyOf(commit), commit.Timeout),
            LogRequest log => (KeyOf(log.Bucket), log.Timeout),
            ReadListing step => (KeyOf(step.Bucket), PageTimeout),
            FindRequest find => (KeyOf(find.Range.Bucket), find.Timeout),
            WatchRequest watch => (KeyOf(watch.Bucket), watch.Wait + WatchRequest.StartTimeout + _settings.Timeout),
            BucketAdminRequest admin => (KeyOf(admin.Bucket), DynamoAdmin.MinTimeout),
            _ => throw new ArgumentException($"A client cannot send a {request.GetType().Name}.", nameof(request)),
        };
        var timeout = left ?? requestedTimeout ?? _settings.Timeout;
        if ((Validate(timeout) ?? Validate(key) ?? Validate(request)) is { } rejection)
        {
            effects.Add(new RouterEffect.Done(caller, rejection));
            return;
        }

        UpdateFallbackState(now);
        // A listing continues in the cluster in which it began.
        var usesFallback = request is ReadListing { Step: not ListingStep.Begin } next
            ? _settings.HasFallback && !_listings.ContainsKey(next.Listing)
            : HasFallenBack && MayUseFallback(request);
        if (usesFallback)
        {
            effects.Add(new RouterEffect.FallBack(request, caller, timeout));
            return;
        }

        if (IsPinnedToNode(request))
        {
            ContinueListing((ReadListing)request, caller, now, effects);
            return;
        }

        var deadline = now + timeout;
        if (_protocolLevel < ReservedVersion.Level) request = WithoutReservedVersion(request);
        if (_protocolLevel < Expiry.ExactLevel) request = WithoutExpiryTime(request);
        // Only a node can compute a CRDT's value from its stored rows, or reserve a version.
        if (request is GetRequest { Key.IsData: false } read && (coordinate ?? _settings.CoordinateGets)
            && (read.Options.Reserves == Reservation.None || _protocolLevel < ReservedVersion.Level)
            && IsConsistent(key) == false && TryCoordinateGet(read, caller, now, deadline, effects))
            return;
        Route(request, key, caller, deadline, now, effects);
    }

    /// <summary>Handles a response. Its sender is <c>default</c> if the node is unknown.</summary>
    public void OnOutcome(NodeId from, ulong correlation, Outcome outcome, Instant now, List<RouterEffect> effects)
    {
        OnMessageFrom(from, now);
        if (correlation == ClientCodec.StopNotice) Avoid(from, now);
        if (_coordinatedGets.TryGetValue(correlation >> RoutedRequest.AttemptBits, out var get))
        {
            OnOwnerResponse(get, correlation, outcome, now, effects);
            return;
        }

        // A late response to a client-coordinated get must never complete a routed request.
        if (outcome is OwnerRead || !_requests.TryGetValue(correlation >> RoutedRequest.AttemptBits, out var routed)) return;
        routed.OnResponse(correlation);
        if (outcome is Unavailable { MayTakeEffect: true } && routed.MayResend(_settings.Resend))
        {
            // The node may be isolated, or its disk may have failed.
            routed.MarkFailed(correlation, outcome);
        }
        else if (IsRetryable(routed, correlation, outcome))
        {
            routed.MarkRejected(correlation, outcome);
        }
        else
        {
            End(routed, LearnBucketType(routed.Key, IncludeOtherAttempts(routed, correlation, outcome)), effects);
            return;
        }

        if (outcome is NotReady) Avoid(from, now);
        // If another node may still be executing the write, wait for its response unless resending is safe.
        if (routed.MayHaveExecuted && !routed.MayResend(_settings.Resend)) return;
        if (TryNext(routed, now, effects)) return;
        if (routed.IsWrite ? !routed.MayHaveExecuted : !routed.AwaitsAny(IsAlive)) End(routed, outcome, effects);
        else if (routed.Failure is { } failure && !routed.IsAwaited) End(routed, failure, effects);
    }

    /// <summary>Runs the timeouts, ring refreshes and probes that are due.</summary>
    public void OnTime(Instant now, List<RouterEffect> effects)
    {
        while (_timers.TryPeek(out var id, out var due) && due <= now)
        {
            _timers.Dequeue();
            if (_coordinatedGets.TryGetValue(id, out var get) && get.NextCheck == due) CheckProgress(get, now, effects);
            if (!_requests.TryGetValue(id, out var routed) || routed.NextCheck != due) continue;
            if (now >= DeadlineOf(routed)) End(routed, TimeoutOutcome(routed), effects);
            else CheckProgress(routed, now, effects);
        }

        UpdateFallbackState(now);
        if (now >= _fallBackAt) FallBack(now, effects);
        // Last, because a node that has just become suspected triggers a refresh.
        if (now >= _nextRefresh) RefreshRing(now, effects);
        if (now >= _nextProbe) ProbeNodes(now, effects);
    }

    /// <summary>Completes every request because the client is stopping.</summary>
    public void Stop(List<RouterEffect> effects)
    {
        foreach (var routed in _requests.Values.ToList())
        {
            var mayTakeEffect = routed is { IsWrite: true, MayHaveExecuted: true };
            End(routed, mayTakeEffect ? TimeoutOutcome(routed) : Stopped, effects);
        }

        foreach (var get in _coordinatedGets.Values.Where(static g => !g.IsFinished).ToList()) CompleteGet(get, Stopped, effects);
    }

    // The version may have been reserved in a linked cluster that has a higher protocol level.
    private static ClientRequest WithoutReservedVersion(ClientRequest request) => request switch
    {
        PutRequest { Options.Reserved: not null } put => put with { Options = put.Options with { Reserved = null } },
        DeleteRequest { Options.Reserved: not null } delete =>
            delete with { Options = delete.Options with { Reserved = null } },
        _ => request,
    };

    // The TTL that accompanies an expiry time takes its place.
    private static ClientRequest WithoutExpiryTime(ClientRequest request) => request switch
    {
        PutRequest { Options.ExpiresAt: not 0 } put => put with { Options = put.Options with { ExpiresAt = 0 } },
        ConsistentWriteRequest { Options.ExpiresAt: not 0 } write =>
            write with { Options = write.Options with { ExpiresAt = 0 } },
        CommitRequest commit when commit.Actions.Any(static action => action.ExpiresAt != 0) =>
            commit with { Actions = [.. commit.Actions.Select(static action => action with { ExpiresAt = 0 })] },
        _ => request,
    };

    private void UpdateFallbackState(Instant now)
    {
        if (!_settings.HasFallback) return;
        HasFallenBack &= !IsAvailable && IsFallbackAvailable;
        if (IsAvailable) _fallBackAt = Instant.Never;
        else if (!HasFallenBack && _fallBackAt == Instant.Never) _fallBackAt = now + _settings.NodeTimeout;
    }

    // Hands requests to the linked cluster, except writes that may have taken effect here and must not be repeated.
    private void FallBack(Instant now, List<RouterEffect> effects)
    {
        (HasFallenBack, _fallBackAt) =
            IsFallbackAvailable ? (true, Instant.Never) : (false, now + (_settings.NodeTimeout / 4));
        if (!HasFallenBack) return;
        var movable = _requests.Values.Where(r => !IsPinnedToNode(r.Request) && MayUseFallback(r.Request)
            && now < r.Deadline && (!r.MayHaveExecuted || (r.Reserved is null && r.MayResend(_settings.Resend))));
        foreach (var routed in movable.ToList())
        {
            _requests.Remove(routed.Id);
            routed.ReleaseInFlight();
            if (routed.Caller is ReadRepair repair) _repairs.Remove(repair.Key);
            else effects.Add(new RouterEffect.FallBack(routed.Request, routed.Caller, routed.Deadline - now));
        }

        DropFinishedTimers();
    }

    private void Route(
        ClientRequest request, Key key, object caller, Instant deadline, Instant now, List<RouterEffect> effects, NodeId first = default)
    {
        var routed = new RoutedRequest(++_nextId, request, key, deadline, caller) { First = first };
        _requests.Add(routed.Id, routed);
        if (_nodes is null || !TryNext(routed, now, effects)) ScheduleCheck(routed, routed.Deadline);
    }

    /// <summary>Returns the rejection for a new request if the client is at its limit, otherwise null.</summary>
    public Overloaded? RejectIfFull() => InFlight + Queued() is var open && open >= _settings.MaxInFlight
        ? new Overloaded(
            $"The client has {open} requests in flight, which is its limit. Retry later or raise MaxInFlight.")
        : null;

    private Outcome? Validate(TimeSpan timeout)
    {
        if (RejectIfFull() is { } overloaded) return overloaded;
        return timeout < TimeSpan.FromMilliseconds(1) || timeout > TimeSpan.FromHours(1)
            ? new BadRequest("The timeout must be 1 millisecond to 1 hour.")
            : null;
    }

    // Multi-key calls pass invalid keys on, so that each gets its own outcome; see Key.WithInvalidName.
    private static BadRequest? Validate(Key key) => key.Name.Length switch
    {
        0 => new BadRequest($"The key is empty or not valid Unicode text; a key has 1 to {Key.MaxNameBytes} bytes."),
        > Key.MaxNameBytes and var length =>
            new BadRequest($"The key has {length} bytes; at most {Key.MaxNameBytes} are allowed."),
        _ => null,
    };

    // Rejects what no node would accept. A node that cannot decode one request drops its whole batch.
    private Outcome? Validate(ClientRequest request)
    {
        var (context, value) = request switch
        {
            PutRequest put => (put.Context, put.Value),
            ConsistentWriteRequest write => (write.Context, write.Value),
            DeleteRequest delete => (delete.Context, null),
            _ => default,
        };
        var maxContextBytes =
            request is PutRequest { Key.IsData: true } ? DataContext.MaxTokenBytes : ContextCodec.MaxTokenBytes;
        if (context.Length > maxContextBytes)
            return new BadContext($"The context has more than {maxContextBytes} bytes.");
        if (request is ConsistentWriteRequest { Condition: var condition } && !Enum.IsDefined(condition))
            return new BadRequest($"No write condition has the number {(int)condition}.");
        if (FindRequest.Reject(request) is { } invalid) return invalid;
        if (ValidateMultiKey(request) is { } rejection) return rejection;
        if (value is null) return null;
        if (value.Body.Length > _maxValueBytes) return new TooLarge($"The value has {value.Body.Length} bytes; at most {_maxValueBytes} are allowed.");
        return value.Validate() is { } error ? new BadRequest(error.Message) : null;
    }

    // Returns whether the attempt had no effect, so that another node can safely be tried.
    private static bool IsRetryable(RoutedRequest routed, ulong correlation, Outcome outcome) => outcome switch
    {
        NotReady or Overloaded => true,
        Unavailable unavailable => !unavailable.MayTakeEffect,
        TimedOut => !routed.IsWrite,
        // The caller would conclude that nothing was written.
        BadRequest or BadContext or TooLarge when routed.Reserved is not null =>
            routed.MayHaveExecutedBesides(correlation),
        // A node that was unreachable when watch was turned on rejects the watch until gossip has reached it.
        BadRequest => routed.Request is WatchRequest,
        _ => false,
    };

    // One node's report that it wrote nothing does not cover other nodes that were sent the same write.
    private static Outcome IncludeOtherAttempts(RoutedRequest routed, ulong correlation, Outcome outcome)
    {
        if (!routed.IsWrite || outcome is not TimedOut { MayTakeEffect: false } timedOut) return outcome;
        routed.MarkRejected(correlation, outcome);
        return timedOut with { MayTakeEffect = routed.MayHaveExecuted };
    }

    // The time that a node may be unresponsive, extended for distant nodes.
    private TimeSpan TimeoutOf(NodeDirectory.Health? node) => _settings.NodeTimeout + ((node?.Distance.RoundTrip ?? TimeSpan.Zero) * RoundTripEstimator.TimeoutFactor);

    private bool IsAlive(NodeId node) => _nodes?.Find(node) is { Suspected: false, IsStalled: false };

    private void CheckProgress(RoutedRequest routed, Instant now, List<RouterEffect> effects)
    {
        if (_nodes is null || routed.AttemptCount == 0)
        {
            if (_nodes is null || !TryNext(routed, now, effects)) ScheduleCheck(routed, routed.Deadline);
            return;
        }

        var attempt = routed.Last;
        var node = _nodes.Find(attempt.Node);
        var heard = node?.LastHeard ?? default;
        var unresponsiveFor = now - (heard > attempt.Sent ? heard : attempt.Sent);
        if (unresponsiveFor >= TimeoutOf(node)) Suspect(attempt.Node, now);
        else if (unresponsiveFor >= _settings.NodeTimeout / 2) Ping(attempt.Node, now, effects);

        // A get is cheap to repeat, so it is timed from when it was sent, as is a request on a closed connection.
        // Writes, index queries and watches keep waiting for as long as their node sends any messages.
        var waited = routed.Request is GetRequest || attempt.IsLost ? now - attempt.Sent : unresponsiveFor;
        if (unresponsiveFor >= _settings.Timeout && IsPinnedToNode(routed.Request))
        {
            End(routed, TimeoutOutcome(routed), effects);
            return;
        }

        var (isOverdue, interval) = (waited >= TimeoutOf(node), _settings.NodeTimeout / 4);
        if (node is not null && PingDelayOf(routed, node) is { } delay)
        {
            DetectStall(attempt, node, delay, now, effects);
            isOverdue |= node.IsStalled;
            // Older requests are checked less often, because an overloaded cluster has many of them.
            if (now - attempt.Sent < interval) interval = Shorter(delay, interval);
        }

        if (isOverdue && routed.MayResend(_settings.Resend) && TryNext(routed, now, effects)) return;
        ScheduleCheck(routed, now + interval);
    }

    // Sends the request to a node that has not been tried. Returns false if there is none.
    private bool TryNext(RoutedRequest routed, Instant now, List<RouterEffect> effects)
    {
        if (!routed.HasAttemptsLeft(_settings.MaxAttempts) || IsPinnedToNode(routed.Request)) return false;
        if (now > routed.Deadline) return false;
        Span<int> list = stackalloc int[Math.Min(_nodes!.Count, 32)];
        list = list[.._nodes.PreferenceList(routed.Key, list)];
        var first = routed.First.IsNone && routed.AttemptCount == 0 ? ChooseFirstNode(routed, list, now) : routed.First;
        var chosen = _nodes.Find(first) is { IsHealthy: true } && !routed.HasTried(first)
            ? first
            : NextUntried(routed, list, now);

        // The only reachable nodes may be outside the preference list.
        if (chosen.IsNone && _nodes.NextHealthy(ref _roundRobinCursor, now) is var other and >= 0 && !routed.HasTried(_nodes.NodeAt(other))) chosen = _nodes.NodeAt(other);
        if (chosen.IsNone) return false;
        var health = _nodes.Find(chosen)!;
        var correlation = routed.Begin(chosen, health, now);
        effects.Add(new RouterEffect.Send(chosen, correlation, WithTimeout(routed, now)));
        ScheduleCheck(routed, now + (PingDelayOf(routed, health) ?? (_settings.NodeTimeout / 2)));
        return true;
    }

    // Returns the first healthy node of the preference list. A stalled one, or for a write one that may be stopping,
    // is used only if there is no other, and a suspected one only if, in addition, no node has rejected the request.
    private NodeId NextUntried(RoutedRequest routed, ReadOnlySpan<int> list, Instant now)
    {
        NodeId avoided = default, suspected = default;
        foreach (var index in list)
        {
            var (node, health) = (_nodes!.NodeAt(index), _nodes.HealthOf(index));
            if (routed.HasTried(node) || health.IsDisconnected) continue;
            if (health.IsHealthy && !health.IsStalled && (!routed.IsWrite || now >= health.AvoidUntil)) return node;
            if (health.IsHealthy && avoided.IsNone) avoided = node;
            if (!health.IsHealthy && suspected.IsNone && routed.Rejection is null) suspected = node;
        }

        return avoided.IsNone ? suspected : avoided;
    }

    // An index query involves all nodes, so any of them can coordinate it.
    private NodeId ChooseFirstNode(RoutedRequest routed, ReadOnlySpan<int> list, Instant now)
    {
        // A bucket's polls all start at the head of one preference list, so that only one node follows its logs.
        // So do changes of its properties, so that one node orders those of all clients.
        // So do the commits of a session, so that one node keeps its record cached.
        if (routed.Request is WatchRequest or BucketAdminRequest or CommitRequest { Token.Sequence: > 0 })
            return default;
        // Only an owner can reserve a version.
        var isReserving = routed.Request is GetRequest { Options.Reserves: not Reservation.None };
        var node = (_settings.Routing == RequestRouting.AnyNode && !isReserving) || routed.Request is FindRequest
            ? _nodes!.NextHealthy(ref _roundRobinCursor, now)
            : _nodes!.ChooseOwner(list[..Math.Min(list.Length, ReplicationFactorOf(routed.Key.Bucket))], now);
        return node >= 0 ? _nodes.NodeAt(node) : default;
    }

    private void ScheduleCheck(RoutedRequest routed, Instant at)
    {
        routed.NextCheck = Instant.Min(at, DeadlineOf(routed));
        _timers.Enqueue(routed.Id, routed.NextCheck);
    }

    // Avoids needless wake-ups, since nearly every request completes long before its first check.
    private void DropFinishedTimers()
    {
        while (_timers.TryPeek(out var first, out _) && !_requests.ContainsKey(first) && !_coordinatedGets.ContainsKey(first)) _timers.Dequeue();
    }

    private void End(RoutedRequest routed, Outcome outcome, List<RouterEffect> effects)
    {
        _requests.Remove(routed.Id);
        routed.ReleaseInFlight();
        DropFinishedTimers();
        if (routed.Request is ReadListing step) UpdateListingNode(step, routed.LastResponder, outcome);
        if (routed.Caller is ReadRepair repair) _repairs.Remove(repair.Key);
        else effects.Add(new RouterEffect.Done(routed.Caller, outcome));
    }

    private Outcome TimeoutOutcome(RoutedRequest routed)
    {
        if (_nodes is null)
            return new NotReady($"No node sent the ring before the timeout, so the request was not sent.{ContactErrors}");
        if (WrongClusterError is not null && !routed.MayHaveExecuted) return new NotReady(WrongClusterError);
        var n = _nodes.BootstrapConfig.TargetNVal;
        return routed.Request switch
        {
            GetRequest get => new TimedOut(QuorumKind.R, get.Options.R.Resolve(n), 0),
            PutRequest put => new TimedOut(QuorumKind.W, put.Options.W.Resolve(n), 0, routed.MayHaveExecuted),
            DeleteRequest delete => new TimedOut(QuorumKind.W, delete.Options.W.Resolve(n), 0, routed.MayHaveExecuted),
            IncrementRequest add => new TimedOut(QuorumKind.W, add.Options.W.Resolve(n), 0, routed.MayHaveExecuted),
            ConsistentWriteRequest or CommitRequest =>
                new TimedOut(QuorumKind.PW, (n / 2) + 1, 0, routed.MayHaveExecuted),
            RangeReadRequest or ReadTogetherRequest or LogRequest =>
                routed.Rejection ?? new TimedOut(QuorumKind.PR, (n / 2) + 1, 0),
            ReadListing => routed.Rejection
                ?? new NotReady("The node that was serving the listing stopped responding. Start the listing again."),
            FindRequest or WatchRequest => routed.Rejection ?? new TimedOut(QuorumKind.R, 1, 0),
            BucketAdminRequest when routed.Rejection is { } rejection => rejection,
            _ => new TimedOut(QuorumKind.W, 1, 0, routed.MayHaveExecuted),
        };
    }

    // Listings. Any node can serve the first page, and the same node must serve the rest.

    // Slightly longer than the nodes' page timeout, so that the node times out first and reports the reason.
    private static readonly TimeSpan PageTimeout = TimeSpan.FromSeconds(65);

    private readonly Dictionary<ulong, NodeId> _listings = [];

    /// <summary>Returns the placeholder key for routing a listing or index query and reporting its errors.</summary>
    public static Key KeyOf(string? bucket) => DataTypeStore.PlaceholderKeyOf(bucket);

    private static bool IsPinnedToNode(ClientRequest request) => request is ReadListing { Step: not ListingStep.Begin };

    // Sends the step to the node that holds the listing's state.
    private void ContinueListing(ReadListing step, object caller, Instant now, List<RouterEffect> effects)
    {
        var routed = new RoutedRequest(++_nextId, step, KeyOf(step.Bucket), now + PageTimeout, caller);
        if (!_listings.TryGetValue(step.Listing, out var node) || _nodes?.Find(node) is not { IsDisconnected: false } health)
        {
            End(routed, TimeoutOutcome(routed), effects);
            return;
        }

        _requests.Add(routed.Id, routed);
        effects.Add(new RouterEffect.Send(node, routed.Begin(node, health, now), step));
        ScheduleCheck(routed, now + (_settings.NodeTimeout / 2));
    }

    private void UpdateListingNode(ReadListing step, NodeId node, Outcome outcome)
    {
        if (outcome is Listing { Last: false }) _listings[step.Listing] = node;
        else _listings.Remove(step.Listing);
    }
}
