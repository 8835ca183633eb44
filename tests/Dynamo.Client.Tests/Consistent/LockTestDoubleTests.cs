using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Client.Tests.Consistent;

/// <summary>Test doubles of locks and data types, as an application's unit tests would use them.</summary>
public sealed class LockTestDoubleTests
{
    [Fact]
    public async Task A_fake_lock_is_acquired_and_disposed_like_a_real_one()
    {
        var handle = new FakeHandle();
        DistributedLock fake = new FakeLock(handle);
        await using (var held = await fake.AcquireAsync())
        {
            Assert.Equal((42, true), (held.FencingToken, held.IsHeld));
        }

        Assert.False(handle.IsHeld);
    }

    [Fact]
    public async Task In_memory_data_types_behave_as_in_a_cluster()
    {
        var data = new InMemoryDataTypes();
        var cart = data.Set("carts", "ann");
        await cart.AddAsync(["milk", "bread"]);
        var seen = await cart.GetAsync();
        await cart.AddAsync("milk");
        await cart.AsOf(seen).RemoveAsync(["milk", "bread"]);
        Assert.Equal(["milk"], await cart.GetAsync());

        var person = data.Map("crm", "people", "ann");
        await person.UpdateAsync(static p => p.Register("city").Assign("Oslo"));
        await person.UpdateAsync(static p => p.Register("city").Assign("Bergen"));
        Assert.Equal("Bergen", (await person.GetAsync()).Register("city"));

        var visits = data.Counter("visits", "home");
        await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => Task.Run(() => visits.IncrementAsync())));
        Assert.Equal(20, await visits.GetAsync());
        Assert.Empty(await new InMemoryDataTypes().Set("carts", "ann").GetAsync());
    }

    [Fact]
    public async Task In_memory_data_types_fail_on_request_without_changing_anything()
    {
        var data = new InMemoryDataTypes { Failure = new Overloaded("Busy.") };
        var fault = await Assert.ThrowsAsync<DynamoException>(() => data.Set("carts", "ann").AddAsync("milk"));
        Assert.Equal((Key.Of("carts", "ann"), data.Failure), (fault.Key, fault.Outcome));
        data.Failure = null;
        Assert.Empty(await data.Set("carts", "ann").GetAsync());
    }

    private sealed class FakeLock(LockHandle handle) : DistributedLock
    {
        public override Task<LockHandle?> TryAcquireAsync(CancellationToken cancellationToken = default) =>
            Task.FromResult<LockHandle?>(handle);
    }

    private sealed class FakeHandle : LockHandle
    {
        private bool _isReleased;

        public override long FencingToken => 42;

        public override bool IsHeld => !_isReleased;

        public override Task ReleaseAsync()
        {
            _isReleased = true;
            return Task.CompletedTask;
        }
    }
}
