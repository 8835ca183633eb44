using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The bound on the staleness of cached table definitions.</summary>
public sealed class CatalogCacheTests
{
    private static readonly TableDefinition First = new("orders", "1", new KeyAttribute("pk", AttributeType.S), null);
    private static readonly TableDefinition Second = First with { SchemaVersion = 2 };

    private readonly FakeTimeProvider _time = new();
    private readonly List<TaskCompletionSource<TableDefinition?>> _reads = [];
    private readonly CatalogCache _cache;

    public CatalogCacheTests() => _cache = new CatalogCache(_time, _ =>
    {
        _reads.Add(new TaskCompletionSource<TableDefinition?>());
        return _reads[^1].Task;
    });

    [Fact]
    public async Task A_definition_expires_one_lifetime_after_the_start_of_its_read()
    {
        var slow = _cache.Get("orders");
        _time.Advance(Catalog.CacheLifetime);
        _reads[0].SetResult(First);
        Assert.Same(First, await slow);

        Assert.Same(Second, await GetWhileStored(Second));
    }

    [Fact]
    public async Task A_table_in_use_is_read_again_once_without_delaying_its_calls()
    {
        await GetWhileStored(First);
        Assert.Same(First, await _cache.Get("orders"));
        Assert.Single(_reads);

        _time.Advance(Catalog.CacheLifetime * 0.75);
        Assert.Same(First, await _cache.Get("orders"));
        Assert.Same(First, await _cache.Get("orders"));
        Assert.Equal(2, _reads.Count);
        _reads[1].SetResult(Second);
        await Eventually("the refresh has ended", async () => await _cache.Get("orders") == Second);
    }

    [Fact]
    public async Task A_failed_refresh_does_not_extend_the_lifetime()
    {
        await GetWhileStored(First);
        _time.Advance(Catalog.CacheLifetime * 0.75);
        await _cache.Get("orders");
        _reads[1].SetException(ApiException.Unavailable("No majority."));
        _time.Advance(Catalog.CacheLifetime * 0.25);

        Assert.Same(Second, await GetWhileStored(Second));
    }

    [Fact]
    public async Task Neither_a_missing_nor_a_deleting_table_is_cached()
    {
        Assert.Null(await GetWhileStored(null));
        Assert.Null(await GetWhileStored(First with { IsDeleting = true }));
        Assert.Same(Second, await GetWhileStored(Second));
    }

    [Fact]
    public async Task A_late_response_does_not_replace_a_newer_definition()
    {
        var late = _cache.Get("orders");
        _time.Advance(TimeSpan.FromMilliseconds(1));
        var newer = _cache.Reload("orders");
        _reads[1].SetResult(Second);
        await newer;
        _reads[0].SetResult(First);
        await late;

        Assert.Same(Second, await _cache.Get("orders"));
    }

    [Fact]
    public async Task Calls_share_a_read_in_flight_until_it_is_one_lifetime_old()
    {
        var first = _cache.Get("orders").AsTask();
        _time.Advance(Catalog.CacheLifetime * 0.75);
        var joined = _cache.Get("orders").AsTask();
        _time.Advance(Catalog.CacheLifetime * 0.25);
        var later = _cache.Get("orders").AsTask();

        Assert.Equal(2, _reads.Count);
        _reads[0].SetResult(First);
        _reads[1].SetResult(Second);
        Assert.Same(First, await first);
        Assert.Same(First, await joined);
        Assert.Same(Second, await later);
    }

    [Fact]
    public async Task A_call_does_not_accept_the_absence_of_a_table_from_an_earlier_read()
    {
        var absent = new TaskCompletionSource<TableDefinition?>();
        var reads = new Queue<Task<TableDefinition?>>([absent.Task, Task.FromResult<TableDefinition?>(First)]);
        var cache = new CatalogCache(_time, _ => reads.Dequeue());
        var beforeCreation = cache.Get("orders");
        var afterCreation = cache.Get("orders");
        absent.SetResult(null);

        Assert.Null(await beforeCreation);
        Assert.Same(First, await afterCreation);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_definition_that_was_read_before_a_suspend_is_not_used_after_it(bool isReadInFlight)
    {
        var clock = new SuspendedClock();
        var early = new TaskCompletionSource<TableDefinition?>();
        var reads = new Queue<Task<TableDefinition?>>([early.Task, Task.FromResult<TableDefinition?>(null)]);
        var cache = new CatalogCache(clock, _ => reads.Dequeue());
        if (!isReadInFlight) early.SetResult(First);
        var before = cache.Get("orders");

        clock.WallTime += TimeSpan.FromMinutes(1);
        var after = cache.Get("orders");
        early.TrySetResult(First);

        Assert.Same(First, await before);
        Assert.Null(await after);
    }

    [Fact]
    public async Task A_refresh_that_waits_for_a_frozen_node_delays_no_call()
    {
        var reads = 0;
        var frozen = new TaskCompletionSource<TableDefinition?>();
        var cache = new CatalogCache(_time, _ => ++reads == 2 ? frozen.Task : Task.FromResult<TableDefinition?>(First));

        for (var call = 0; call < 200; call++)
        {
            var get = cache.Get("orders");
            Assert.True(get.IsCompleted, $"Call {call} waits.");
            Assert.Same(First, await get);
            _time.Advance(Catalog.CacheLifetime / 100);
        }

        Assert.InRange(reads, 3, 8);
    }

    private ValueTask<TableDefinition?> GetWhileStored(TableDefinition? stored)
    {
        var get = _cache.Get("orders");
        _reads[^1].TrySetResult(stored);
        return get;
    }

    // The monotonic counter of a suspended machine stands still.
    private sealed class SuspendedClock : TimeProvider
    {
        public DateTimeOffset WallTime { get; set; } = DateTimeOffset.UnixEpoch;

        public override long GetTimestamp() => 0;

        public override DateTimeOffset GetUtcNow() => WallTime;
    }
}
