using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Dynamo.Core;
using Dynamo.Http;
using Google.Protobuf;

namespace Dynamo.Riak;

/// <summary>A frame header.</summary>
/// <param name="Code">The message code; see <see cref="MessageCodes"/>.</param>
/// <param name="Length">The message length, in bytes.</param>
internal readonly record struct RiakFrameHeader(byte Code, long Length);

/// <summary>Reads and writes length-prefixed frames, with bounded memory and timeouts.</summary>
/// <remarks>
/// <code>
///   4 bytes  length of the rest, big-endian      1 byte  code      the message
/// </code>
/// A client that is sending a frame or reading a response must make progress within <see cref="IoTimeout"/>.
/// An authenticated client may stay idle between frames indefinitely.
/// </remarks>
internal sealed class Frames(PipeReader input, PipeWriter output, TimeProvider time)
{
    private const int HeaderBytes = 5, ChunkBytes = 16 << 10;

    /// <summary>The timeout for each read or write.</summary>
    public static readonly TimeSpan IoTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Encodes a short reply as a complete frame.</summary>
    public static byte[] Of(Reply reply)
    {
        var message = reply.Message?.ToByteArray() ?? [];
        var frame = new byte[HeaderBytes + message.Length];
        BinaryPrimitives.WriteInt32BigEndian(frame, message.Length + 1);
        frame[HeaderBytes - 1] = reply.Code;
        message.CopyTo(frame, HeaderBytes);
        return frame;
    }

    /// <summary>Reads the next frame header. Returns null at the end of the connection.</summary>
    /// <param name="mayIdle">Whether to wait indefinitely for the frame to start.</param>
    /// <exception cref="TimeoutException">The client stalled in mid-frame, or was idle for too long.</exception>
    public async ValueTask<RiakFrameHeader?> Next(bool mayIdle = true)
    {
        if (await ReadAtLeast(HeaderBytes, applyTimeout: !mayIdle).ConfigureAwait(false) is not { } buffer) return null;
        var head = new byte[HeaderBytes];
        buffer.Slice(0, HeaderBytes).CopyTo(head);
        input.AdvanceTo(buffer.GetPosition(HeaderBytes));
        var length = BinaryPrimitives.ReadUInt32BigEndian(head);
        // A frame without a code is invalid.
        return length == 0 ? null : new RiakFrameHeader(head[^1], length - 1L);
    }

    /// <summary>Reads the current frame's message. Returns null if the connection ends first.</summary>
    /// <exception cref="InvalidProtocolBufferException">
    /// The message is malformed. The frame is still consumed.
    /// </exception>
    /// <inheritdoc cref="Next" path="/exception"/>
    public async ValueTask<T?> Message<T>(RiakFrameHeader head, MessageParser<T> parser)
        where T : class, IMessage<T>
    {
        if (head.Length == 0) return parser.ParseFrom(ReadOnlySequence<byte>.Empty);
        if (await ReadAtLeast((int)head.Length, applyTimeout: true).ConfigureAwait(false) is not { } buffer) return null;
        var message = buffer.Slice(0, head.Length);
        try
        {
            return parser.ParseFrom(message);
        }
        finally
        {
            input.AdvanceTo(message.End);
        }
    }

    /// <summary>Discards the current frame's message. Returns false if the connection ends first.</summary>
    /// <inheritdoc cref="Next" path="/exception"/>
    public async ValueTask<bool> Skip(RiakFrameHeader head)
    {
        for (var left = head.Length; left > 0;)
        {
            if (await ReadAtLeast(1, applyTimeout: true).ConfigureAwait(false) is not { } buffer) return false;
            var taken = Math.Min(left, buffer.Length);
            input.AdvanceTo(buffer.GetPosition(taken));
            left -= taken;
        }

        return true;
    }

    /// <summary>Sends a message. Returns false if the client is gone.</summary>
    /// <exception cref="TimeoutException">The client has stopped reading.</exception>
    public async ValueTask<bool> Send(byte code, IMessage? message = null)
    {
        var size = message?.CalculateSize() ?? 0;
        var head = output.GetSpan(HeaderBytes);
        BinaryPrimitives.WriteInt32BigEndian(head, size + 1);
        head[HeaderBytes - 1] = code;
        output.Advance(HeaderBytes);
        if (size <= ChunkBytes)
        {
            message?.WriteTo(output);
            return await Flush().ConfigureAwait(false);
        }

        // Write large messages in chunks, so that the timeout applies to each chunk.
        var bytes = message.ToByteArray();
        for (var at = 0; at < size; at += ChunkBytes)
        {
            output.Write(bytes.AsSpan(at, Math.Min(ChunkBytes, size - at)));
            if (!await Flush().ConfigureAwait(false)) return false;
        }

        return true;
    }

    private async ValueTask<bool> Flush()
    {
        var sending = output.FlushAsync();
        var sent = sending.IsCompletedSuccessfully ? sending.Result : await sending.AsTask().WaitAsync(IoTimeout, time).ConfigureAwait(false);
        return !sent.IsCompleted && !sent.IsCanceled;
    }

