using Akka.Actor;
using Akka.Event;
using Dynamo.Core;

namespace Dynamo.Client;

/// <content>The actor API: commands pass the sequencer, then the router, and end in a reply to their sender.</content>
internal sealed partial class ClientActor
{
    private readonly KeySequencer<IActorRef, PendingCommand> _sequencer = new();

    private void OnCommand(DynamoCommand command, Instant now)
    {
        var pending = new PendingCommand(this, Sender, command);
        if ((command.Validate() ?? _router.RejectIfFull()) is { } rejection)
            Reply(pending, rejection);
        else if (_sequencer.StartOrQueue(Sender, command.Key, pending, command.Timeout ?? _options.Timeout, now))
            Start(pending, now);
    }

    private void Start(PendingCommand pending, Instant now) =>
        _router.Request(pending.Command.ToRequest(), pending, now, _effects, (pending.Command as Get)?.Coordinate);

    private void OnCompleted(PendingCommand pending, Outcome outcome)
    {
        Reply(pending, outcome);
        if (_isFallback) Context.Parent.Tell(new CompletedByFallback(pending));
        else StartNext(pending);
    }

    private void StartNext(PendingCommand completed)
    {
        // A command from before an actor restart is not in this instance's queues.
        if (!ReferenceEquals(completed.Owner, this)) return;
        var now = _clock.Now;
        if (_sequencer.Complete(completed.Sender, completed.Command.Key, now, Reply) is { } next) Start(next, now);
    }

    private void Reply(PendingCommand pending, Outcome outcome)
    {
        var reply = new DynamoReply(pending.Command, outcome);
        if (reply is { Siblings.Length: > 1, Command: not Increment }
            && _options.Resolvers.TryGetValue(pending.Command.Key.Bucket, out var resolver))
            reply = reply with { Resolver = resolver };
        pending.Sender.Tell(reply, Self);
    }

    private sealed record PendingCommand(object Owner, IActorRef Sender, DynamoCommand Command);

    /// <summary>Notice from the client of the linked cluster that it has replied to a command.</summary>
    private sealed record CompletedByFallback(PendingCommand Pending)
        : INoSerializationVerificationNeeded, IDeadLetterSuppression;
}
