using Dynamo.Actors.Testing;
using Dynamo.Core;
using static Dynamo.Actors.Tests.Requests;

namespace Dynamo.Actors.Tests;

/// <summary>The threads on which API calls resume.</summary>
public sealed class InlineCallsTests : IAsyncLifetime
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly Key Item = Key.Of("b", "k");

    private LoopbackCluster Cluster { get; } = LoopbackCluster.Of(1);

    private DynamoSystem Node => Cluster[1];

    public Task InitializeAsync() => Cluster.StartAll();

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Theory]
    [InlineData(true, InlineCalls.MaxValueBytes, true)]
    [InlineData(true, InlineCalls.MaxValueBytes + 1, false)]
    [InlineData(false, 1, false)]
    public async Task Only_a_short_call_on_a_small_value_resumes_inline(bool isShort, int bytes, bool isInline)
    {
        Assert.IsType<Stored>(await Node.Execute(Put(Item, new string('v', bytes))));

        Assert.Equal(isInline, await AfterGet(isShort, static () => InlineCalls.IsInCall));
    }

    [Fact]
    public async Task A_call_that_begins_at_the_end_of_an_inline_call_moves_to_the_thread_pool()
    {
        var isInline = true;
        Task Next() => Task.FromResult(isInline = InlineCalls.IsInCall);

        await await AfterGet(isShort: true, () => Node.RunCall(Next, isShort: false));

        Assert.False(isInline);
    }

    [Fact]
    public async Task A_call_on_a_stopped_node_fails()
    {
        await Node.ActorSystem.Terminate();
        Task<Outcome>? get = null;

        await Node.RunCall(() => get = Node.Execute(Get(Item)), isShort: true).WaitAsync(Timeout);

        Assert.IsType<NotReady>(await get!);
    }

    // Evaluates a function where a get resumes. One that has completed at once does not resume, and is repeated.
    private async Task<T> AfterGet<T>(bool isShort, Func<T> evaluate)
    {
        List<T> results = [];
        async Task Call()
        {
            var get = Node.Execute(Get(Item));
            var beganOn = Thread.CurrentThread;
            var resumed = get.ContinueWith(
                _ =>
                {
                    if (beganOn != Thread.CurrentThread) results.Add(evaluate());
                },
                CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            beganOn = null;
            await resumed;
        }

        await Eventually("a get has resumed", async () =>
        {
            await Task.Run(() => Node.RunCall(Call, isShort));
            return results.Count > 0;
        });
        return results[0];
    }
}
