using Akka.Actor;
using Akka.Persistence;
using Dynamo.Persistence;

namespace Dynamo.Client.Tests.Journal;

/// <summary>The events that an entity has applied, including those of its snapshot.</summary>
internal sealed record EntityState(string[] Events, long SequenceNr);

/// <summary>A persistent actor whose state is the list of its events.</summary>
internal sealed class Entity : ReceivePersistentActor
{
    private readonly List<string> _events = [];
    private readonly TaskCompletionSource _recovered;
    private IActorRef _caller = ActorRefs.Nobody;
    private Exception? _rejection;

    public Entity(string id, string journal, string snapshotStore)
        : this(id, null, new TaskCompletionSource(), null) =>
        (JournalPluginId, SnapshotPluginId) = (journal, snapshotStore);

    public Entity(string id, Recovery? recovery, TaskCompletionSource recovered, Func<Task>? onSnapshot)
    {
        PersistenceId = id;
        Recovery = recovery ?? Recovery.Default;
        _recovered = recovered;
        Recover<SnapshotOffer>(offer =>
        {
            _events.AddRange(((string)offer.Snapshot).Split(',', StringSplitOptions.RemoveEmptyEntries));
            // Blocking is the only way to delay the replay that follows.
            onSnapshot?.Invoke().GetAwaiter().GetResult();
        });
        Recover<string>(_events.Add);
        Recover<RecoveryCompleted>(_ => recovered.SetResult());
        Command<Action<Entity>>(action =>
        {
            _caller = Sender;
            action(this);
        });
        Command<SaveSnapshotFailure>(failure => Reply(failure.Cause));
        Command<DeleteSnapshotsFailure>(failure => Reply(failure.Cause));
        Command<DeleteMessagesFailure>(failure => Reply(failure.Cause));
        CommandAny(_ => Reply(null));
    }

    public override string PersistenceId { get; }

    public override Recovery Recovery { get; }

    public IActorRef Reference => Self;

    /// <summary>Persists groups of events in one call to the journal, each atomically.</summary>
    public void Write(IEnumerable<string[]> groups)
    {
        _rejection = null;
        foreach (var group in groups) PersistAllAsync(group, _events.Add);
        DeferAsync(0, _ => Reply(_rejection));
    }

    public void Snapshot() => SaveSnapshot(string.Join(',', _events));

    public void Reply(Exception? failure) =>
        _caller.Tell(failure is null ? new EntityState([.. _events], LastSequenceNr) : new Status.Failure(failure));

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => _rejection = cause;

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => Reply(cause);

    protected override void OnRecoveryFailure(Exception reason, object? message = null) =>
        _recovered.TrySetException(reason);
}

/// <summary>The commands of an <see cref="Entity"/>. Each throws the failure or rejection that it causes.</summary>
internal sealed class EntityRef(IActorRef actor)
{
    /// <summary>Returns an event of which two fill a chunk.</summary>
    public static string Large(int number) => $"{number}:".PadRight(1_500, 'x');

    /// <summary>Asserts that an operation fails with a fault, and returns the message.</summary>
    public static async Task<string> Fails(PersistenceFault fault, Task operation)
    {
        var failure = await Assert.ThrowsAsync<DynamoPersistenceException>(() => operation);
        Assert.Equal(fault, failure.Fault);
        return failure.Message;
    }

    public Task<EntityState> State() => Run(static entity => entity.Reply(null));

    public Task<EntityState> Persist(params string[] events) => Run(entity => entity.Write([events]));

    /// <summary>Persists the <see cref="Large"/> events with the given numbers, one write at a time.</summary>
    public async Task PersistLarge(int first, int last)
    {
        for (var number = first; number <= last; number++) await Persist(Large(number));
    }

    public Task<EntityState> Delete(long to) => Run(entity => entity.DeleteMessages(to));

    public Task<EntityState> Snapshot() => Run(static entity => entity.Snapshot());

    public Task<EntityState> Run(Action<Entity> action) => actor.Ask<EntityState>(action, DefaultLimit);
}
