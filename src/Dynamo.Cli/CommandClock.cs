namespace Dynamo.Cli;

/// <summary>The clock of the running command, from which all of its delays, timeouts and dates come.</summary>
/// <remarks>It follows the flow of execution, so commands that run in one process can have different clocks.</remarks>
internal static class CommandClock
{
    private static readonly AsyncLocal<TimeProvider?> Current = new();

    public static TimeProvider Time
    {
        get => Current.Value ?? TimeProvider.System;
        set => Current.Value = value;
    }

    /// <summary>Creates a source that is canceled after a timeout, or when the given token is.</summary>
    public static CancellationTokenSource TimeoutAfter(TimeSpan timeout, CancellationToken cancel) =>
        new LinkedTimeout(timeout, cancel);

    // CreateLinkedTokenSource always uses the system's clock.
    private sealed class LinkedTimeout : CancellationTokenSource
    {
        private readonly CancellationTokenRegistration _link;

        public LinkedTimeout(TimeSpan timeout, CancellationToken cancel)
            : base(timeout, Time) => _link = cancel.Register(Cancel);

        protected override void Dispose(bool disposing)
        {
            if (disposing) _link.Dispose();
            base.Dispose(disposing);
        }
    }
}
