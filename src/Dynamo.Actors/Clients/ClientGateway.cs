using Akka.Actor;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>An outcome on its way to a remote client.</summary>
internal sealed record ClientOutcome(IActorRef Client, ulong Correlation, Outcome Outcome)
    : INoSerializationVerificationNeeded;

/// <summary>Receives batches of requests from remote clients and sends the outcomes back in batches.</summary>
/// <remarks>
/// Responses are batched per client until the mailbox has drained. A client is the sender of a batch, directly or
/// through a receptionist's tunnel. Clients are not watched: responses to one that has stopped become dead letters.
/// </remarks>
internal sealed class ClientGateway : UntypedActor, IWithTimers
{
    private const int MaxTransferBytes = 64 << 20;
    private const long MaxReassemblyBytes = 256L << 20;
    private static readonly TimeSpan ChunkTimeout = TimeSpan.FromSeconds(10);
    private readonly NodeWiring _wiring;
    private readonly RejectionLog _rejections;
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
        _rejections = new RejectionLog(wiring, "dynamo.client");
        _listings = new RemoteListings(wiring, self, Enqueue);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() =>
        Timers.StartPeriodicTimer(nameof(ExpireChunks), ExpireChunks.Instance, ChunkTimeout);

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
                // Clients never disconnect explicitly, so retained entries would leak.
                _batches.Clear();
                break;
            case ClientChunk chunk:
                _assembler.Add(Sender, chunk.Bytes.Span, _wiring.Clock.Now, out var whole, out var error);
                if (error.Length > 0) _rejections.Note("a chunk", Sender.Path.Address.ToString(), error);
                else if (whole is not null) OnRequests(whole);
                break;
            case RingRequest request when _wiring.View is { } view:
                Sender.Tell(Snapshot(view, request.Known));
                break;
            case RemoteClusterFrame frame:
                _wiring.Abroad.Forward(frame);
                break;
            case ExpireChunks:
                _assembler.Expire(_wiring.Clock.Now);
                _listings.Expire();
                break;
        }
    }

    private void OnRequests(ReadOnlyMemory<byte> bytes)
    {
        if (!ClientCodec.TryReadOwn(bytes, out List<(ulong Correlation, ClientRequest Request)> requests, out var error))
        {
            _rejections.Note("a batch", Sender.Path.Address.ToString(), error);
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
            if (limiter?.Enter() is { } rejection)
            {
                Enqueue(Sender, correlation, rejection);
                continue;
            }

            asks.Add(_wiring.Ask(request, new GatewayAnswer(Self, Sender, correlation, limiter)));
        }

        if (asks.Count > 0) _wiring.Coordinator.Tell(new AskBatch(asks));
    }

    private void Enqueue(IActorRef client, ulong correlation, Outcome outcome)
    {
        // A large outcome is sent on its own, which saves a copy and does not delay the batch.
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
        // Runs after the work already queued on the dispatcher, much of which produces more responses.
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

    // Sends the content of _writer.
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

    // Reports the settled ring: nodes may disagree about a pending one, and a stale ring only costs a hop.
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

        /// <summary>Whether the batch contains a listing page; pages must stay in order.</summary>
        public bool HasPages { get; set; }
    }

    private sealed class Flush : INoSerializationVerificationNeeded
    {
        public static readonly Flush Instance = new();
    }

    private sealed class ExpireChunks : INoSerializationVerificationNeeded
    {
        public static readonly ExpireChunks Instance = new();
    }
}

/// <summary>A page or the final outcome of a listing, sent to the gateway.</summary>
internal sealed record RemotePage(RemoteListings.Reading Of, Outcome Outcome) : INoSerializationVerificationNeeded;

/// <summary>The listings that remote clients are reading from this node, one page per request.</summary>
/// <remarks>Runs inside the gateway actor; <c>respond</c> sends a client an outcome with a correlation id.</remarks>
internal sealed class RemoteListings(NodeWiring wiring, IActorRef gateway, Action<IActorRef, ulong, Outcome> respond)
{
    private static readonly NotReady Unknown = new(
        "The listing is not known here: the node has restarted, or the listing has not been read for "
        + $"{ListCoordinator.ReaderPatience.TotalMinutes} minutes.");

    private readonly Dictionary<ulong, Reading> _open = [];

    /// <summary>Handles a client's request to start, continue or cancel a listing.</summary>
    public void On(IActorRef client, ulong correlation, ReadListing step)
    {
        _open.TryGetValue(step.Listing, out var reading);
        switch (step.Step)
        {
            case ListingStep.Begin:
                if (reading is not null) Leave(step.Listing, reading);
                _open[step.Listing] = reading = new Reading(step.Listing);
                reading.BeginRequest(client, correlation);
                reading.Pages = new PagesAnswer(page => gateway.Tell(new RemotePage(reading, page)));
                var request = new ListRequest(step.Bucket) { WaitsForReader = true };
                wiring.Coordinator.Tell(wiring.Ask(request, reading.Pages));
                break;
            case ListingStep.Continue when reading is not null:
                reading.BeginRequest(client, correlation);
                if (reading.FinalOutcome is { } ended) End(reading, ended);
                else wiring.Coordinator.Tell(new ReadNextPage(reading.Pages!));
                break;
            case ListingStep.Continue:
                respond(client, correlation, Unknown);
                break;
            case ListingStep.Cancel:
                if (reading is not null) Leave(step.Listing, reading);
                respond(client, correlation, new Listing(step.Bucket, [], Last: true));
                break;
        }
    }

    /// <summary>Handles a page from the coordinator.</summary>
    public void On(RemotePage page)
    {
        var reading = page.Of;
        // The listing has been cancelled in the meantime.
        if (_open.GetValueOrDefault(reading.Number) != reading) return;
        if (page.Outcome is Listing { Last: false }) respond(reading.Client, reading.CompleteRequest(), page.Outcome);
        else if (reading.HasPendingRequest) End(reading, page.Outcome);
        else reading.FinalOutcome = page.Outcome;
    }

    /// <summary>Cancels the listings of clients that have disconnected.</summary>
    public void Expire()
    {
        var left = _open.Where(static r => ClientDoor.HasGone(r.Value.Client)).ToList();
        foreach (var (number, reading) in left) Leave(number, reading);
    }

    private void End(Reading reading, Outcome outcome)
    {
        _open.Remove(reading.Number);
        respond(reading.Client, reading.CompleteRequest(), outcome);
    }

    private void Leave(ulong number, Reading reading)
    {
        _open.Remove(number);
        if (reading.FinalOutcome is null) wiring.Coordinator.Tell(new CancelNodeListing(reading.Pages!));
    }

    /// <summary>An open listing and its client.</summary>
    internal sealed class Reading(ulong number)
    {
        private ulong _correlation;

        public ulong Number => number;

        public IActorRef Client { get; private set; } = ActorRefs.Nobody;

        /// <summary>Whether the client is waiting for a page.</summary>
        public bool HasPendingRequest { get; private set; }

        public PagesAnswer? Pages { get; set; }

        /// <summary>The final outcome, if it arrived while no request was pending; otherwise null.</summary>
        public Outcome? FinalOutcome { get; set; }

        public void BeginRequest(IActorRef client, ulong correlation) =>
            (Client, _correlation, HasPendingRequest) = (client, correlation, true);

        /// <summary>Completes the pending request and returns its correlation id.</summary>
        public ulong CompleteRequest()
        {
            HasPendingRequest = false;
            return _correlation;
        }
    }
}
