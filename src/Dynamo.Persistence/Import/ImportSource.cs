using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Persistence;
using Akka.Streams;

namespace Dynamo.Persistence;

/// <summary>Reads entities from other plugins with the messages that a recovery sends.</summary>
/// <remarks>
/// The read journal supplies only tags. It may lag, it does not report the highest sequence number after a deletion,
/// and it need not apply event adapters as a recovery does.
/// </remarks>
internal sealed class ImportSource(ActorSystem system, JournalImport import)
{
    // A replay has no backpressure, so it is requested in ranges of this many sequence numbers.
    private const int PageSize = 500;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly PersistenceExtension _plugins = Akka.Persistence.Persistence.Instance.Apply(system);

    public async Task<long> Highest(string id, CancellationToken cancel) =>
        (await Replay(id, from: 1, to: 0, max: 0, cancel).ConfigureAwait(false)).Highest;

    /// <summary>Streams the events whose sequence numbers are above one bound and at most another.</summary>
    public async IAsyncEnumerable<(IPersistentRepresentation Event, string[] Tags)> Events(
        string id, long after, long to, [EnumeratorCancellation] CancellationToken cancel)
    {
        // Skips deleted events. An empty result proves nothing, because an adapter may have dropped the one event.
        if (to - after > PageSize
            && (await Replay(id, after + 1, to, max: 1, cancel).ConfigureAwait(false)).Events is [var first, ..])
            after = first.SequenceNr - 1;
        for (; after < to; after += PageSize)
        {
            var last = Math.Min(to, after + PageSize);
            var (events, _) = await Replay(id, after + 1, last, long.MaxValue, cancel).ConfigureAwait(false);
            if (events.Count == 0) continue;
            var tags = await Tags(id, after + 1, last, cancel).ConfigureAwait(false);
            foreach (var replayed in events)
            {
                if (tags?.ContainsKey(replayed.SequenceNr) is false)
                    throw new DynamoPersistenceException(
                        PersistenceFault.ImportFailed,
                        $"The source's read journal lacks the event {replayed.SequenceNr}. Check that it reads "
                        + $"{import.SourceJournal}, and run the import again.");
                yield return (replayed, tags?[replayed.SequenceNr] ?? []);
            }
        }
    }

    /// <summary>Returns the latest snapshot with at most the given sequence number, or null.</summary>
    public async Task<SelectedSnapshot?> Snapshot(string id, long to, CancellationToken cancel)
    {
        if (import.SourceSnapshotStore is null || to < 0) return null;
        var response = await _plugins.SnapshotStoreFor(import.SourceSnapshotStore)
            .Ask<object>(new LoadSnapshot(id, new SnapshotSelectionCriteria(to), to), Timeout, cancel)
            .ConfigureAwait(false);
        return response is LoadSnapshotFailed failed ? throw failed.Cause : ((LoadSnapshotResult)response).Snapshot;
    }

    private async Task<Dictionary<long, string[]>?> Tags(string id, long from, long to, CancellationToken cancel)
    {
        if (import.SourceReadJournal is not { } queries) return null;
        Dictionary<long, string[]> tags = [];
        await queries.CurrentEventsByPersistenceId(id, from, to)
            .RunForeach(envelope => tags[envelope.SequenceNr] = envelope.Tags, system.Materializer())
            .WaitAsync(Timeout, cancel).ConfigureAwait(false);
        return tags;
    }

    private async Task<Replayed> Replay(string id, long from, long to, long max, CancellationToken cancel)
    {
        var done = new TaskCompletionSource<Replayed>(TaskCreationOptions.RunContinuationsAsynchronously);
        var collector = system.ActorOf(Props.Create(() => new Collector(done)).WithDeploy(Deploy.Local));
        try
        {
            _plugins.JournalFor(import.SourceJournal).Tell(new ReplayMessages(from, to, max, id, collector), collector);
            return await done.Task.WaitAsync(Timeout, cancel).ConfigureAwait(false);
        }
        finally
        {
            system.Stop(collector);
        }
    }

    private sealed record Replayed(List<IPersistentRepresentation> Events, long Highest);

    private sealed class Collector : ReceiveActor
    {
        public Collector(TaskCompletionSource<Replayed> done)
        {
            List<IPersistentRepresentation> events = [];
            Receive<ReplayedMessage>(message => events.Add(message.Persistent));
            Receive<RecoverySuccess>(success => done.TrySetResult(new Replayed(events, success.HighestSequenceNr)));
            Receive<ReplayMessagesFailure>(failure => done.TrySetException(failure.Cause));
        }
    }
}
