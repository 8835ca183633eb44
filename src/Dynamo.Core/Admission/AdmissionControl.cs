namespace Dynamo.Core;

/// <summary>A node's adaptive concurrency limit, above which requests are rejected (load shedding).</summary>
/// <remarks>
/// The limit follows the <i>lag</i>: the time from a request's arrival until the local replica has responded. That
/// covers only this node's queues (mailboxes, the store's writer, the CPU), so a slow or failed peer, which fewer
/// requests would not help, causes no rejections.
/// <para>
/// The limit falls by a third while the lag is too high, never below the configured minimum. Otherwise it rises by a
/// tenth per window, even if it is not reached, so that an old limit does not reject the next burst. Samples arrive
/// late, so a faster rule applies meanwhile: while the latest lag exceeds twice the target, the limit is the minimum.
/// A sudden burst is still admitted, since none of it has waited yet.
/// </para>
/// Forwarded requests were already admitted by another node and have consumed work. They get twice the limit, so that
/// new requests are rejected first.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 6.5, which limits only background work.
/// Differs: client requests are limited too, since beyond the cluster's capacity queues only grow.
/// </remarks>
public sealed class AdmissionControl
{
    /// <summary>The minimum interval between adjustments of the limit.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromMilliseconds(100);

    // A process pause spoils a single window, whereas overload persists, so several windows in a row must be slow.
    private const int MinSamples = 20;
    private const int MaxSlowWindows = 2;
    private readonly NodeSettings _settings;
    private Instant _windowStart;
    private int _samples, _slowSamples, _peakOpen, _slowWindows;
    private int _limit;
    private bool _isLagging;

    /// <summary>Creates a controller that starts at the configured maximum.</summary>
    public AdmissionControl(NodeSettings settings)
    {
        _settings = settings;
        _limit = settings.MaxRequestsInFlight;
    }

    /// <summary>The current limit on requests awaiting a response.</summary>
    public int Limit => _isLagging ? Floor : _limit;

    /// <summary>The higher limit that applies when admitting a request forwarded by another node.</summary>
    public int ForwardedLimit => (int)Math.Min(Limit * 2L, _settings.MaxRequestsInFlight);

    /// <summary>Returns the rejection for a request that node <paramref name="self"/> has shed.</summary>
    public static Overloaded Refusal(NodeId self) => new(
        $"{self} is overloaded: too many requests are in flight. The request had no effect; retry in a second.");

    /// <summary>Records the queueing delay of a request, and adjusts the limit at the end of a window.</summary>
    /// <param name="lag">The time from arrival until the local replica responded or proved unneeded.</param>
    /// <param name="open">The number of requests awaiting a response.</param>
    /// <param name="now">The current time.</param>
    public void OnLag(TimeSpan lag, int open, Instant now)
    {
        _samples++;
        _isLagging = lag > _settings.QueueTarget * 2 && open > Floor;
        if (lag > _settings.QueueTarget) _slowSamples++;
        _peakOpen = Math.Max(_peakOpen, open);
        if (_samples < MinSamples || now - _windowStart < Window) return;
        // A window is slow if more than 10% of its samples exceed the target.
        _slowWindows = _slowSamples * 10 > _samples ? _slowWindows + 1 : 0;
        if (_slowWindows >= MaxSlowWindows) _limit = Math.Max(Floor, Math.Min(_limit, _peakOpen) * 2 / 3);
        else if (_slowWindows == 0) _limit = (int)Math.Min(_settings.MaxRequestsInFlight, _limit + Math.Max(1L, _limit / 10));
        _windowStart = now;
        _samples = _slowSamples = _peakOpen = 0;
    }

    private int Floor => Math.Min(_settings.MinRequestsInFlight, _settings.MaxRequestsInFlight);
}

/// <summary>The throttle that reduces background work when it would delay client requests.</summary>
/// <remarks>
/// It sets the fraction of their configured rates at which anti-entropy, transfers, hint delivery and reaping run. The
/// fraction is halved while requests queue up or the store falls behind, and rises by 0.1 per window otherwise. Under
/// client load it is capped at a quarter, since a slowdown from one millisecond to two would not show up as queueing.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 6.5, where the feedback comes from lock contention, disk
/// latencies and timeouts.
/// </remarks>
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
    private bool _isBehind;

    /// <summary>Creates a throttle that starts at the full rate.</summary>
    public BackgroundPace(NodeSettings settings) => _settings = settings;

    /// <summary>The fraction of its configured rate that background work may use, <see cref="Floor"/> to 1.</summary>
    public double Share { get; private set; } = 1;

    /// <summary>The time at which to call <see cref="OnTime"/> if no request arrives.</summary>
    public Instant Deadline => Share < 1 ? _windowStart + (Window * 2) : Instant.Never;

    /// <summary>Records the queueing delay of a client request.</summary>
    /// <param name="lag">The delay; see <see cref="AdmissionControl.OnLag"/>.</param>
    /// <param name="backlog">The number of writes queued in the store.</param>
    /// <param name="now">The current time.</param>
    public void OnLag(TimeSpan lag, int backlog, Instant now)
    {
        _samples++;
        if (lag > _settings.BackgroundTarget) _slowSamples++;
        _isBehind |= backlog > _settings.MaxStoreBacklog / 8;
        if (now - _windowStart >= Window) EndWindow(now);
    }

    /// <summary>Raises the fraction for each window that has passed without requests.</summary>
    public void OnTime(Instant now)
    {
        while (Share < 1 && now - _windowStart >= Window * 2) EndWindow(_windowStart + Window);
    }

    private void EndWindow(Instant now)
    {
        var ceiling = _samples > Asked * Math.Max((now - _windowStart).TotalSeconds, Window.TotalSeconds) ? WhileAsked : 1;
        // Back off if more than 2% of requests were delayed, since latency targets are set at higher percentiles.
        Share = _isBehind || _slowSamples * 50 > _samples ? Math.Clamp(Share / 2, Floor, ceiling) : Math.Min(ceiling, Share + IncreaseStep);
        _windowStart = now;
        _samples = _slowSamples = 0;
        _isBehind = false;
    }
}
