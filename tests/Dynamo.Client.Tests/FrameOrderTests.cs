namespace Dynamo.Client.Tests;

/// <summary>The order in which frames are sent over a slow connection.</summary>
public sealed class FrameOrderTests
{
    [Fact]
    public void Short_frames_overtake_the_chunks_of_a_large_value_without_starving_them()
    {
        using var slow = new SlowStream();
        using var sender = new FrameSender(slow, 1 << 20, static () => Assert.Fail("The connection failed unexpectedly."));
        for (byte i = 10; i < 13; i++) Assert.True(sender.WriteLowPriority([1], [i]));
        for (byte i = 0; i < 3; i++) Assert.True(sender.Write([2], [i]));
        Assert.Equal([[1, 10]], slow.Take());
        Assert.Equal([[2, 0], [2, 1], [2, 2]], slow.Take());
        Assert.True(sender.Write([2], [4]));
        Assert.Equal([[1, 11]], slow.Take());
        Assert.Equal([[2, 4]], slow.Take());
        Assert.Equal([[1, 12]], slow.Take());
        Assert.Empty(slow.Take());
        Assert.True(sender.Write([2], [3]));
        Assert.Equal([[2, 3]], slow.Take());
    }

    [Fact]
    public void A_long_frame_is_never_interleaved_with_frames_queued_later()
    {
        using var slow = new SlowStream();
        using var sender = new FrameSender(slow, 1 << 20, static () => Assert.Fail("The connection failed unexpectedly."));
        var value = new byte[100_000];
        value[^1] = 7;
        Assert.True(sender.WriteLowPriority([1], value));
        Assert.True(sender.WriteLowPriority([3], value));
        Assert.True(sender.Write([2], [0]));
        Assert.Equal([.. BitConverter.GetBytes(100_001), 1, .. value], slow.TakeBytes());
        Assert.Equal([[2, 0]], slow.Take());
        Assert.Equal([.. BitConverter.GetBytes(100_001), 3, .. value], slow.TakeBytes());
        Assert.Empty(slow.TakeBytes());
    }

    [Fact]
    public void Consecutive_chunks_share_a_write_until_the_connection_is_congested()
    {
        using var slow = new SlowStream();
        using var sender = new FrameSender(slow, 1 << 20, static () => Assert.Fail("The connection failed."));
        for (byte i = 0; i < 3; i++) Assert.True(sender.WriteLowPriority([1], [i], hasMore: i < 2));
        for (byte i = 0; i < 2; i++) Assert.True(sender.WriteLowPriority([2], [i], hasMore: i < 1));
        Assert.Equal([[1, 0], [1, 1], [1, 2]], slow.Take());
        Assert.True(sender.Write([3], [0]));
        Assert.Equal([[2, 0]], slow.Take());
        Assert.Equal([[3, 0]], slow.Take());
        Assert.Equal([[2, 1]], slow.Take());
        Assert.Empty(slow.Take());
    }

    [Fact]
    public void A_chunk_that_waits_for_the_next_is_sent_with_other_frames_and_before_closing()
    {
        using var slow = new SlowStream();
        var finished = 0;
        using var sender = new FrameSender(
            slow, 1 << 20, static () => Assert.Fail("The connection failed."), () => finished++);
        Assert.True(sender.WriteLowPriority([1], [0], hasMore: true));
        Assert.True(sender.Write([2], [0]));
        Assert.Equal([[2, 0]], slow.Take());
        Assert.Equal([[1, 0]], slow.Take());
        Assert.True(sender.WriteLowPriority([1], [1], hasMore: true));
        sender.Finish();
        Assert.Equal(0, finished);
        Assert.Equal([[1, 1]], slow.Take());
        Assert.Equal(1, finished);
    }

    [Fact]
    public void Low_priority_frames_count_towards_the_pending_limit()
    {
        using var slow = new SlowStream();
        using var sender = new FrameSender(slow, 100, static () => Assert.Fail("The connection failed unexpectedly."));
        Assert.True(sender.Write([], [1]));
        Assert.True(sender.WriteLowPriority([], new byte[101]));
        Assert.False(sender.Write([], [1]));
        Assert.False(sender.WriteLowPriority([], [1]));
        Assert.Single(slow.Take());
        Assert.True(sender.Write([], [1]));
    }

    /// <summary>A stream whose writes complete only when the test takes their bytes.</summary>
    private sealed class SlowStream : MemoryStream
    {
        private TaskCompletionSource? _taken;
        private byte[] _bytes = [];

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            _bytes = buffer.ToArray();
            _taken = new TaskCompletionSource();
            return new ValueTask(_taken.Task);
        }

        /// <summary>Completes the current write, which starts the next one, and returns its frames.</summary>
        public List<byte[]> Take()
        {
            var reader = new FrameReader(1000);
            var bytes = TakeBytes();
            bytes.CopyTo(reader.GetMemory());
            reader.Advance(bytes.Length);
            List<byte[]> frames = [];
            while (reader.TryRead(out var frame)) frames.Add(frame.ToArray());
            return frames;
        }

        /// <summary>Like <see cref="Take"/>, but returns the raw bytes.</summary>
        public byte[] TakeBytes()
        {
            var bytes = _bytes;
            _bytes = [];
            // Without a synchronization context the sender continues inline instead of later on another thread.
            var context = SynchronizationContext.Current;
            SynchronizationContext.SetSynchronizationContext(null);
            _taken?.TrySetResult();
            SynchronizationContext.SetSynchronizationContext(context);
            return bytes;
        }
    }
}
