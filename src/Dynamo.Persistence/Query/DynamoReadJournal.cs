using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Util;

namespace Dynamo.Persistence;

/// <summary>The Akka.Persistence.Query read journal for events by persistence ID, and for persistence IDs.</summary>
/// <remarks>
/// <code>
/// var queries = system.ReadJournalFor&lt;DynamoReadJournal&gt;(DynamoReadJournal.Identifier);
/// </code>
/// Queries by tag, for all events and for live persistence IDs throw <see cref="NotSupportedException"/>, because they
/// need an order across entities. A stream fails if the cluster is unavailable for longer than the journal's timeout.
/// </remarks>
public sealed class DynamoReadJournal : ICurrentEventsByPersistenceIdQuery, IEventsByPersistenceIdQuery,
    ICurrentPersistenceIdsQuery, IPersistenceIdsQuery, IEventsByTagQuery, ICurrentEventsByTagQuery, IAllEventsQuery,
    ICurrentAllEventsQuery
{
    /// <summary>The plugin ID of the read journal.</summary>
    public const string Identifier = "akka.persistence.query.journal.dynamo";

    private readonly ActorSystem _system;
    private readonly ItemStore _items;
    private readonly EventReader _reader;
    private readonly EventAdapters _adapters;
    private readonly TimeSpan _refreshInterval;

    internal DynamoReadJournal(ActorSystem system, Config config)
    {
        config = config.WithFallback(DefaultConfiguration().GetConfig(Identifier));
        var journal = config.GetString("write-plugin");
        _system = system;
        _items = new ItemStore(system, PluginSettings.Of(system, journal));
        _reader = new EventReader(_items);
        _adapters = Akka.Persistence.Persistence.Instance.Apply(system).AdaptersFor(journal);
        _refreshInterval = config.GetTimeSpan("refresh-interval");
        if (_refreshInterval < TimeSpan.FromMilliseconds(1))
            throw new ConfigurationException($"The refresh-interval is {_refreshInterval}. Set it to at least 1ms.");
    }

    /// <summary>Returns <see cref="DynamoPersistence.DefaultConfig"/>. Akka finds this method by its name.</summary>
    public static Config DefaultConfiguration() => DynamoPersistence.DefaultConfig();

    /// <summary>Streams the events that an entity has when the stream starts, within inclusive bounds.</summary>
    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(
        string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        Events(new EntityKeys(persistenceId), fromSequenceNr, toSequenceNr, isLive: false);

    /// <summary>Streams an entity's events within inclusive bounds, and polls for new ones until the upper.</summary>
    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(
        string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        Events(new EntityKeys(persistenceId), fromSequenceNr, toSequenceNr, isLive: true);

    /// <summary>Streams the ID of each entity that has persisted events, even deleted ones, in no order.</summary>
    /// <remarks>It lists all keys of the bucket first, so reserve it for maintenance tasks.</remarks>
    public Source<string, NotUsed> CurrentPersistenceIds() => Flatten(ReadIds);

    Source<string, NotUsed> IPersistenceIdsQuery.PersistenceIds() => throw Unsupported("PersistenceIds");

    Source<EventEnvelope, NotUsed> IEventsByTagQuery.EventsByTag(string tag, Offset offset) =>
        throw Unsupported("EventsByTag");

    Source<EventEnvelope, NotUsed> ICurrentEventsByTagQuery.CurrentEventsByTag(string tag, Offset offset) =>
        throw Unsupported("CurrentEventsByTag");

    Source<EventEnvelope, NotUsed> IAllEventsQuery.AllEvents(Offset offset) => throw Unsupported("AllEvents");

    Source<EventEnvelope, NotUsed> ICurrentAllEventsQuery.CurrentAllEvents(Offset offset) =>
        throw Unsupported("CurrentAllEvents");

    private static NotSupportedException Unsupported(string query) => new(
        $"The Dynamo journal does not support {query}, because it has no order across entities. Use "
        + "CurrentPersistenceIds and EventsByPersistenceId instead.");

    // The enumerators hold no resources, so a cancelled stream simply abandons its own. The buffer lets the stream
    // complete without further demand.
    private static Source<T, NotUsed> Flatten<T>(Func<IAsyncEnumerable<IEnumerable<T>>> read) => Source
        .UnfoldAsync<IAsyncEnumerator<IEnumerable<T>>?, IEnumerable<T>>(null, async pages =>
        {
            pages ??= read().GetAsyncEnumerator();
            return await pages.MoveNextAsync().ConfigureAwait(false)
                ? Option<(IAsyncEnumerator<IEnumerable<T>>?, IEnumerable<T>)>.Create((pages, pages.Current))
                : Option<(IAsyncEnumerator<IEnumerable<T>>?, IEnumerable<T>)>.None;
        })
        .SelectError(static fault => fault is AggregateException { InnerException: { } cause } ? cause : fault)
        .SelectMany(static page => page)
        .Buffer(2, OverflowStrategy.Backpressure);

    private Source<EventEnvelope, NotUsed> Events(EntityKeys keys, long from, long to, bool isLive) =>
        Flatten(() => ReadEvents(keys, Math.Max(from, 1) - 1, to, isLive));

    private async IAsyncEnumerable<IEnumerable<EventEnvelope>> ReadEvents(
        EntityKeys keys, long position, long to, bool isLive)
    {
        var head = await _reader.ReadHead(keys, _items.NewDeadline()).ConfigureAwait(false);
        while (true)
        {
            var chunks = _reader.Read(keys, head, position, to, skipsDeleted: true);
            await foreach (var events in chunks.ConfigureAwait(false))
                yield return events.SelectMany(stored => ToEnvelopes(keys, stored));
            position = Math.Max(position, head.Highest);
            if (!isLive || position >= to) yield break;
            // Polling continues only if the stream requests another page.
            yield return [];
            await Task.Delay(_refreshInterval).ConfigureAwait(false);
            head = await _reader.ReadStoredHead(keys.Head, _items.NewDeadline()).ConfigureAwait(false);
        }
    }

    private IEnumerable<EventEnvelope> ToEnvelopes(EntityKeys keys, StoredEvent stored)
    {
        var payload = stored.Payload.ToObject(_system);
        return _adapters.Get(payload.GetType()).FromJournal(payload, stored.Manifest).Events.Select(adapted =>
            new EventEnvelope(
                Offset.Sequence(stored.SequenceNr), keys.Id, stored.SequenceNr, adapted, stored.Timestamp,
                stored.Tags));
    }

    private async IAsyncEnumerable<IEnumerable<string>> ReadIds()
    {
        // The listing is read to its end first, because it cannot be resumed after a failure or a slow consumer.
        var heads = await _items.ListKeys(static key => EntityKeys.PartitionOfHead(key) is not null)
            .ConfigureAwait(false);
        foreach (var key in heads)
        {
            var partition = EntityKeys.PartitionOfHead(key)!;
            if (!EntityKeys.IsHash(partition))
            {
                yield return [partition];
                continue;
            }

            var head = await _reader.ReadStoredHead(key, _items.NewDeadline()).ConfigureAwait(false);
            if (head.Highest > 0) yield return [head.HashedId];
        }
    }
}

/// <summary>The class that Akka instantiates for the read journal's configuration section.</summary>
internal sealed class DynamoReadJournalProvider(ExtendedActorSystem system, Config config) : IReadJournalProvider
{
    public IReadJournal GetReadJournal() => new DynamoReadJournal(system, config);
}
