namespace Dynamo.Core.Membership;

/// <summary>The state machine that carries out one <see cref="FinalizeRequest"/>.</summary>
/// <remarks>
/// <code>
///   Checking --all members support the level--> Storing --durable here--> Spreading --durable everywhere--> done
/// </code>
/// The request is not stored, so one that fails while checking has no effect when a missing member returns.
/// </remarks>
internal sealed class UpgradeFinalization(
    RequestId request, int level, MembershipMachine membership, NodeSettings settings, Instant startedAt)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan QueryInterval = TimeSpan.FromMilliseconds(250);

    // An older announcement may come from a process that has since been replaced by the previous release.
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(2);

    // Announcements carry no request id, and the first ones may have been sent before the request.
    private static readonly TimeSpan TransitTime = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<NodeId, (FormatLevel Levels, Instant At)> _announcements = [];
    private Phase _phase;

    private enum Phase { Checking, Storing, Spreading }

    /// <summary>The time of the next query.</summary>
    public Instant Deadline { get; private set; }

    private IEnumerable<NodeId> Members => membership.Peers.Where(membership.State.Settled.HasMember);

    public void OnAnnouncement(NodeId from, FormatLevel levels, Instant now)
    {
        if (_phase != Phase.Checking || now >= startedAt + TransitTime) _announcements[from] = (levels, now);
    }

    /// <summary>Makes the transition that is due, if any; returns true once it has responded.</summary>
    public bool Advance(RingState rings, Instant now, Effects effects)
    {
        if (rings.FormatLevel >= level && rings.NotServingError is null) _phase = Phase.Spreading;
        var hasTimedOut = now >= startedAt + Timeout;
        var outcome = _phase switch
        {
            Phase.Checking => Reject(rings, now) ?? Check(hasTimedOut, now, effects),
            Phase.Storing => hasTimedOut ? Unconfirmed([membership.Self]) : null,
            _ => AwaitMembers(hasTimedOut),
        };
        if (outcome is not null)
        {
            Invariant.Holds(outcome is not Finalized || rings.FormatLevel >= level, "A finalized level is durable.");
            effects.Reply(request, outcome);
            return true;
        }

        if (now < Deadline) return false;
        Deadline = now + QueryInterval;
        foreach (var member in Members) membership.AnnounceLevel(member, wantsReply: true, effects);
        return false;
    }

    private NotReady Failure(string cause, ErrorCode code = ErrorCode.Unavailable)
    {
        Invariant.Holds(_phase == Phase.Checking, "A request that reports no change has stored nothing.");
        return new($"{cause} This request has changed nothing.") { Code = code };
    }

    private NotReady? Reject(RingState rings, Instant now)
    {
        if (rings.NotServingError is { } notServing) return Failure(notServing.Message);
        if (rings.IsAsking || rings.IsUnconfirmed) return Failure(RingState.AskingSentence(membership.Self));
        if (rings.Next is not null || !rings.Leaving.IsEmpty)
            return Failure("A membership change is in progress. Wait until it has finished.");
        List<NodeId> older = level > settings.FormatLevel ? [membership.Self]
            : [.. Members.Where(node => _announcements.TryGetValue(node, out var last) && last.Levels.Supported < level)];

        // The other members get a moment to respond, so that the message names all that are older.
        var mayBeIncomplete = level <= settings.FormatLevel && now < startedAt + TransitTime + MaxAge
            && !Members.All(_announcements.ContainsKey);
        return older.Count == 0 || mayBeIncomplete ? null : Failure(
            $"These members do not support protocol level {level}: {string.Join(", ", older)}. Upgrade them first.",
            ErrorCode.UpgradeRequired);
    }

    private NotReady? Check(bool hasTimedOut, Instant now, Effects effects)
    {
        var history = FormatLevel.FingerprintOf(membership.History);
        List<NodeId> missing = [.. Members.Where(node => !_announcements.TryGetValue(node, out var last)
            || now - last.At > MaxAge || last.Levels.HistoryFingerprint != history)];
        if (hasTimedOut)
        {
            return Failure(missing.Count == 0 ? "The request timed out."
                : $"These members did not confirm their version: {string.Join(", ", missing)}. Start or remove them.");
        }

        if (missing.Count > 0) return null;
        Invariant.Holds(
            level <= settings.FormatLevel && Members.All(node => _announcements[node].Levels.Supported >= level),
            "A level is finalized only if every member supports it.");
        membership.StoreLevel(level, effects);
        _phase = Phase.Storing;
        return null;
    }

    private Outcome? AwaitMembers(bool hasTimedOut)
    {
        List<NodeId> waiting = [.. Members.Where(node => _announcements.GetValueOrDefault(node).Levels.Active < level)];
        if (waiting.Count == 0) return new Finalized();
        return hasTimedOut ? Unconfirmed(waiting) : null;
    }

    private NotReady Unconfirmed(List<NodeId> nodes) => new(
        $"Finalization has begun, so do not roll back. These members have not confirmed that they stored level {level}: "
        + $"{string.Join(", ", nodes)}. Check that they are up and can write to their disks, and repeat the command.");
}
