using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>
/// The client's shell: requests in, batches per node out, and all that is to be decided asked of <see
/// cref="RequestRouter"/>.
/// </summary>
/// <remarks>
/// Requests are gathered per node until the mailbox has drained, then a message to itself flushes them: the number of
/// remote messages is the cost. Answers find their request by number; nothing is asked with Ask, and no node is
/// watched.
/// </remarks>
internal sealed partial class ClientActor : UntypedActor
{
    /// <summary>By what name the client's lines in the log are known.</summary>
    public const string LogSource = "dynamo.client";

    private const int MaxTransferBytes = 64 << 20;
    private const long MaxReassemblyBytes = 256L << 20;
    private const int MaxSaid = 16;
    private static readonly TimeSpan ChunkTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ShortestSleep = TimeSpan.FromMilliseconds(1);
    private readonly ILoggingAdapter _log = Logging.GetLogger(Context.System, LogSource);
    private readonly ClientClock _clock = new();
    private readonly DynamoClientOptions _options;
    private readonly string _protocol;
    private readonly List<Place> _contacts;
    private readonly Ways _ways;
    private readonly OwnSystem _own;
    private readonly OpenQuestions _questions;
    private readonly RequestRouter _router;
    private readonly List<RouterEffect> _effects = [];
    private readonly SortedDictionary<NodeId, NodeOutbox> _outboxes = [];
    private readonly Dictionary<Address, NodeId> _nodesAt = [];
    private readonly List<(NodeId Node, NodeOutbox Outbox)> _dirty = [];
    private readonly WireWriter _writer = new(Outbox.FullBytes + 4096);
    private readonly ChunkAssembler<IActorRef> _assembler = new(MaxTransferBytes, MaxReassemblyBytes, ChunkTimeout);
    private readonly SortedSet<string> _said = new(StringComparer.Ordinal);
    private readonly InnerWay? _inner;
    private readonly IActorRef? _fallback;
    private readonly bool _isFallback;
    private bool _saidThere;
    private readonly Action _flush;
    private ICancelable? _alarm;
    private Instant _alarmAt = Instant.Never;
    private bool _flushing;

    public ClientActor(
        DynamoClientOptions options, IReadOnlyList<Contact> contacts, DynamoClientTls? tls, ClientHandshake? handshake,
        OpenQuestions questions, bool isFallback = false)
    {
        var self = Self;
        _flush = () => self.Tell(Flush.Instance, ActorRefs.NoSender);
        _options = options;
        _protocol = tls is null ? "akka.tcp" : "akka.ssl.tcp";
        _contacts = [.. contacts.Select(PlaceOf)];
        // Whoever names the very system that he lives in means the node in it.
        var here = ((ExtendedActorSystem)Context.System).Provider.DefaultAddress;
        var isNamed = _contacts.Any(c => c.Address.Host == here.Host && c.Address.Port == here.Port);
        _isFallback = isFallback;
        _inner = isFallback && !isNamed ? null : ClientDoor.Of(Context.System).WayOf(self, isNamed);
        _questions = questions;
        _router = new RequestRouter(options.Router) { Queued = () => _sequencer.Queued };
        _own = new OwnSystem(Context.System.Settings.Config, tls, handshake, self);
        _ways = new Ways(Context.System, self, options, handshake, _own);
        if (options.FallbackContacts.Count == 0) return;
        var there = options with { Contacts = options.FallbackContacts, FallbackContacts = [] };
        _fallback = Context.ActorOf(
            Props.Create(() => new ClientActor(there, there.Check(), tls, handshake, questions, true)).WithDispatcher(Context.Props.Dispatcher).WithDeploy(Deploy.Local));
    }

    protected override void PreStart()
    {
        _router.OnTime(_clock.Now, _effects);
        CarryOut();
    }

    // What is still in the mailbox survives a restart, so only what this instance knows of ends here.
    protected override void PreRestart(Exception reason, object message)
    {
        foreach (var child in Context.GetChildren()) Context.Stop(child);
        EndAll();
    }

    protected override void PostStop()
    {
        EndAll();
        if (!_isFallback) _questions.Close();
    }

