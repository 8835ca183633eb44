namespace Dynamo.Core;

/// <summary>The throttle that reduces background work when it would delay client requests.</summary>
/// <remarks>
/// It sets the fraction of their configured rates at which anti-entropy, transfers, hint delivery and reaping run. The
/// fraction is halved while requests queue up or the store falls behind, and rises by 0.1 per window otherwise. Under
/// client load it is capped at a quarter, since a slowdown from one millisecond to two would not show up as queueing.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 6.5, where the feedback comes from lock contention, disk
/// latencies and timeouts.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class BackgroundPace
{
    /// <summary>The minimum fraction, which ensures that background work finishes.</summary>
    public const double Floor = 0.05;

    /// <summary>The maximum fraction while the request rate exceeds <see cref="Asked"/>.</summary>
    public const double WhileAsked = 0.25;

    /// <summary>The load threshold, in requests per second, above which the node counts as busy.</summary>
    public const int Asked = 40;

    /// <summary>The minimum interval between adjustments of the fraction.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromMilliseconds(250);

    private const double IncreaseStep = 0.1;
    private readonly NodeSettings _settings;
    private Instant _windowStart;
    private int _samples, _slowSamples;
    private bool _isStoreBehind;
    private double _share = 1;

    /// <summary>Creates a throttle that starts at the full rate.</summary>
    public BackgroundPace(NodeSettings settings) => _settings = settings;

    /// <summary>The fraction of its configured rate that background work may use, <see cref="Floor"/> to 1.</summary>
    public double Share => Math.Min(_share, Limit);

    /// <summary>An upper bound on <see cref="Share"/> from load that these requests do not show.</summary>
    internal double Limit { get; set; } = 1;

    /// <summary>The time at which to call <see cref="OnTime"/> if no request arrives.</summary>
    public Instant Deadline => _share < 1 ? _windowStart + (Window * 2) : Instant.Never;

    /// <summary>Records the queueing delay of a client request.</summary>
    /// <param name="lag">The delay; see <see cref="AdmissionControl.OnLag"/>.</param>
    /// <param name="backlog">The number of writes queued in the store.</param>
    /// <param name="now">The current time.</param>
    public void OnLag(TimeSpan lag, int backlog, Instant now)
    {
        _samples++;
        if (lag > _settings.BackgroundTarget) _slowSamples++;
        _isStoreBehind |= backlog > _settings.MaxStoreBacklog / 8;
        if (now - _windowStart >= Window) EndWindow(now);
    }

    /// <summary>Raises the fraction for each window that has passed without requests.</summary>
    public void OnTime(Instant now)
    {
        while (_share < 1 && now - _windowStart >= Window * 2) EndWindow(_windowStart + Window);
    }

    private void EndWindow(Instant now)
    {
        var isBusy = _samples > Asked * Math.Max((now - _windowStart).TotalSeconds, Window.TotalSeconds);
        var ceiling = isBusy ? WhileAsked : 1;
        // Back off if more than 2% of requests were delayed, since latency targets are set at higher percentiles.
        _share = _isStoreBehind || _slowSamples * 50 > _samples
            ? Math.Clamp(_share / 2, Floor, ceiling) : Math.Min(ceiling, _share + IncreaseStep);
        _windowStart = now;
        _samples = _slowSamples = 0;
        _isStoreBehind = false;
    }
}
