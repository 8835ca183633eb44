using Akka.Actor;
using Akka.Event;
using Dynamo.Client;

namespace ActorClient;

internal sealed record RecordVisit;

internal sealed record GetVisitCount;

internal sealed record VisitCount(Int128 Total);

/// <summary>An actor that keeps the number of visits to one page in a Dynamo counter.</summary>
internal sealed class VisitCounter : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(25);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<long, IActorRef> _readers = [];
    private long _lastTag;

    /// <summary>Creates the actor.</summary>
    /// <param name="store">The selection of a node's command actor, or <see cref="DynamoClient.Actor"/>.</param>
    /// <param name="page">The key of the counter.</param>
    public VisitCounter(ICanTell store, string page)
    {
        Receive<RecordVisit>(_ => store.Tell(new Increment("visits", page), Self));

        // This actor's commands for one key run in order, so the read includes the increments sent before it.
        Receive<GetVisitCount>(_ =>
        {
            var tag = ++_lastTag;
            _readers.Add(tag, Sender);
            store.Tell(new Get("visits", page) { Tag = tag }, Self);
            // Akka.Remote delivers at most once, so the reply may never arrive.
            Timers.StartSingleTimer(tag, new NoReply(tag), Timeout);
        });

        Receive<DynamoReply>(OnReply);
        Receive<NoReply>(late => Respond(late.Tag, new Status.Failure(new TimeoutException("No reply from Dynamo."))));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private void OnReply(DynamoReply reply)
    {
        if (reply.Tag is long tag)
        {
            Respond(tag, reply.IsSuccess
                ? new VisitCount(reply.Count ?? 0)
                : new Status.Failure(new InvalidOperationException(reply.Outcome.Message)));
        }
        else if (!reply.IsSuccess)
        {
            // An increment is not idempotent, so it is not retried.
            _log.Error("A visit may not have been counted. {0}", reply.Outcome.Message);
        }
    }

    private void Respond(long tag, object response)
    {
        Timers.Cancel(tag);
        if (_readers.Remove(tag, out var reader)) reader.Tell(response);
    }

    private sealed record NoReply(long Tag);
}
