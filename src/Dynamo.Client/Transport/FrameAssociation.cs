using System.Buffers;
using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace Dynamo.Client;

/// <summary>One connection of <see cref="SocketTransport"/>, in plain text or with TLS whose handshake is over.</summary>
/// <remarks>A frame leaves on the thread that writes it, as long as the kernel takes it. Only when too much waits does <see cref="Write"/> return false, and Akka waits.</remarks>
internal sealed class FrameAssociation : AssociationHandle, IDisposable
{
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(5), DrainTimeout = TimeSpan.FromSeconds(2);
    private readonly SocketTransport _transport;
    private readonly Stream _stream;
    private readonly FrameReader _frames;
    private readonly FrameSender _sender;
    private readonly Action _tell;
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly object _gate = new();
    private IHandleEventListener? _listener;
    private bool _isClosed, _isCalling;
    private volatile bool _isReading, _isFinishing;

    /// <summary>A connection that nobody reads yet.</summary>
    /// <param name="transport">Its transport.</param>
    /// <param name="stream">The connection, which is its own from now on.</param>
    /// <param name="local">This end.</param>
    /// <param name="remote">The other end.</param>
    /// <param name="hasCalled">Whether this system has made the connection.</param>
    /// <param name="first">What was read of it already.</param>
    public FrameAssociation(SocketTransport transport, Stream stream, Address local, Address remote, bool hasCalled, ReadOnlySpan<byte> first = default)
        : base(local, remote)
    {
        (_transport, _stream, _isCalling) = (transport, stream, hasCalled);
        _frames = new FrameReader(transport.MostFrameBytes);
        _sender = new FrameSender(stream, transport.MostPending, () => End(DisassociateInfo.Shutdown), HalfClose);
        first.CopyTo(_frames.GetMemory().Span);
        _frames.Advance(first.Length);
        _tell = Tell;
    }

    /// <summary>Reads as soon as somebody listens.</summary>
    public void Begin() => ReadHandlerSource.Task.ContinueWith(
        static (listener, self) => ((FrameAssociation)self!).Begin(listener.Result),
        this, default, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);

    /// <summary>Like <see cref="Begin()"/>, but blocks the calling thread; see <see cref="InboundStream"/>.</summary>
    public void ReadOnThisThread()
    {
        var listener = ReadHandlerSource.Task;
        Task.WaitAny(listener, _closed.Task);
        if (listener.IsCompletedSuccessfully) Begin(listener.Result);
        else Begin();
    }

    /// <inheritdoc/>
    public override bool Write(ByteString payload) => _sender.Write(default, payload.Span);

    /// <summary>Closes the connection when what was written has arrived, or in a few seconds; what comes meanwhile is dropped.</summary>
    public Task Close()
    {
        _isFinishing = true;
        _sender.Finish();
        EndIn(CloseTimeout);
        return _closed.Task;
    }

    /// <inheritdoc/>
    [Obsolete("Akka.NET calls it; what is asked for here is Close.")]
    public override void Disassociate() => Close();

    /// <summary>Closes the connection at once.</summary>
    public void Dispose() => End(DisassociateInfo.Unknown);

    private void Begin(IHandleEventListener listener)
    {
        bool isClosed;
        lock (_gate)
        {
            _listener = listener;
            isClosed = _isClosed;
        }

        if (isClosed)
        {
            Tell(listener, DisassociateInfo.Unknown);
            return;
        }

        _isReading = true;
        _ = Read();
    }

    private async Task Read()
    {
        try
        {
            while (await _stream.ReadAsync(_frames.GetMemory()).ConfigureAwait(false) is > 0 and var read)
            {
                _frames.Advance(read);
                _transport.Deliver(_tell);
            }

            End(DisassociateInfo.Unknown);
        }
        catch (Exception fault) when (IsOfConnection(fault))
        {
            End(DisassociateInfo.Shutdown);
        }
        catch (Exception fault) when (fault is InvalidDataException or RejectedExecutionException)
        {
            // Something else than Akka speaks there, or this system has ended.
            if (_isCalling && fault is InvalidDataException) _transport.Tell(RemoteAddress, null, Answered.WhatSpeaks(_frames.Unread));
            End(DisassociateInfo.Unknown);
        }
    }

