using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration.Hocon;
using Akka.Persistence;

namespace Dynamo.Persistence;

/// <summary>Reads entities from a journal and a snapshot store with the messages that a recovery sends.</summary>
internal sealed class PluginReader(ActorSystem system, string journal, string? snapshotStore)
{
    /// <summary>The prefix of the plugin IDs that <see cref="WithoutAdapters"/> adds to the configuration.</summary>
    public const string UnadaptedPrefix = "dynamo-import-";

    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    // A replay has no backpressure, so it is requested in ranges of this many sequence numbers.
    private const int PageSize = 500;

    private readonly PersistenceExtension _plugins = Akka.Persistence.Persistence.Instance.Apply(system);

    /// <summary>Returns a reader of the events as they are stored.</summary>
    /// <remarks>A journal always applies its adapters, so this starts a second instance that has none.</remarks>
    public PluginReader WithoutAdapters()
    {
        var section = new HoconObject();
        foreach (var (name, value) in system.Settings.Config.GetConfig(journal).Root.GetObject().Items)
            section.Items[name] = value;
        if (!section.Items.Remove("event-adapter-bindings")) return this;
        var root = new HoconValue();
        root.AppendValue(section);
        var id = UnadaptedPrefix + journal.Replace('.', '_');
        if (!system.Settings.Config.HasPath(id)) system.Settings.InjectTopLevelFallback(root.AtKey(id));
        return new PluginReader(system, id, snapshotStore);
    }

    public async Task<long> Highest(string id, CancellationToken cancel) =>
        (await Replay(id, from: 1, to: 0, max: 0, cancel).ConfigureAwait(false)).Highest;

    /// <summary>Streams the events whose sequence numbers are above one bound and at most another.</summary>
    public IAsyncEnumerable<IPersistentRepresentation> Events(
        string id, long after, long to, CancellationToken cancel) =>
        Pages(id, after, to, cancel).SelectMany(static page => page);

    /// <summary>Streams the same as <see cref="Events"/>, in lists that are not empty.</summary>
    public async IAsyncEnumerable<List<IPersistentRepresentation>> Pages(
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
            if (events.Count > 0) yield return events;
        }
    }

    /// <summary>Returns the latest snapshot with at most the given sequence number, or null.</summary>
    public async Task<SelectedSnapshot?> Snapshot(string id, long to, CancellationToken cancel)
    {
        if (snapshotStore is null || to < 0) return null;
        var response = await _plugins.SnapshotStoreFor(snapshotStore)
            .Ask<object>(new LoadSnapshot(id, new SnapshotSelectionCriteria(to), to), Timeout, cancel)
            .ConfigureAwait(false);
        return response is LoadSnapshotFailed failed ? throw failed.Cause : ((LoadSnapshotResult)response).Snapshot;
    }

    private async Task<Replayed> Replay(string id, long from, long to, long max, CancellationToken cancel)
    {
        var done = new TaskCompletionSource<Replayed>(TaskCreationOptions.RunContinuationsAsynchronously);
        var collector = system.ActorOf(Props.Create(() => new Collector(done)).WithDeploy(Deploy.Local));
        try
        {
            _plugins.JournalFor(journal).Tell(new ReplayMessages(from, to, max, id, collector), collector);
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
