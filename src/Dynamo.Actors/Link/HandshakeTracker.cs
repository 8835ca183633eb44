using Akka.Actor;
using Dynamo.Core;
using Dynamo.Telemetry;

namespace Dynamo.Actors;

/// <summary>Tracks whether the members accept this node's handshakes, and which peers this node rejects.</summary>
internal sealed class HandshakeTracker(NodeWiring wiring)
{
    /// <summary>The rejection reason for a node whose settings match except for the cluster key.</summary>
    public const string OtherKey = "its dynamo.cluster.key is another one";

    private static readonly TimeSpan QuietHelloInterval = TimeSpan.FromSeconds(30), RejectionRetention = TimeSpan.FromSeconds(40);
    private const int MaxRejectedPeers = 16;
    private readonly Acceptance _acceptance = new(wiring.Self);
    private readonly SortedDictionary<string, (RefusedNode Node, Instant At)> _rejected = new(StringComparer.Ordinal);
    private readonly SortedSet<NodeId> _otherKeys = [];
    private string _published = "";
    private Instant _lastHelloAt;

    /// <summary>Whether this node has stopped sending because its hellos get no response.</summary>
    /// <remarks>If another process has this node's address, sending would break that process's connections.</remarks>
    public bool IsQuiet { get; private set; }

    /// <summary>Returns whether to send hellos now. A quiet node retries rarely, in case the conflict is over.</summary>
    public bool ShouldSendHello()
    {
        var now = wiring.Clock.Now;
        if (IsQuiet && now - _lastHelloAt < QuietHelloInterval) return false;
        _lastHelloAt = now;
        return true;
    }

    public void OnMembers(IReadOnlyCollection<NodeId> others) => _acceptance.OnMembers(others);

    public void OnHello(NodeId peer, bool hearsUs)
    {
        _otherKeys.Remove(peer);
        _acceptance.OnGreeting(peer, hearsUs, wiring.Clock.Now);
        IsQuiet = false;
        PublishRejection();
    }

    /// <summary>Records that a member accepted a connection from this node.</summary>
    public void OnConnection(NodeId to) => _acceptance.OnConnection(to, wiring.Clock.Now);

    /// <summary>Records that a member rejected this node, and returns the most specific known reason.</summary>
    /// <remarks><c>clusterId</c> is the member's <see cref="Founding.ClusterId"/>, or "" if it sent none.</remarks>
    public string OnRejection(NodeId peer, string reason, ulong clusterHash, string clusterId)
    {
        if (clusterHash != wiring.Keys.PrimaryHash && clusterId == wiring.Founding.ClusterId)
        {
            reason = OtherKey;
            _otherKeys.Add(peer);
        }

        _acceptance.OnRefusal(peer, reason, isMutual: !wiring.Keys.Accepts(clusterHash), wiring.Clock.Now);
        PublishRejection();
        return reason;
    }

    /// <summary>Records that this node rejected a peer's hello.</summary>
    public void OnPeerRejected(NodeId node, string address, string reason)
    {
        var name = $"{node} {address}";
        if (_rejected.Count < MaxRejectedPeers || _rejected.ContainsKey(name)) _rejected[name] = (new RefusedNode(node, address, reason), wiring.Clock.Now);
    }

    /// <summary>Expires old state. Returns true if this node has just become quiet.</summary>
    public bool Check()
    {
        var (now, wasQuiet) = (wiring.Clock.Now, IsQuiet);
        IsQuiet = _acceptance.GetsNoWord(now);
        foreach (var (name, _) in _rejected.Where(r => now - r.Value.At > RejectionRetention).ToList()) _rejected.Remove(name);
        wiring.Refused = [.. _rejected.Values.Select(r => _otherKeys.Contains(r.Node.Node) ? r.Node with { Why = OtherKey } : r.Node)];
        PublishRejection();
        return IsQuiet && !wasQuiet;
    }

    private void PublishRejection()
    {
        var rejection = _acceptance.Refusal(wiring.Clock.Now);
        if (rejection == _published) return;
        _published = rejection;
        wiring.RingActor.Tell(new AcceptanceChanged(rejection), ActorRefs.NoSender);
    }
}

/// <summary>A change in whether the members reject this node.</summary>
/// <param name="Refusal">See <see cref="Acceptance.Refusal"/>; "" once the node is accepted again.</param>
internal sealed record AcceptanceChanged(string Refusal) : INoSerializationVerificationNeeded;

/// <summary>Counts rejected input and logs each distinct rejection once, so that peers cannot flood the log.</summary>
internal sealed class RejectionLog(NodeWiring wiring, string source)
{
    private const int MaxRemembered = 256;
    private readonly SortedSet<string> _logged = new(StringComparer.Ordinal);

    /// <summary>Records a rejection and returns null.</summary>
    public T? Note<T>(string input, string sender, string reason)
        where T : class
    {
        Note(input, sender, reason);
        return null;
    }

    /// <summary>Records a rejection. The reason may be a clause or a full sentence.</summary>
    public void Note(string input, string sender, string reason)
    {
        wiring.Observe(new Observation.InputRefused(sender, reason));
        if (IsNew($"{input}|{sender}|{reason}"))
            wiring.Log(EventLevel.Warning, EventNames.InputRefused, source, $"Refused {input} of {sender}: {WithPeriod(reason)}", ("from", sender));
    }

    /// <summary>Logs that a peer rejects this node's messages.</summary>
    public void NoteRejectedByPeer(string peer, string reason)
    {
        if (IsNew($"own|{peer}|{reason}"))
            wiring.Log(EventLevel.Warning, EventNames.NotListenedTo, source, $"{peer} rejects messages from this node: {WithPeriod(reason)}", ("peer", peer));
    }

    /// <summary>Logs that a peer rejects another process that uses this node's name.</summary>
    public void NoteDuplicateName(string peer)
    {
        if (IsNew($"namesake|{peer}"))
            wiring.Log(EventLevel.Warning, EventNames.InputRefused, source,
                $"Another process claims to be {wiring.Self}, and {peer} refuses it: stop it, or give it a name of its own.", ("from", wiring.Self));
    }

    /// <summary>Logs that something other than the expected node is listening at an address.</summary>
    public void NoteAddress(NodeId node, string address, string reason)
    {
        if (IsNew($"at|{node}|{address}|{reason}"))
            wiring.Log(
                EventLevel.Warning, EventNames.WrongAddress, source, $"{node} is expected at {address}, but {WithPeriod(reason)}", ("peer", node), ("address", address));
    }

    private bool IsNew(string rejection) => _logged.Count < MaxRemembered && _logged.Add(rejection);

    private static string WithPeriod(string reason) => reason.EndsWith('.') ? reason : reason + ".";
}
