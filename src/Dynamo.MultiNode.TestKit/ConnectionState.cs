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
    // Akka's own token bucket would let bursts through.
    private sealed class Throttled(int bytesPerSecond) : ThrottleMode
    {
        public override (ThrottleMode, bool) TryConsumeTokens(long nanoTimeOfSend, int tokens) => (this, false);

        public override TimeSpan TimeToAvailable(long currentNanoTime, int tokens) =>
            TimeSpan.FromSeconds((double)tokens / bytesPerSecond);
    }
}
