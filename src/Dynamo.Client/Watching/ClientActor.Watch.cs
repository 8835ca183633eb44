using Akka.Actor;

namespace Dynamo.Client;

/// <content>Subscriptions, each of which is a child actor.</content>
internal sealed partial class ClientActor
{
    private readonly SharedPolls _sharedPolls = new();

    private void OnWatch(WatchBucket watch)
    {
        var subscriber = Sender;
        if (subscriber.IsNobody() || subscriber.Equals(Context.System.DeadLetters))
        {
            Warn("Ignored a WatchBucket without a sender. Send it from the actor that is to receive the events.");
            return;
        }

        var poller = WatchPoller.Of(Self, _asyncRequests, _sharedPolls, _status, _log);
        var props = Props.Create(() => new SubscriptionActor(watch, subscriber, poller, _options.Time));
        Context.ActorOf(props.WithDeploy(Deploy.Local));
    }

    private void OnUnwatch(UnwatchBucket unwatch)
    {
        foreach (var child in Context.GetChildren())
            if (!child.Equals(_fallback)) child.Forward(unwatch);
    }
}