    protected override void OnReceive(object message)
    {
        var now = _clock.Now;
        switch (message)
        {
            case Question question:
                _router.Request(question.Request, question, now, _effects, question.Coordinate);
                break;
            case DynamoCommand command:
                OnCommand(command, now);
                break;
            case CompletedByFallback completed:
                StartNext(completed.Pending);
                break;
            case FallbackSeen seen:
                _router.IsFallbackThere = seen.IsThere;
                break;
            case RouterEffect.FallBack request:
                _router.Request(request.Request, request.Asker, now, _effects, left: request.Left);
                break;
            case ClientReplies replies:
                OnReplies(replies.Bytes.Span, now);
                break;
            case ClientChunk chunk:
                _assembler.Add(Sender, chunk.Bytes.Span, now, out var whole, out var error);
                if (error.Length > 0) Warn("a chunk", error);
                else if (whole is not null) OnReplies(whole, now);
                break;
            case RingSnapshot snapshot:
                OnRing(snapshot, now);
                break;
            case Flush:
                _flushing = false;
                foreach (var (node, outbox) in _dirty) Send(node, outbox);
                _dirty.Clear();
                if (_effects.Count == 0) return;
                break;
            case Dialled dialled:
                OnDialled(dialled, now);
                break;
            case LineEnded ended:
                OnEnded(ended.Line, now);
                break;
            case Alarm:
                _alarmAt = Instant.Never;
                _assembler.Expire(now);
                _ways.Expire(now);
                _router.OnTime(now, _effects);
                break;
            default:
                Unhandled(message);
                return;
        }

        CarryOut();
    }

    private void OnReplies(ReadOnlySpan<byte> bytes, Instant now)
    {
        var read = ClientCodec.TryRead(
            bytes, out List<(ulong Correlation, Outcome Outcome)> outcomes, out var ringVersion, out var error);
        if (!read) Warn("a batch of answers", error);
        var from = Speaker();
        foreach (var (correlation, outcome) in outcomes) _router.OnOutcome(from, correlation, outcome, now, _effects);
        if (read) _router.OnRingVersion(ringVersion, now);
    }

    private void CarryOut()
    {
        // Carrying one out may bring about more.
        for (var i = 0; i < _effects.Count; i++)
        {
            switch (_effects[i])
            {
                case RouterEffect.Send send:
                    Enqueue(send.To, send);
                    break;
                case RouterEffect.Done done:
                    Answer(done);
                    break;
                case RouterEffect.FallBack request:
                    _fallback!.Tell(request);
                    break;
                case RouterEffect.AskRing or RouterEffect.AskContacts when _inner is not null:
                    _contacts[0].Way = _inner;
                    _inner.TryTell(_router.AskForRing());
                    break;
                case RouterEffect.AskRing ask:
                    Ask(_outboxes[ask.Node]);
                    break;
                case RouterEffect.AskContacts when _options.UseClusterClient:
                    _own.AskReceptionists([.. _contacts.Select(static c => c.Address)], _router.AskForRing());
                    break;
                case RouterEffect.AskContacts:
                    foreach (var contact in _contacts) _ways.Ask(contact, _router.AskForRing(), _clock.Now);
                    break;
            }
        }

        _effects.Clear();
        SetAlarm();
        if (!_isFallback || _router.IsThere == _saidThere) return;
        _saidThere = _router.IsThere;
        Context.Parent.Tell(new FallbackSeen(_saidThere));
    }

    // At all places where it may be: one may have become reachable, or better than the other.
    private void Ask(NodeOutbox outbox)
    {
        var request = _router.AskForRing();
        if (outbox.Own is { } own) _ways.Ask(own, request, _clock.Now);
        if (outbox.Detour is { } detour && outbox.Via != outbox.Own) _ways.Ask(detour, request, _clock.Now);
    }

