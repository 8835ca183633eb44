using Akka.Remote.Transport;

namespace Dynamo.MultiNode.TestKit;

/// <summary>The state of one direction of the connection between two nodes.</summary>
/// <param name="BytesPerSecond">The bandwidth; 0 if the connection is cut, null if it is unlimited.</param>
internal readonly record struct ConnectionState(int? BytesPerSecond)
{
    public static ConnectionState Open => default;

    public static ConnectionState Cut => new(0);

    public ThrottleMode ToMode() => BytesPerSecond switch
    {
        null => Unthrottled.Instance,
        0 => Blackhole.Instance,
        var rate => new Throttled(rate.Value),
    };

    // Delays each inbound message by its transmission time, so that messages arrive one at a time as on a real network.
    // Akka's own token bucket would let a message of any size through at once.
    private sealed class Throttled(int bytesPerSecond, TimeSpan lastArrival = default) : ThrottleMode
    {
        // Akka waits for a timer before each delayed message, and a node's timer ticks every 50 ms. Messages may use
        // this much of the past as transmission time, or the connection would carry only one message per tick.
        private static readonly TimeSpan MaxCatchUp = TimeSpan.FromMilliseconds(100);

        // Akka calls this twice per message. On receipt, false makes it queue the message and discard the new mode. On
        // delivery, it ignores the flag and keeps the new mode.
        public override (ThrottleMode, bool) TryConsumeTokens(long nanoTimeOfSend, int tokens) => (
            new Throttled(bytesPerSecond, WithinCatchUp(lastArrival + TimeToSend(tokens), nanoTimeOfSend)), false);

        public override TimeSpan TimeToAvailable(long currentNanoTime, int tokens) =>
            WithinCatchUp(lastArrival, currentNanoTime) + TimeToSend(tokens) - FromNanoseconds(currentNanoTime);

        private static TimeSpan WithinCatchUp(TimeSpan time, long nanoTime)
        {
            var earliest = FromNanoseconds(nanoTime) - MaxCatchUp;
            return time > earliest ? time : earliest;
        }

        private static TimeSpan FromNanoseconds(long time) => new(time / TimeSpan.NanosecondsPerTick);

        private TimeSpan TimeToSend(int bytes) => TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
    }
}