    // All that was written has left. A connection that is closed while something lies unread in it is reset, and the other end loses what it has not read
    // yet: so it is told that nothing more comes, and closes.
    private void HalfClose()
    {
        try
        {
            if (_isReading)
            {
                if (_stream is SslStream tls) _ = tls.ShutdownAsync().ContinueWith(static ended => _ = ended.Exception, TaskScheduler.Default);
                else ((NetworkStream)_stream).Socket.Shutdown(SocketShutdown.Send);
                EndIn(DrainTimeout);
                return;
            }
        }
        catch (Exception fault) when (IsOfConnection(fault))
        {
            // It has ended already.
        }

        End(DisassociateInfo.Unknown);
    }

    private void EndIn(TimeSpan time)
    {
        if (!_closed.Task.IsCompleted) Task.Delay(time).ContinueWith(_ => End(DisassociateInfo.Unknown), TaskScheduler.Default);
    }

    // Ends it, once.
    private void End(DisassociateInfo why)
    {
        IHandleEventListener? listener;
        lock (_gate)
        {
            if (_isClosed) return;
            _isClosed = true;
            listener = _listener;
        }

        _transport.Forget(this);
        _sender.Dispose();
        _stream.Dispose();
        _closed.TrySetResult();
        if (listener is not null) Tell(listener, why);
    }

    private void Tell()
    {
        while (_frames.TryRead(out var payload))
        {
            if (payload.Length == 0 || _isFinishing) continue;
            if (_isCalling)
            {
                _isCalling = false;
                if (Answered.Sender(payload) is { } sender) _transport.Tell(RemoteAddress, sender, "");
            }

            _listener!.Notify(new InboundPayload(ByteString.CopyFrom(payload)));
        }
    }

    private static void Tell(IHandleEventListener listener, DisassociateInfo why)
    {
        try
        {
            listener.Notify(new Disassociated(why));
        }
        catch (RejectedExecutionException)
        {
            // The system has ended, and nobody is left to be told.
        }
    }

    private static bool IsOfConnection(Exception fault) => fault is IOException or SocketException or ObjectDisposedException or InvalidOperationException;
}

/// <summary>Takes frames out of the bytes of a connection, however these were cut on their way. Not thread-safe.</summary>
/// <remarks>
/// <code>
///   | length, 4 bytes, little-endian | payload | length | payload ...
/// </code>
/// </remarks>
/// <param name="mostBytes">The longest payload.</param>
internal sealed class FrameReader(int mostBytes)
{
    /// <summary>Bytes of the length before each frame.</summary>
    public const int HeadBytes = 4;

    private const int LeastRoom = 16 * 1024;
    private byte[] _buffer = new byte[64 * 1024];
    private int _from;
    private int _to;

    /// <summary>What has come and was not taken out yet.</summary>
    public ReadOnlySpan<byte> Unread => _buffer.AsSpan(_from, _to - _from);

    /// <summary>Room for what comes next; call it before each reading.</summary>
    public Memory<byte> GetMemory()
    {
        if (_from == _to) _from = _to = 0;
        if (_buffer.Length - _to >= LeastRoom) return _buffer.AsMemory(_to);
        // What is left of a frame moves to the front, and to a larger place when that frame asks for one.
        var left = _to - _from;
        var needed = Math.Max(_buffer.Length, (left >= HeadBytes ? HeadBytes + Length() : 0) + LeastRoom);
        var buffer = needed > _buffer.Length ? GC.AllocateUninitializedArray<byte>(needed) : _buffer;
        _buffer.AsSpan(_from, left).CopyTo(buffer);
        (_buffer, _from, _to) = (buffer, 0, left);
        return _buffer.AsMemory(_to);
    }

    /// <summary>So many bytes were read into the room.</summary>
    public void Advance(int bytes) => _to += bytes;

    /// <summary>The next whole frame; it stays until the next call of <see cref="GetMemory"/>.</summary>
    /// <exception cref="InvalidDataException">A frame is longer than any may be.</exception>
    public bool TryRead(out ReadOnlySpan<byte> payload)
    {
        payload = default;
        if (_to - _from < HeadBytes) return false;
        var length = Length();
        if (_to - _from - HeadBytes < length) return false;
        payload = _buffer.AsSpan(_from + HeadBytes, length);
        _from += HeadBytes + length;
        return true;
    }

    private int Length()
    {
        var length = BinaryPrimitives.ReadInt32LittleEndian(_buffer.AsSpan(_from));
        return length >= 0 && length <= mostBytes
            ? length
            : throw new InvalidDataException($"A frame of {unchecked((uint)length)} bytes has come; at most {mostBytes} are allowed.");
    }
}

