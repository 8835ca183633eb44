namespace Dynamo.Client.Tests;

/// <summary>Adaptive concurrency of multi-key calls against a cluster with an in-flight limit.</summary>
public sealed class ManyTests
{
    private int _inFlight, _maxInFlight, _rejected;

    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    [InlineData(100)]
    public async Task Every_request_eventually_succeeds_however_low_the_limit_is(int limit)
    {
        var results = new List<(int Index, bool IsRejected)>();
        await foreach (var result in Requests(Enumerable.Range(0, 2000), limit)) results.Add(result);
        Assert.Equal(Enumerable.Range(0, 2000), results.Select(static a => a.Index).Order());
        Assert.DoesNotContain(results, static a => a.IsRejected);
        // Rejections also cost work, so their number must be bounded.
        Assert.InRange(_rejected, 0, 1000);
        Assert.InRange(_maxInFlight, 1, 256);
    }

    [Fact]
    public async Task No_more_requests_are_sent_when_the_consumer_stops_reading()
    {
        var requested = 0;
        await foreach (var _ in Requests(Endless(), 100))
            if (requested > 500) break;
        Assert.InRange(requested, 500, 900);

        IEnumerable<int> Endless()
        {
            while (true) yield return requested++;
        }
    }

    [Fact]
    public async Task A_request_rejected_until_its_timeout_returns_the_rejection()
    {
        var results = new List<(int Index, bool IsRejected)>();
        await foreach (var result in Requests([1], 0, TimeSpan.FromMilliseconds(50))) results.Add(result);
        Assert.Equal([(0, true)], results);
        Assert.InRange(_rejected, 1, 100);
    }

    [Fact]
    public void The_window_halves_once_per_burst_of_rejections()
    {
        var window = new ConcurrencyWindow();
        var sent = Enumerable.Range(0, 32).Select(_ => window.Begin()).ToList();
        foreach (var number in sent) window.OnRejection(number);
        Assert.Equal(16, window.Size);
        window.OnRejection(window.Begin());
        Assert.Equal(8, window.Size);
        for (var i = 0; i < 16; i++) window.OnResponse();
        Assert.Equal(9, window.Size);
    }

    private IAsyncEnumerable<(int Index, bool Answer)> Requests(IEnumerable<int> items, int limit, TimeSpan? timeout = null) =>
        new MultiKeyExecutor<int, bool>(
            items, (_, _) => Ask(limit), static isRejected => isRejected, timeout ?? TimeSpan.FromMinutes(1),
            TimeProvider.System).Execute(default);

    private async Task<bool> Ask(int limit)
    {
        var now = Interlocked.Increment(ref _inFlight);
        InterlockedMax(now);
        try
        {
            if (now > limit)
            {
                Interlocked.Increment(ref _rejected);
                return true;
            }

            // Avoid xUnit's shared threads: other tests may block them for seconds, and all other requests would be
            // rejected meanwhile.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return false;
        }
        finally
        {
            Interlocked.Decrement(ref _inFlight);
        }
    }

    private void InterlockedMax(int now)
    {
        for (var max = _maxInFlight; now > max; max = _maxInFlight) Interlocked.CompareExchange(ref _maxInFlight, now, max);
    }
}
