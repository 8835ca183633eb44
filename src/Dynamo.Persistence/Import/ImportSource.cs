using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;

namespace Dynamo.Persistence;

/// <summary>Reads the source's events in the form in which the target must store them.</summary>
/// <remarks>
/// The read journal supplies only tags and offsets. It may lag, it does not report the highest sequence number after a
/// deletion, and it need not apply event adapters as a recovery does.
/// </remarks>
internal sealed class ImportSource
{
    private readonly ExtendedActorSystem _system;
    private readonly JournalImport _import;
    private readonly string _target;
    private readonly string? _serializer;
    private readonly EventAdapters _adapters;
    private readonly Lazy<PluginReader> _unadapted;

    public ImportSource(ExtendedActorSystem system, JournalImport import, string targetJournal)
    {
        (_system, _import, _target) = (system, import, targetJournal);
        _serializer = PluginSettings.Of(system, targetJournal).Serializer;
        _adapters = Akka.Persistence.Persistence.Instance.Apply(system).AdaptersFor(targetJournal);
        Plugins = new PluginReader(system, import.SourceJournal, import.SourceSnapshotStore);
        _unadapted = new Lazy<PluginReader>(Plugins.WithoutAdapters);
    }

    public PluginReader Plugins { get; }

    /// <summary>Streams the events whose sequence numbers are above one bound and at most another.</summary>
    /// <exception cref="DynamoPersistenceException">The target would recover an event differently.</exception>
    public async IAsyncEnumerable<StoredEvent> Events(
        string id, long after, long to, [EnumeratorCancellation] CancellationToken cancel)
    {
        await foreach (var page in Plugins.Pages(id, after, to, cancel).ConfigureAwait(false))
        {
            var (first, last) = (page[0].SequenceNr, page[^1].SequenceNr);
            var envelopes = await Envelopes(id, first, last, cancel).ConfigureAwait(false);
            ILookup<long, IPersistentRepresentation>? originals = null;
            foreach (var parts in page.GroupBy(static replayed => replayed.SequenceNr))
            {
                if (envelopes?.ContainsKey(parts.Key) is false)
                    throw EntityImporter.Failed(
                        $"The source's read journal lacks the event {parts.Key}. Check that it reads "
                        + $"{_import.SourceJournal}, and run the import again.");
                var events = parts.Select(part => AsPersisted(part, envelopes?[parts.Key])).ToList();
                if (!Recovers(events, parts, out var cause))
                {
                    // A read adapter that both journals have would be applied twice, so it gets the original event.
                    originals ??= await _unadapted.Value.Events(id, first - 1, last, cancel)
                        .ToLookupAsync(static original => original.SequenceNr, cancellationToken: cancel)
                        .ConfigureAwait(false);
                    events = AsStored(originals[parts.Key], events);
                    if (!Recovers(events, parts, out _)) throw NotRecoverable(parts.First(), cause);
                }

                foreach (var stored in events) yield return stored;
            }
        }
    }

    // A replay returns domain events, which pass through the target's adapters as if they were persisted.
    private StoredEvent AsPersisted(IPersistentRepresentation replayed, EventEnvelope? envelope)
    {
        var adapter = _adapters.Get(replayed.Payload.GetType());
        var adapted = adapter.ToJournal(replayed.Payload);
        var tagged = adapted as Tagged?;
        return new StoredEvent(
            replayed.SequenceNr, replayed.Timestamp, StoredEvent.ImportWriter((envelope?.Offset as Sequence)?.Value),
            adapter.Manifest(replayed.Payload) ?? "",
            [.. (envelope?.Tags ?? []).Union(tagged?.Tags ?? []).Order(StringComparer.Ordinal)],
            Payload.Of(_system, tagged?.Payload ?? adapted, _serializer));
    }

    private List<StoredEvent> AsStored(IEnumerable<IPersistentRepresentation> originals, List<StoredEvent> parts) =>
    [
        .. originals.Select(original => parts[0] with
        {
            Manifest = original.Manifest ?? "",
            Tags = [.. parts.SelectMany(static part => part.Tags).Distinct().Order(StringComparer.Ordinal)],
            Payload = Payload.Of(_system, original.Payload, _serializer),
        }),
    ];

    private bool Recovers(List<StoredEvent> events, IEnumerable<IPersistentRepresentation> parts, out Exception? cause)
    {
        cause = null;
        try
        {
            return events.SelectMany(stored => stored.Adapt(_system, _adapters))
                .SequenceEqual(parts.Select(static part => part.Payload), Payload.Comparer(_system, _serializer));
        }
        catch (Exception fault)
        {
            // An adapter can throw anything when it is given its own output.
            cause = fault;
            return false;
        }
    }

    private DynamoPersistenceException NotRecoverable(IPersistentRepresentation replayed, Exception? cause) => new(
        PersistenceFault.ImportFailed,
        ($"The event {replayed.SequenceNr} ({replayed.Payload.GetType().Name}) would be recovered differently from "
            + $"{_target} than from {_import.SourceJournal}. Give both journals the same event adapters and "
            + $"serializers, which must be deterministic. {cause?.Message}").TrimEnd(),
        cause);

    private async Task<Dictionary<long, EventEnvelope>?> Envelopes(
        string id, long from, long to, CancellationToken cancel)
    {
        if (_import.SourceReadJournal is not { } queries) return null;
        Dictionary<long, EventEnvelope> envelopes = [];
        await queries.CurrentEventsByPersistenceId(id, from, to)
            .RunForeach(envelope => envelopes[envelope.SequenceNr] = envelope, _system.Materializer())
            .WaitAsync(PluginReader.Timeout, cancel).ConfigureAwait(false);
        return envelopes;
    }
}