    // Waits for at least this many bytes. Returns null if the connection closes or the server stops first.
    private async ValueTask<ReadOnlySequence<byte>?> ReadAtLeast(int bytes, bool applyTimeout)
    {
        while (true)
        {
            var reading = input.ReadAsync();
            var read = reading.IsCompletedSuccessfully ? reading.Result
                : applyTimeout ? await reading.AsTask().WaitAsync(IoTimeout, time).ConfigureAwait(false)
                : await reading.ConfigureAwait(false);
            if (read.Buffer.Length >= bytes) return read.Buffer;
            applyTimeout |= !read.Buffer.IsEmpty;
            input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            if (read.IsCompleted || read.IsCanceled) return null;
        }
    }
}

/// <summary>Message codes. A successful response's code is the request's code plus one.</summary>
/// <remarks>Bucket type requests use the response codes of the corresponding bucket requests.</remarks>
internal static class MessageCodes
{
    public const byte Error = 0, Ping = 1, GetClientId = 3, SetClientId = 5, GetServerInfo = 7, Get = 9, Put = 11,
        Delete = 13, ListBuckets = 15,
        ListKeys = 17, GetBucket = 19, SetBucket = 21, MapReduce = 23, Index = 25, Search = 27, ResetBucket = 29,
        GetBucketType = 31, SetBucketType = 32, Preflist = 33, UpdateCounter = 50,
        GetCounter = 52, FetchData = 80, UpdateData = 82, Authenticate = 253, StartTls = 255;

    /// <summary>Returns the permission that a message requires, or null if it is not supported.</summary>
    public static Right? RequiredRight(byte code) => code switch
    {
        Ping or Authenticate or StartTls => Right.None,
        GetClientId or SetClientId or GetServerInfo or Get or ListBuckets or ListKeys or GetBucket or GetBucketType or Preflist
            or GetCounter or FetchData or MapReduce or Index or Search => Right.Read,
        Put or Delete or UpdateCounter or UpdateData => Right.Write,
        SetBucket or ResetBucket or SetBucketType => Right.Administer,
        _ => null,
    };
}

/// <summary>Converts Riak's quorum fields, where the largest uint values mean one, quorum, all and default.</summary>
/// <param name="bucket">The bucket's properties.</param>
/// <param name="n">
/// The request's n_val, or 0 for the bucket's. Symbolic quorums are resolved against it, but all of the bucket's
/// replicas are still read and written.
/// </param>
internal sealed class RiakQuorums(BucketProperties bucket, uint n = 0)
{
    private const uint One = uint.MaxValue - 1, Quorum = uint.MaxValue - 2, All = uint.MaxValue - 3,
        Default = uint.MaxValue - 4;

    // Stays symbolic, so that reading the properties returns "one" rather than 1.
    private static readonly QuorumSize SymbolicOne = QuorumSize.TryParse("one", out var one) ? one : QuorumSize.One;

    /// <summary>Whether a quorum exceeded n_val, or the request's n_val exceeded the bucket's.</summary>
    public bool ExceedsNVal { get; private set; } = n > bucket.NVal;

    /// <summary>Decodes a quorum field. An unset field falls back to the bucket's quorum.</summary>
    public QuorumSize Read(bool isSet, uint raw, QuorumSize bucketDefault)
    {
        if (isSet && raw < Default)
        {
            ExceedsNVal |= raw > (n == 0 ? (uint)bucket.NVal : n);
            return ExceedsNVal ? default : QuorumSize.Of((int)raw);
        }

        var size = default(QuorumSize);
        if (isSet) TryRead(raw, out size);
        if (n == 0 || ExceedsNVal) return size;
        return QuorumSize.Of(Math.Min(size.Or(bucketDefault).Resolve((int)n), (int)n));
    }

    /// <summary>Decodes r or w, treating 0 as unset because some clients send it by default.</summary>
    public QuorumSize ReadNonZero(bool isSet, uint raw, QuorumSize bucketDefault) =>
        Read(isSet && raw > 0, raw, bucketDefault);

    /// <summary>Decodes node_confirms, which has no fallback.</summary>
    public QuorumSize ReadConfirms(bool isSet, uint raw) => isSet ? Read(isSet, raw, default) : default;

    /// <summary>Encodes a bucket's quorum.</summary>
    public static uint Write(QuorumSize size) =>
        size.ToString() == SymbolicOne.ToString() ? One
        : size.Number is { } number ? (uint)number
        : size == QuorumSize.All ? All : Quorum;

    /// <summary>Attempts to decode a bucket's quorum.</summary>
    public static bool TryRead(uint raw, out QuorumSize size)
    {
        size = raw switch
        {
            One => SymbolicOne,
            Quorum => QuorumSize.Quorum,
            All => QuorumSize.All,
            <= QuorumSize.MaxNumber => QuorumSize.Of((int)raw),
            _ => default,
        };
        return !size.IsDefault || raw == Default;
    }
}