/// <summary>
/// Sends frames over a connection: each on the thread that writes it, as long as the kernel takes it. Thread-safe.
/// </summary>
/// <remarks>
/// What the kernel does not take waits, and goes with everything that came to wait beside it. One thread at a time
/// sends; the others leave theirs to it. Long payloads are not copied.
/// </remarks>
/// <param name="stream">The connection, which is not its own to close.</param>
/// <param name="mostPending">Bytes that may wait before <see cref="Write"/> refuses.</param>
/// <param name="broken">Called when nothing more can leave.</param>
/// <param name="finished">Called when all has left that was written before <see cref="Finish"/>.</param>
internal sealed class FrameSender(Stream stream, int mostPending, Action broken, Action? finished = null) : IDisposable
{
    private const int MostKeptBytes = 1024 * 1024, MostCopiedBytes = 64 * 1024;
    private readonly object _gate = new();
    private ArrayBufferWriter<byte> _waiting = new();
    private ArrayBufferWriter<byte> _leaving = new();
    private readonly Queue<(byte[] First, byte[] Second)> _behind = [];
    private ReadOnlyMemory<byte> _rest;
    private long _bytesBehind;
    private bool _isSending, _isFinishing, _isDisposed;

    /// <summary>
    /// Sends a frame whose payload is in two parts; false, and nothing done, when too much waits or it is closed.
    /// </summary>
    public bool Write(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        lock (_gate)
        {
            if (_isFinishing || IsFull) return false;
            Append(first, second);
            if (_isSending) return true;
            _isSending = true;
        }

        _ = Send();
        return true;
    }

    /// <summary>
    /// As <see cref="Write"/> for a frame that those of <see cref="Write"/> may pass: one such leaves with whatever else
    /// waits. They keep their order among themselves.
    /// </summary>
    /// <param name="first">The payload's beginning; it and the rest are not changed any more.</param>
    /// <param name="second">Its rest.</param>
    public bool WriteBehind(byte[] first, byte[] second)
    {
        lock (_gate)
        {
            if (_isFinishing || IsFull) return false;
            _behind.Enqueue((first, second));
            _bytesBehind += second.Length;
            if (_isSending) return true;
            _isSending = true;
        }

        _ = Send();
        return true;
    }

    /// <summary>Takes nothing more, and sends what waits.</summary>
    public void Finish()
    {
        lock (_gate)
        {
            if (_isFinishing) return;
            _isFinishing = true;
            if (_isSending) return;
        }

        finished?.Invoke();
    }

    /// <summary>Takes and sends nothing more.</summary>
    public void Dispose()
    {
        lock (_gate) _isDisposed = _isFinishing = true;
    }

    private async Task Send()
    {
        try
        {
            while (Take() is { IsEmpty: false } bytes) await stream.WriteAsync(bytes).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is IOException or InvalidOperationException)
        {
            broken();
        }
    }

    // What is to be sent next, valid until the next call; empty when nothing waits.
    private ReadOnlyMemory<byte> Take()
    {
        lock (_gate)
        {
            // The rest of the frame that has begun to leave.
            if (!_rest.IsEmpty && !_isDisposed)
            {
                var rest = _rest;
                _rest = default;
                return rest;
            }

            if (_leaving.Capacity <= MostKeptBytes) _leaving.ResetWrittenCount();
            else _leaving = new ArrayBufferWriter<byte>();
            if (_behind.TryDequeue(out var next))
            {
                _bytesBehind -= next.Second.Length;
                if (next.Second.Length > MostCopiedBytes) _rest = next.Second;
                Append(next.First, _rest.IsEmpty ? next.Second : [], _rest.Length);
            }

            if (_waiting.WrittenCount > 0 && !_isDisposed)
            {
                (_waiting, _leaving) = (_leaving, _waiting);
                return _leaving.WrittenMemory;
            }

            _isSending = false;
            if (!_isFinishing) return default;
        }

        finished?.Invoke();
        return default;
    }

    private bool IsFull => _waiting.WrittenCount + _bytesBehind > mostPending;

    // A frame, or its beginning, when more bytes are to follow.
    private void Append(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, int more = 0)
    {
        var length = first.Length + second.Length;
        var to = _waiting.GetSpan(FrameReader.HeadBytes + length);
        BinaryPrimitives.WriteInt32LittleEndian(to, length + more);
        first.CopyTo(to[FrameReader.HeadBytes..]);
        second.CopyTo(to[(FrameReader.HeadBytes + first.Length)..]);
        _waiting.Advance(FrameReader.HeadBytes + length);
    }
}