    private void Enqueue(NodeId node, RouterEffect.Send send)
    {
        var outbox = _outboxes[node];
        if (outbox.IsEmpty) _dirty.Add((node, outbox));
        outbox.Add(send.Correlation, send.Request);
        if (outbox.IsFull)
        {
            Send(node, outbox);
            _dirty.Remove((node, outbox));
        }

        if (_flushing || _dirty.Count == 0) return;
        _flushing = true;
        Context.Dispatcher.Schedule(_flush);
    }

    // What has not left is for another node.
    private void Send(NodeId node, NodeOutbox outbox)
    {
        foreach (var correlation in outbox.Flush(_writer)) _router.OnUnsent(node, correlation, _clock.Now, _effects);
    }

    private void Answer(RouterEffect.Done done)
    {
        switch (done.Asker)
        {
            case Question question:
                _questions.End(question, done.Outcome);
                break;
            case PendingCommand pending:
                OnCompleted(pending, done.Outcome);
                break;
        }
    }

    private void EndAll()
    {
        _alarm?.Cancel();
        var queued = _sequencer.Clear();
        _router.Stop(_effects);
        foreach (var effect in _effects)
            if (effect is RouterEffect.Done done) Answer(done);
        _effects.Clear();
        foreach (var pending in queued) Reply(pending, RequestRouter.Stopped);
        _ways.Close();
        _own.Close();
    }

    // One timer for all: it is set to the earliest deadline, and one that has become needless does nothing when it
    // rings.
    private void SetAlarm()
    {
        var deadline = _router.Deadline;
        if (deadline >= _alarmAt) return;
        _alarm?.Cancel();
        _alarmAt = deadline;
        var sleep = deadline - _clock.Now;
        _alarm = Context.System.Scheduler.ScheduleTellOnceCancelable(
            sleep > ShortestSleep ? sleep : ShortestSleep, Self, Alarm.Instance, ActorRefs.NoSender);
    }

    // Each kind of nonsense once, so that a stranger cannot fill the log.
    private void Warn(string what, string why) =>
        Warn($"Refused {what} of {Sender?.Path.Address}: {(why.EndsWith('.') ? why : why + ".")}");

    private void Warn(string sentence)
    {
        if (_said.Count < MaxSaid && _said.Add(sentence)) _log.Warning("{0}", sentence);
    }

    private sealed record FallbackSeen(bool IsThere) : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    private sealed class Flush : INoSerializationVerificationNeeded, IDeadLetterSuppression
    {
        public static readonly Flush Instance = new();
    }

    private sealed class Alarm : INoSerializationVerificationNeeded, IDeadLetterSuppression
    {
        public static readonly Alarm Instance = new();
    }

    // Where nodes are, and by which connection each is reached.

    private void OnRing(RingSnapshot snapshot, Instant now)
    {
        if (_router.Founding is { } founding && founding != snapshot.Founding)
        {
            var (other, own) = (NameOf(snapshot.Founding), NameOf(founding));
            Warn("a ring", $"it is another cluster's, {other}");
            _router.Strangers = $"No node of the cluster {own} answers, and the contacts lead to another one, {other}. "
                + "A client stays with the cluster that it has found first: start the application anew.";
            (Sender as ClientLine)?.Dispose();
            return;
        }

        // In one's own system nobody introduces himself, and nothing is kept back.
        if (_inner?.IsOf(Sender) == true) snapshot = snapshot with { Teller = _inner.Node };
        // An older ring has older addresses, too.
        if (snapshot.Version >= _router.RingVersion) TakeAddresses(snapshot);
        if (_inner is { } inner && inner.IsOf(Sender))
        {
            Bind(inner.Node, _contacts[0], now);
        }
        else if (Sender is ClientLine line)
        {
            line.Node = snapshot.Teller;
            Bind(line.Node, line.Place!, now);
        }
        else if (_nodesAt.TryGetValue(Sender.Path.Address, out var node) && _outboxes[node].Own is { } own)
        {
            own.AnswersAkka = true;
            Bind(node, own, now);
        }

        _router.OnRing(Speaker(), snapshot, now, _effects);
    }

