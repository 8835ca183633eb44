using Akka.Actor;
using Dynamo.Actors.Testing;
using Dynamo.Core;
using Dynamo.Storage;
using static Dynamo.Actors.Tests.Requests;

namespace Dynamo.Actors.Tests;

/// <summary>Timers follow the monotonic counter, so a state machine's timer is set again after a clock step.</summary>
public sealed class ClockStepTimerTests() : NodeTestKit(new NodeSettings
{
    ReplicaTimeout = TimeSpan.FromMinutes(1),
    RequestTimeout = TimeSpan.FromHours(1),
})
{
    [Fact]
    public async Task A_deadline_that_a_step_has_skipped_is_due_after_the_next_input()
    {
        var time = new ShiftedTime(TimeSpan.Zero);
        using var store = new MemoryEngine();
        var wiring = new NodeWiring(
            Options(Node1), store, new NodeClock(time), new NodeIdentity(7, 1), Task.FromResult(Probes()));
        var coordinator = Sys.ActorOf(Props.Create(() => new CoordinatorActor(wiring)));
        coordinator.Tell(ViewOf(wiring, Node2, Node3));
        var response = new TaskReceiver();
        coordinator.Tell(new Submission(Get(Key.Of("b", "k")), response));
        Probe(wiring.Actors.Peers).ExpectMsg<ToNodes>();

        time.Step(TimeSpan.FromHours(8));
        coordinator.Tell(ViewOf(wiring, Node2, Node3));
        // The timer from before the step would take a minute.
        await Eventually("the request times out", () => response.Task.IsCompleted, TimeSpan.FromSeconds(45));
        Assert.IsType<TimedOut>(await response.Task);
    }
}
