using Akka.Actor;
using Akka.TestKit.Xunit2;
using Dynamo.Embedded;

namespace Dynamo.Client.Tests.Watching;

/// <summary>Watches through <see cref="WatchBucket"/> messages.</summary>
public sealed class SubscriptionTests() : TestKit("""
    akka.loglevel = ERROR
    akka.test.single-expect-default = 60 s
    """)
{
    [Fact]
    public async Task An_event_is_sent_only_after_the_previous_one_is_acknowledged()
    {
        await using var cluster = await WatchedCluster.Start();
        await using var client = cluster.Connect();
        client.Actor.Tell(new WatchBucket("b"), TestActor);
        var started = ExpectMsg<WatchNotification>(static n => n.Event.Kind == WatchEventKind.Started);
        var subscription = LastSender;
        await client.WriteAsync("b", "k", 1);
        // Once another watch has seen the change, a subscription that did not wait would have seen it too.
        Assert.Equal("k", (await client.WatchAsync("b", null, started.Event.Cursor).FirstAsync()).Key);
        subscription.Tell(new Identify(1), TestActor);
        ExpectMsg<ActorIdentity>();
        subscription.Tell(WatchAck.Instance, TestActor);
        Assert.Equal("k", ExpectMsg<WatchNotification>().Event.Key);
    }

    [Fact]
    public async Task A_subscription_ends_with_its_subscriber_on_request_on_a_rejection_and_with_the_client()
    {
        await using var cluster = await WatchedCluster.Start();
        var client = cluster.Connect();
        var subscriber = CreateTestProbe();
        client.Actor.Tell(new WatchBucket("b"), subscriber);
        subscriber.ExpectMsg<WatchNotification>();
        var orphaned = Watch(subscriber.LastSender);
        Sys.Stop(subscriber);
        ExpectTerminated(orphaned);

        client.Actor.Tell(new WatchBucket("b"), TestActor);
        ExpectMsg<WatchNotification>();
        var cancelled = Watch(LastSender);
        client.Actor.Tell(new UnwatchBucket("b"), TestActor);
        ExpectTerminated(cancelled);

        client.Actor.Tell(new WatchBucket("other"), TestActor);
        Assert.IsType<DynamoException>(ExpectMsg<WatchFailed>().Cause);

        client.Actor.Tell(new WatchBucket("b"), TestActor);
        ExpectMsg<WatchNotification>();
        await client.DisposeAsync();
        Assert.IsType<ObjectDisposedException>(ExpectMsg<WatchFailed>().Cause);
    }
}
