using Akka.Actor;
using Akka.Event;

namespace Dynamo.Client;

/// <summary>Delivers the events of one <see cref="WatchBucket"/>, each after the previous one's ack.</summary>
/// <remarks>It buffers at most one page, so a slow subscriber falls behind the nodes' logs and is reset.</remarks>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "PostStop disposes the field.")]
internal sealed class SubscriptionActor : UntypedActor
{
    private readonly WatchBucket _subscription;
    private readonly IActorRef _subscriber;
    private readonly CancellationTokenSource _stopping = new();
    private readonly IAsyncEnumerator<WatchEvent> _events;
    private State _state;

    public SubscriptionActor(WatchBucket subscription, IActorRef subscriber, WatchPoller poller, TimeProvider time)
    {
        (_subscription, _subscriber) = (subscription, subscriber);
        _events = WatchStream
            .ReadAsync(() => poller.Poll, subscription.Bucket, subscription.Prefix, subscription.Cursor, time, default)
            .GetAsyncEnumerator(_stopping.Token);
    }

    private enum State
    {
        Polling,
        AwaitingAck,
        Ended,
    }

    protected override void PreStart()
    {
        Context.Watch(_subscriber);
        _ = ReadNext(Self);
    }

    protected override void PostStop()
    {
        _stopping.Cancel();
        _stopping.Dispose();
        if (_state == State.Ended) return;
        _subscriber.Tell(new WatchFailed(_subscription, new ObjectDisposedException(typeof(DynamoClient).FullName)));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReadResult { Error: { } error }:
                _subscriber.Tell(new WatchFailed(_subscription, error));
                End();
                break;
            case ReadResult:
                _state = State.AwaitingAck;
                _subscriber.Tell(new WatchNotification(_subscription, _events.Current), Self);
                break;
            case WatchAck when _state == State.AwaitingAck:
                _state = State.Polling;
                _ = ReadNext(Self);
                break;
            case UnwatchBucket unwatch when unwatch.Bucket == _subscription.Bucket && Sender.Equals(_subscriber):
            case Terminated:
                End();
                break;
        }
    }

    private async Task ReadNext(IActorRef self)
    {
        Exception? error = null;
        try
        {
            // The stream is endless, so it either has an event or throws.
            await _events.MoveNextAsync().ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            error = failure;
        }

        self.Tell(new ReadResult(error), ActorRefs.NoSender);
    }

    private void End()
    {
        _state = State.Ended;
        Context.Stop(Self);
    }

    private sealed record ReadResult(Exception? Error) : INoSerializationVerificationNeeded, IDeadLetterSuppression;
}