    private void TakeAddresses(RingSnapshot snapshot)
    {
        foreach (var node in snapshot.Nodes)
        {
            if (!_outboxes.TryGetValue(node.Id, out var outbox)) _outboxes.Add(node.Id, outbox = new NodeOutbox());
            // Nodes may spell one address differently; it is good as long as the node answers there.
            if (outbox.Own is { IsOpen: true, AskedSince: null }) continue;
            if (!Address.TryParse(node.Address, out var address) || address == outbox.Own?.Address) continue;
            if (Contact.Parse(node.Address) is not { } contact) continue;
            if (outbox.Own is { } former) _nodesAt.Remove(former.Address);
            outbox.Own = new Place(contact, address);
            _nodesAt[address] = node.Id;
        }
    }

    // The node is there. Its own address is preferred to a contact that leads to it, a hop more perhaps.
    private void Bind(NodeId node, Place place, Instant now)
    {
        if (!_outboxes.TryGetValue(node, out var outbox)) return;
        place.AskedSince = null;
        if (place != outbox.Own && outbox.Own is { IsOpen: false } own && own.Contact.IsAt(place.Way?.End))
        {
            own.Way = place.Way;
            place = own;
        }

        if (place != outbox.Own) outbox.Detour = place;
        if (outbox.Via == place || (outbox.Via is { IsOpen: true } && place != outbox.Own)) return;
        if (outbox.Via is { } former && former != outbox.Detour) _ways.Retire(former.Way, now);
        outbox.Via = place;
    }

    private void OnDialled(Dialled dialled, Instant now)
    {
        var place = dialled.Place;
        var wasSilent = place is { IsOpen: true, AskedSince: not null };
        _ways.OnDialled(dialled, _router.AskForRing(), now);
        if (wasSilent && dialled.Line is not null)
        {
            foreach (var (node, _) in _outboxes.Where(o => o.Value.Via == place))
                _router.OnReconnected(node, now, _effects);
        }

        if (dialled.Fault is { Ends: not null })
        {
            Warn($"{place.Contact} closes the connection, as a port does behind which no node has started, or a node of an earlier version. It is "
                + "tried again, and asked over Akka.Remote, which is answered if it reaches this host.");
        }
        else if (place.Trouble.Length > 0)
        {
            Warn($"Cannot connect to {place.Contact}: {place.Trouble}.");
        }

        var troubled = _contacts.Where(static c => c.Trouble.Length > 0);
        _router.Trouble = string.Concat(troubled.Select(static c => $" {c.Contact}: {c.Trouble}."));
    }

    private void OnEnded(ClientLine line, Instant now)
    {
        foreach (var (node, outbox) in _outboxes)
        {
            if (outbox.Via?.Way != line) continue;
            outbox.Via = null;
            _router.OnLost(node, now, _effects);
        }
    }

    // The node that the message comes from; none when it came through a receptionist's tunnel, or late from where
    // nothing can be sent any more.
    private NodeId Speaker()
    {
        if (_inner is { } inner && inner.IsOf(Sender)) return inner.Node;
        if (Sender is not ClientLine line)
            return Sender is { } sender ? _nodesAt.GetValueOrDefault(sender.Path.Address) : default;
        if (line.Place!.Way == line) line.Place.AskedSince = null;
        return _outboxes.TryGetValue(line.Node, out var outbox) && outbox.Via is { IsOpen: true } ? line.Node : default;
    }

    private static string NameOf(Founding founding) => $"{founding.ClusterName} ({founding.ClusterId})";

    private Place PlaceOf(Contact contact)
    {
        var host = contact.Host.Contains(':', StringComparison.Ordinal) ? $"[{contact.Host}]" : contact.Host;
        return new Place(contact, new Address(_protocol, _options.SystemName, host, contact.Port));
    }
}

/// <summary>The client's clock: it never runs backwards, and nothing but deadlines is read from it.</summary>
internal sealed class ClientClock
{
    private readonly long _started = Stopwatch.GetTimestamp();

    /// <summary>
    /// The time since the client was started. It begins at an hour, so that "long ago" can be told from "never".
    /// </summary>
    public Instant Now =>
        new Instant(3_600_000_000) + Stopwatch.GetElapsedTime(_started);
}
