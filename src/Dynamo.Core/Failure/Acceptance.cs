namespace Dynamo.Core;

/// <summary>Whether the other members take this node for one of them.</summary>
/// <remarks>
/// A second process under a member's name and a node with another cluster's key are refused: nobody sees what they write, so they
/// must not acknowledge anything. Silence says nothing: a node that is merely cut off goes on, and so does one that a single member
/// accepts. Where settings differ each side refuses the other, and nobody can tell who is right: there a node that was accepted since
/// its start gives way only to most of the members, or one that comes back with a wrong key would stop the others.
/// </remarks>
/// <param name="self">This node.</param>
public sealed class Acceptance(NodeId self)
{
    /// <summary>How long a member's yes holds against any no: whoever bears this node's name gives the members cause for both.</summary>
    public static readonly TimeSpan YesHolds = TimeSpan.FromSeconds(6);

    /// <summary>How long members may take connections of this node without ever saying a word to it.</summary>
    public static readonly TimeSpan Deafness = TimeSpan.FromSeconds(10);

    private readonly SortedDictionary<NodeId, Word> _words = [];
    private readonly SortedDictionary<NodeId, Instant> _connected = [];
    private int _others;
    private bool _isSpokenTo, _wasAccepted;

    /// <summary>Who counts from now on.</summary>
    /// <param name="others">All members but this node.</param>
    public void OnMembers(IReadOnlyCollection<NodeId> others)
    {
        _others = others.Count;
        foreach (var gone in _words.Keys.Concat(_connected.Keys).Where(node => !others.Contains(node)).ToList())
        {
            _words.Remove(gone);
            _connected.Remove(gone);
        }
    }

    /// <summary>A member has greeted this node.</summary>
    /// <param name="by">The member.</param>
    /// <param name="hearsUs">Whether it says that it hears this node.</param>
    /// <param name="now">The time.</param>
    public void OnGreeting(NodeId by, bool hearsUs, Instant now)
    {
        _isSpokenTo = true;
        if (!hearsUs) return;
        _wasAccepted = true;
        _words[by] = new Word(now, "", false);
    }

    /// <summary>A member refuses what this node says.</summary>
    /// <param name="by">The member.</param>
    /// <param name="why">The reason, a clause.</param>
    /// <param name="isMutual">Whether this node refuses the member for the same reason: their settings differ.</param>
    /// <param name="now">The time.</param>
    public void OnRefusal(NodeId by, string why, bool isMutual, Instant now)
    {
        var before = _words.GetValueOrDefault(by);
        if (before is { IsRefusal: false } && now - before.At < YesHolds) return;
        _words[by] = new Word(before is { IsRefusal: true } ? before.At : now, why, isMutual);
    }

    /// <summary>A member has taken a connection of this node.</summary>
    public void OnConnection(NodeId to, Instant now) => _connected.TryAdd(to, now);

    /// <summary>Why this node is none of the cluster's, one sentence; "" while it may be one.</summary>
    public string Refusal(Instant now)
    {
        List<KeyValuePair<NodeId, Word>> refusals = [.. _words.Where(static w => w.Value.IsRefusal)];
        if (refusals.Count == 0)
            return !GetsNoWord(now) ? ""
                : $"{self} reaches {Names(Deaf(now))} and gets no word back: another process has its name, or its address leads elsewhere.";
        var since = refusals.Min(static r => r.Value.At);
        // Who has just started may refuse until it has heard of everybody; the next yes of the others comes within seconds.
        if (_words.Values.Any(w => !w.IsRefusal && (w.At >= since || now - w.At < YesHolds))) return "";
        if (_wasAccepted && refusals.TrueForAll(static r => r.Value.IsMutual) && refusals.Count * 2 <= _others + 1) return "";
        var why = refusals[0].Value.Why;
        return $"{self} is refused by {Names(refusals.Where(r => r.Value.Why == why).Select(static r => r.Key))}: {why.TrimEnd('.')}.";
    }

    /// <summary>Whether members take connections of this node, and whatever they say, a refusal included, goes to another address.</summary>
    /// <remarks>Who has that address suffers from what this node says in its name.</remarks>
    public bool GetsNoWord(Instant now) => !_isSpokenTo && !_words.Values.Any(static w => w.IsRefusal) && Deaf(now).Any();

    private IEnumerable<NodeId> Deaf(Instant now) => _connected.Where(c => now - c.Value >= Deafness).Select(static c => c.Key);

    private static string Names(IEnumerable<NodeId> nodes) => string.Join(", ", nodes);

    /// <param name="At">When it was last said for a yes, first for a no.</param>
    /// <param name="Why">The reason of a no; "" for a yes.</param>
    /// <param name="IsMutual">Whether this node says the same of the member.</param>
    private sealed record Word(Instant At, string Why, bool IsMutual)
    {
        public bool IsRefusal => Why.Length > 0;
    }
}

/// <summary>Notices that a peer which can be heard does not hear this node, so that the link to it can be made anew.</summary>
/// <remarks>
/// A transport can go deaf in one direction: its connection stands, its heartbeats pass, and what is sent over it
/// reaches nobody. The sender sees nothing of it; only the peer knows, and says so whenever it greets.
/// </remarks>
/// <param name="patience">How long the peer must go on saying so before the link is given up; longer than a restart takes.</param>
public sealed class Echo(TimeSpan patience)
{
    private Instant? _deafSince;

    /// <summary>Takes what the peer says; true when the link to it should be made anew, and then not again for as long.</summary>
    /// <param name="hearsUs">Whether it has heard this node lately.</param>
    /// <param name="now">The time.</param>
    public bool OnGreeting(bool hearsUs, Instant now)
    {
        if (hearsUs)
        {
            _deafSince = null;
            return false;
        }

        _deafSince ??= now;
        if (now - _deafSince.Value < patience) return false;
        _deafSince = now;
        return true;
    }
}

/// <summary>A process that says it is a node of this cluster, and that this node does not listen to.</summary>
/// <param name="Node">The name that it bears.</param>
/// <param name="Address">Where it says it is.</param>
/// <param name="Why">Why it is refused, a clause.</param>
public sealed record RefusedNode(NodeId Node, string Address, string Why);
