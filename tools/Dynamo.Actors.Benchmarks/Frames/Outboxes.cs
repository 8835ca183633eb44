using Akka.Actor;
using Dynamo.Core;

namespace Dynamo.Actors.Benchmarks.Frames;

/// <summary>Buffers entries of one kind for one destination actor.</summary>
internal sealed class Outbox(IActorRef to, FrameKind kind)
{
    // Well below Akka.Remote's frame of 128,000 bytes.
    private const int FullBytes = 48 << 10;
    private readonly WireWriter _entries = new(4096);

    /// <summary>The writer for the next entry.</summary>
    public WireWriter Entries => _entries;

    /// <summary>Whether a flush is already scheduled for this outbox.</summary>
    public bool IsWaiting { get; set; }

    public bool IsFull => _entries.Length >= FullBytes;

    public void Flush(IActorRef self)
    {
        if (_entries.Length == 0) return;
        to.Tell(new Frame(kind, _entries.ToArray()), self);
        _entries.Clear();
    }
}

/// <summary>
/// An actor's outboxes. They are flushed by a message that the actor sends to itself, after the messages already in its
/// mailbox.
/// </summary>
internal sealed class Outboxes(IActorRef self)
{
    private readonly List<Outbox> _waiting = [];
    private readonly Dictionary<IActorRef, Outbox> _replies = [];

    /// <summary>Returns the outbox for responses to a sender.</summary>
    public Outbox Towards(IActorRef sender, FrameKind kind)
    {
        if (!_replies.TryGetValue(sender, out var outbox)) _replies.Add(sender, outbox = new Outbox(sender, kind));
        return outbox;
    }

    /// <summary>Sends or schedules an outbox after an entry has been written to it.</summary>
    public void Written(Outbox outbox)
    {
        if (outbox.IsFull)
        {
            outbox.Flush(self);
            return;
        }

        if (outbox.IsWaiting) return;
        outbox.IsWaiting = true;
        _waiting.Add(outbox);
        if (_waiting.Count == 1) self.Tell(Flush.Instance, ActorRefs.NoSender);
    }

    /// <summary>Handles the <see cref="Flush"/> message.</summary>
    public void OnFlush()
    {
        foreach (var outbox in _waiting)
        {
            outbox.IsWaiting = false;
            outbox.Flush(self);
        }

        _waiting.Clear();
    }
}

/// <summary>The message by which an actor flushes its outboxes.</summary>
internal sealed class Flush
{
    public static readonly Flush Instance = new();

    private Flush()
    {
    }
}
