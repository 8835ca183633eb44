using Akka.Actor;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>An outcome on its way to a remote client.</summary>
internal sealed record ClientOutcome(IActorRef Client, ulong Correlation, Outcome Outcome)
    : INoSerializationVerificationNeeded;

/// <summary>Takes the requests of other actor systems and sends the outcomes back, both in batches.</summary>
/// <remarks>
/// Answers are gathered per client until the mailbox has drained, as the link does for nodes. A client is whoever sent
/// a batch, directly or through a receptionist's tunnel; nobody is watched, and answers to one that is gone are dead
/// letters.
/// </remarks>
internal sealed class ClientGateway : UntypedActor, IWithTimers
{
    private const int MaxTransferBytes = 64 << 20;
    private const long MaxReassemblyBytes = 256L << 20;
    private static readonly TimeSpan ChunkTimeout = TimeSpan.FromSeconds(10);
    private readonly NodeWiring _wiring;
    private readonly Refusals _refusals;
    private readonly ChunkAssembler<IActorRef> _assembler = new(MaxTransferBytes, MaxReassemblyBytes, ChunkTimeout);
    private readonly Dictionary<IActorRef, Batch> _batches = [];
    private readonly WireWriter _writer = new(Outbox.FullBytes + 4096);
    private readonly RemoteListings _listings;
    private readonly Action _flush;
    private ulong _transfers;
    private bool _flushing;

    public ClientGateway(NodeWiring wiring)
    {
        var self = Self;
        _flush = () => self.Tell(Flush.Instance, ActorRefs.NoSender);
        _wiring = wiring;
        _refusals = new Refusals(wiring, "dynamo.client");
        _listings = new RemoteListings(wiring, self, Enqueue);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() =>
        Timers.StartPeriodicTimer(nameof(ForgetChunks), ForgetChunks.Instance, ChunkTimeout);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClientRequests requests:
                OnRequests(requests.Bytes);
                break;
            case ClientOutcome outcome:
                Enqueue(outcome.Client, outcome.Correlation, outcome.Outcome);
                break;
            case RemotePage page:
                _listings.On(page);
                break;
            case Flush:
                _flushing = false;
                foreach (var (client, batch) in _batches) Send(client, batch);
                // A table of clients would only grow: they say neither hello nor goodbye.
                _batches.Clear();
                break;
            case ClientChunk chunk:
                _assembler.Add(Sender, chunk.Bytes.Span, _wiring.Clock.Now, out var whole, out var error);
                if (error.Length > 0) _refusals.Note("a chunk", Sender.Path.Address.ToString(), error);
                else if (whole is not null) OnRequests(whole);
                break;
            case RingRequest request when _wiring.View is { } view:
                Sender.Tell(Snapshot(view, request.Known));
                break;
            case AbroadFrame frame:
                _wiring.Abroad.Forward(frame);
                break;
            case ForgetChunks:
                _assembler.Expire(_wiring.Clock.Now);
                _listings.Expire();
                break;
        }
    }

    private void OnRequests(ReadOnlyMemory<byte> bytes)
    {
        if (!ClientCodec.TryReadOwn(bytes, out List<(ulong Correlation, ClientRequest Request)> requests, out var error))
        {
            _refusals.Note("a batch", Sender.Path.Address.ToString(), error);
            return;
        }

        var asks = new List<Ask>(requests.Count);
        foreach (var (correlation, request) in requests)
        {
            if (request is ReadListing step)
            {
                _listings.On(Sender, correlation, step);
                continue;
            }

            var limiter = request is ListRequest ? null : _wiring.Requests;
            if (limiter?.Enter() is { } refusal)
            {
                Enqueue(Sender, correlation, refusal);
                continue;
            }

            asks.Add(_wiring.Ask(request, new GatewayAnswer(Self, Sender, correlation, limiter)));
        }

        if (asks.Count > 0) _wiring.Coordinator.Tell(new AskBatch(asks));
    }

    private void Enqueue(IActorRef client, ulong correlation, Outcome outcome)
    {
        // By itself and written once: neither is it to wait for others nor they for it.
        if (BytesOf(outcome) >= Outbox.FullBytes)
        {
            Begin(1);
            ClientCodec.Write(_writer, correlation, outcome);
            Send(client, hasPages: false);
            return;
        }

        if (!_batches.TryGetValue(client, out var batch)) _batches.Add(client, batch = new Batch());
        var at = batch.Outcomes.Entries.Length;
        ClientCodec.Write(batch.Outcomes.Entries, correlation, outcome);
        batch.Outcomes.Add(at);
        batch.HasPages |= outcome is Listing;
        if (batch.Outcomes.IsFull)
        {
            Send(client, batch);
            _batches.Remove(client);
        }

        if (_flushing || _batches.Count == 0) return;
        _flushing = true;
        // Behind all that waits for a thread now: much of it ends in answers as well.
        Context.Dispatcher.Schedule(_flush);
    }

    private void Send(IActorRef client, Batch batch) => batch.Outcomes.Flush((count, entries) =>
    {
        Begin(count);
        _writer.Raw(entries);
        Send(client, batch.HasPages);
        return true;
    });

    private void Begin(int count)
    {
        _writer.Clear();
        ClientCodec.WriteReplyHead(_writer, VersionOf(_wiring.View), count);
    }

    // What the writer has.
    private void Send(IActorRef client, bool hasPages)
    {
        if (_writer.Length <= Chunks.MaxBytes)
        {
            client.Tell(new ClientReplies(_writer.ToArray()) { MayBePassed = hasPages }, Self);
            return;
        }

        foreach (var chunk in Chunks.Split(++_transfers, _writer.WrittenMemory, room: 0))
            client.Tell(new ClientChunk(chunk) { MayBePassed = true }, Self);
    }

    private static long BytesOf(Outcome outcome)
    {
        if (((outcome as OwnerRead)?.Shown ?? outcome) is not Found found) return 0;
        var bytes = 0L;
        foreach (var sibling in found.Siblings) bytes += sibling.Value?.Body.Length ?? 0;
        return bytes;
    }

    // The ring that has come to its end: of one that is coming nodes may think differently, and one that is not the latest costs a hop.
    private RingSnapshot Snapshot(ClusterView view, ulong? known)
    {
        var (peers, version, ring) = (_wiring.Peers, VersionOf(view), view.Rings?.Settled.Ring ?? view.Ring);
        return new RingSnapshot(
            _wiring.Founding, version,
            [.. ring.Members.Select(m => new RingSnapshot.Node(
                m.Node, peers.GetValueOrDefault(m.Node)?.Address ?? "", view.IsReachable(m.Node)))],
            version == 0 || version == known ? [] : ring.OwnerIndexes) { FormatLevel = view.FormatLevel };
    }

    private static ulong VersionOf(ClusterView? view) => (ulong)(view?.Rings?.Settled.Number ?? 0);

    private sealed class Batch
    {
        public Outbox Outcomes { get; } = new(ClientCodec.MaxEntries);

        /// <summary>Whether a page of a list is among them: these keep their order.</summary>
        public bool HasPages { get; set; }
    }

    private sealed class Flush : INoSerializationVerificationNeeded
    {
        public static readonly Flush Instance = new();
    }

    private sealed class ForgetChunks : INoSerializationVerificationNeeded
    {
        public static readonly ForgetChunks Instance = new();
    }
}

