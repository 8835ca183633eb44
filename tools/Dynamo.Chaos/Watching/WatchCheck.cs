namespace Dynamo.Chaos.Watching;

/// <summary>The mirror tests of a run, of which there are none without <c>--watch</c>.</summary>
/// <param name="options">The run's options.</param>
/// <param name="fleet">The nodes.</param>
/// <param name="consistentType">A consistent bucket type in which to mirror a second bucket, or null.</param>
internal sealed class WatchCheck(ChaosOptions options, Fleet fleet, string? consistentType = null) : IDisposable
{
    // It covers the default max-clock-skew, by which expiry is reported late.
    private static readonly TimeSpan SettleTimeout = TimeSpan.FromMinutes(3);

    private readonly List<MirrorTest> _tests = !options.Watch ? []
        : consistentType is null ? [TestOf(fleet, null)]
        : [TestOf(fleet, null), TestOf(fleet, consistentType)];

    /// <summary>Returns settings that report expiry sooner, unless the run's faults need the default skew.</summary>
    public static IReadOnlyList<string> NodeSettings(ChaosOptions options) =>
        options.Watch && !options.Faults.Any(static fault => fault.Clock) ? ["dynamo.expiry.max-clock-skew=5s"] : [];

    /// <inheritdoc cref="MirrorTest.Start"/>
    public async Task Start(CancellationToken cancel)
    {
        for (var i = 0; i < _tests.Count; i++) await _tests[i].Start(options.Seed + 3_000 + (ulong)(100 * i), cancel);
    }

    public Task StopWriting() => Task.WhenAll(_tests.Select(static test => test.StopWriting()));

    /// <inheritdoc cref="MirrorTest.Check"/>
    public async Task<IEnumerable<string>> Check(Action<string> log, CancellationToken cancel) =>
        (await Task.WhenAll(_tests.Select(test => test.Check(SettleTimeout, log, cancel))))
            .SelectMany(static findings => findings);

    public void Dispose() => _tests.ForEach(static test => test.Dispose());

    private static MirrorTest TestOf(Fleet fleet, string? consistentType) => new(new WatchedBucket(
        [.. Enumerable.Range(0, fleet.Count).Select(fleet.Testbed.Url)], fleet.Testbed.HttpHandler(), consistentType));
}
