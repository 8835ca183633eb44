using Akka.Actor;
using Akka.Dispatch;

namespace Dynamo.Client.Tests;

/// <summary>The threads that requests run on.</summary>
public sealed class RequestThreadsTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData(0.5, 1, 1)]
    [InlineData(0.5, 2, 1)]
    [InlineData(0.5, 8, 4)]
    [InlineData(0.01, 8, 1)]
    [InlineData(2, 4, 8)]
    public void The_thread_count_follows_the_cores_and_the_setting_and_is_at_least_one(double perCore, int cores, int count) =>
        Assert.Equal(count, RequestThreadsConfigurator.CountOf(perCore, cores));

    [Fact]
    public void One_thread_runs_tasks_in_submission_order_including_nested_tasks()
    {
        var threads = new RequestThreads("test", 1);
        using var done = new ManualResetEventSlim();
        var seen = new List<(int Step, int Thread)>();
        threads.Execute(new Step(() =>
        {
            See(1);
            threads.Execute(new Step(() => See(3)));
            threads.Execute(new Step(done.Set));
            See(2);
        }));
        Assert.True(done.Wait(TestTimeout));
        Assert.Equal([1, 2, 3], seen.Select(static s => s.Step));
        Assert.Single(seen.Select(static s => s.Thread).Distinct());
        threads.Shutdown();

        void See(int step) => seen.Add((step, Environment.CurrentManagedThreadId));
    }

    [Fact]
    public void Two_threads_work_at_the_same_time()
    {
        var threads = new RequestThreads("test", 2);
        using var together = new Barrier(2);
        using var done = new CountdownEvent(2);
        for (var i = 0; i < 2; i++)
            threads.Execute(new Step(() =>
            {
                if (together.SignalAndWait(TestTimeout)) done.Signal();
            }));
        Assert.True(done.Wait(TestTimeout * 2));
        threads.Shutdown();
    }

    [Fact]
    public void Shutdown_completes_queued_tasks_and_rejects_new_ones()
    {
        var threads = new RequestThreads("test", 1);
        using var begin = new ManualResetEventSlim();
        using var done = new ManualResetEventSlim();
        threads.Execute(new Step(() => begin.Wait(TestTimeout)));
        threads.Execute(new Step(done.Set));
        threads.Shutdown();
        Assert.Throws<RejectedExecutionException>(() => threads.Execute(new Step(static () => { })));
        begin.Set();
        Assert.True(done.Wait(TestTimeout));
    }

    [Fact]
    public void A_lent_thread_runs_its_own_and_follow_up_tasks_and_is_then_released()
    {
        var threads = new RequestThreads("test", 1);
        using var hold = new ManualResetEventSlim();
        using var isHeld = new ManualResetEventSlim();
        // Keep the only worker thread busy.
        threads.Execute(new Step(() =>
        {
            isHeld.Set();
            hold.Wait(TestTimeout);
        }));
        Assert.True(isHeld.Wait(TestTimeout));
        var seen = new List<(int Step, int Thread)>();
        threads.Lend(() =>
        {
            See(1);
            threads.Execute(new Step(() =>
            {
                See(2);
                threads.Execute(new Step(() => See(3)));
            }));
        });
        Assert.Equal([(1, Environment.CurrentManagedThreadId), (2, Environment.CurrentManagedThreadId), (3, Environment.CurrentManagedThreadId)], seen);
        using var done = new ManualResetEventSlim();
        threads.Execute(new Step(() =>
        {
            See(4);
            done.Set();
        }));
        hold.Set();
        Assert.True(done.Wait(TestTimeout));
        Assert.NotEqual(Environment.CurrentManagedThreadId, seen[^1].Thread);
        threads.Shutdown();

        void See(int step) => seen.Add((step, Environment.CurrentManagedThreadId));
    }

    [Fact]
    public void Tasks_beyond_the_limit_of_a_lent_thread_run_on_the_pool()
    {
        var threads = new RequestThreads("test", 1);
        using var done = new CountdownEvent(1_000);
        threads.Lend(() =>
        {
            for (var i = 0; i < 1_000; i++) threads.Execute(new Step(() => done.Signal()));
        });
        Assert.True(done.Wait(TestTimeout));
        threads.Shutdown();
    }

    [Fact]
    public void Tasks_queued_by_an_action_that_throws_still_run()
    {
        var threads = new RequestThreads("test", 1);
        using var done = new ManualResetEventSlim();
        Assert.Throws<InvalidDataException>(() => threads.Lend(() =>
        {
            threads.Execute(new Step(done.Set));
            throw new InvalidDataException();
        }));
        Assert.True(done.Wait(TestTimeout));
        threads.Shutdown();
    }

    [Fact]
    public async Task Each_actor_system_has_its_own_request_threads()
    {
        using var first = ActorSystem.Create("first", PrivateActorSystem.Settings("127.0.0.1"));
        using var second = ActorSystem.Create("second", PrivateActorSystem.Settings("127.0.0.1"));
        var (ofFirst, ofSecond) = (RequestThreads.Of(first, ClientProtocol.Dispatcher), RequestThreads.Of(second, ClientProtocol.Dispatcher));
        Assert.NotNull(ofFirst);
        Assert.NotNull(ofSecond);
        Assert.NotSame(ofFirst, ofSecond);
        Assert.Null(RequestThreads.Of(first, "akka.actor.default-dispatcher"));
        await first.Terminate();
        await second.Terminate();
    }

    private sealed class Step(Action act) : IRunnable
    {
        public void Run() => act();

        public void Execute() => act();
    }
}