/// <summary>A page of a listing, or how it ended, on its way to the gateway.</summary>
internal sealed record RemotePage(RemoteListings.Reading Of, Outcome Outcome) : INoSerializationVerificationNeeded;

/// <summary>Listings that are read here from outside the cluster: a page each time that one is asked for.</summary>
/// <remarks>Part of the gateway, on whose thread all is called.</remarks>
/// <param name="wiring">The node.</param>
/// <param name="gateway">The gateway, which is told each <see cref="RemotePage"/>.</param>
/// <param name="answer">Sends a client the outcome of what he asked under a number.</param>
internal sealed class RemoteListings(NodeWiring wiring, IActorRef gateway, Action<IActorRef, ulong, Outcome> answer)
{
    private static readonly NotReady Unknown = new(
        "The listing is not known here: the node has started anew, or nobody has read it for "
        + $"{ListCoordinator.ReaderPatience.TotalMinutes} minutes.");

    private readonly Dictionary<ulong, Reading> _open = [];

    /// <summary>A client wants a page, or none any more.</summary>
    public void On(IActorRef client, ulong correlation, ReadListing step)
    {
        _open.TryGetValue(step.Listing, out var reading);
        switch (step.Step)
        {
            case ListingStep.Begin:
                if (reading is not null) Leave(step.Listing, reading);
                _open[step.Listing] = reading = new Reading(step.Listing);
                reading.Asks(client, correlation);
                reading.Pages = new PagesAnswer(page => gateway.Tell(new RemotePage(reading, page)));
                var request = new ListRequest(step.Bucket) { WaitsForReader = true };
                wiring.Coordinator.Tell(wiring.Ask(request, reading.Pages));
                break;
            case ListingStep.GoOn when reading is not null:
                reading.Asks(client, correlation);
                if (reading.Ended is { } ended) End(reading, ended);
                else wiring.Coordinator.Tell(new ReadOn(reading.Pages!));
                break;
            case ListingStep.GoOn:
                answer(client, correlation, Unknown);
                break;
            case ListingStep.Leave:
                if (reading is not null) Leave(step.Listing, reading);
                answer(client, correlation, new Listing(step.Bucket, [], Last: true));
                break;
        }
    }

    /// <summary>The coordinator has a page.</summary>
    public void On(RemotePage page)
    {
        var reading = page.Of;
        // It has been left meanwhile.
        if (_open.GetValueOrDefault(reading.Number) != reading) return;
        if (page.Outcome is Listing { Last: false }) answer(reading.Client, reading.Answered(), page.Outcome);
        else if (reading.IsAsked) End(reading, page.Outcome);
        else reading.Ended = page.Outcome;
    }

    /// <summary>Leaves the listings of clients that have gone without a word.</summary>
    public void Expire()
    {
        var left = _open.Where(static r => ClientDoor.HasGone(r.Value.Client)).ToList();
        foreach (var (number, reading) in left) Leave(number, reading);
    }

    private void End(Reading reading, Outcome outcome)
    {
        _open.Remove(reading.Number);
        answer(reading.Client, reading.Answered(), outcome);
    }

    private void Leave(ulong number, Reading reading)
    {
        _open.Remove(number);
        if (reading.Ended is null) wiring.Coordinator.Tell(new LeaveListing(reading.Pages!));
    }

    /// <summary>One listing, and whoever reads it.</summary>
    internal sealed class Reading(ulong number)
    {
        private ulong _correlation;

        public ulong Number => number;

        public IActorRef Client { get; private set; } = ActorRefs.Nobody;

        /// <summary>Whether a page is waited for.</summary>
        public bool IsAsked { get; private set; }

        public PagesAnswer? Pages { get; set; }

        /// <summary>How it ended while nobody asked; null when it has not.</summary>
        public Outcome? Ended { get; set; }

        public void Asks(IActorRef client, ulong correlation) =>
            (Client, _correlation, IsAsked) = (client, correlation, true);

        /// <summary>The number of what is answered now.</summary>
        public ulong Answered()
        {
            IsAsked = false;
            return _correlation;
        }
    }
}
