using System.Buffers.Binary;

namespace Dynamo.Client.Tests;

/// <summary>Reassembly of frames from a byte stream that is split at arbitrary points.</summary>
public sealed class FrameReaderTests
{
    private const int MaxFrameLength = 128_000;

    [Fact]
    public void Frames_are_reassembled_wherever_the_stream_is_split()
    {
        int cutHeads = 0, cutBodies = 0, severalAtOnce = 0, empty = 0, longest = 0;
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            // Half of the runs have short frames, cut into pieces of a few bytes.
            var isFine = seed % 2 == 0;
            var frames = Enumerable.Range(0, random.Next(1, 40)).Select(_ => AnyFrame(random, isFine)).ToList();
            empty += frames.Count(static f => f.Length == 0);
            longest += frames.Count(static f => f.Length == MaxFrameLength);
            var bytes = frames.SelectMany(Framed).ToArray();
            var reader = new FrameReader(MaxFrameLength);
            var seen = new List<byte[]>();
            for (var at = 0; at < bytes.Length;)
            {
                var buffer = reader.GetMemory();
                Assert.True(buffer.Length > 0, "The reader returned an empty buffer.");
                var count = Math.Min(Math.Min(buffer.Length, bytes.Length - at), isFine ? random.Next(1, 8) : random.Next(1, 100_000));
                bytes.AsSpan(at, count).CopyTo(buffer.Span);
                reader.Advance(count);
                at += count;
                var before = seen.Count;
                while (reader.TryRead(out var payload)) seen.Add(payload.ToArray());
                severalAtOnce += seen.Count - before > 1 ? 1 : 0;
                var partialBytes = at - seen.Sum(static f => f.Length + FrameReader.PrefixBytes);
                cutHeads += partialBytes is > 0 and < FrameReader.PrefixBytes ? 1 : 0;
                cutBodies += partialBytes > FrameReader.PrefixBytes ? 1 : 0;
            }

            Assert.Equal(frames.Select(Convert.ToHexString), seen.Select(Convert.ToHexString));
        }

        Assert.True(
            cutHeads > 500 && cutBodies > 500 && severalAtOnce > 200 && empty > 50 && longest > 50,
            $"Too few cases: {cutHeads} cut heads, {cutBodies} cut bodies, {severalAtOnce} times several at once, {empty} empty, {longest} of the longest.");
    }

    [Theory]
    [InlineData(1024, 64 * 1024)]
    [InlineData(int.MaxValue, 256 * 1024)]
    public void The_buffer_grows_to_a_limit_only_if_reads_fill_it(int bytesPerRead, int expectedSize)
    {
        var reader = new FrameReader(MaxFrameLength);
        for (var i = 0; i < 8; i++)
        {
            // Zeros are a sequence of empty frames.
            var buffer = reader.GetMemory().Span;
            var read = buffer[..Math.Min(buffer.Length, bytesPerRead)];
            read.Clear();
            reader.Advance(read.Length);
            while (reader.TryRead(out _)) { }
        }

        Assert.Equal(expectedSize, reader.GetMemory().Length);
    }

    [Theory]
    [InlineData(MaxFrameLength + 1)]
    [InlineData(int.MaxValue)]
    [InlineData(-1)]
    [InlineData(int.MinValue)]
    [InlineData(0x20544547)] // "GET "
    public void An_invalid_frame_length_is_rejected_before_a_buffer_is_allocated(int length)
    {
        var reader = new FrameReader(MaxFrameLength);
        BinaryPrimitives.WriteInt32LittleEndian(reader.GetMemory().Span, length);
        reader.Advance(FrameReader.PrefixBytes);
        Assert.Throws<InvalidDataException>(() => reader.TryRead(out _));
    }

    private static byte[] AnyFrame(Random random, bool isShort)
    {
        var frame = new byte[random.Next(10) switch
        {
            0 => 0, < 7 => random.Next(1, 100), _ when isShort => random.Next(1, 500), 7 => MaxFrameLength, _ => random.Next(1, MaxFrameLength),
        }];
        random.NextBytes(frame);
        return frame;
    }

    private static byte[] Framed(byte[] frame)
    {
        var framed = new byte[FrameReader.PrefixBytes + frame.Length];
        BinaryPrimitives.WriteInt32LittleEndian(framed, frame.Length);
        frame.CopyTo(framed, FrameReader.PrefixBytes);
        return framed;
    }
}
