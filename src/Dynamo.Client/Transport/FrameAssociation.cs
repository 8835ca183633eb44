using System.Buffers;
using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace Dynamo.Client;

/// <summary>An Akka.Remote association on one <see cref="SocketTransport"/> connection, with or without TLS.</summary>
/// <remarks><see cref="Write"/> returns false when too much data is queued, which makes Akka back off.</remarks>
internal sealed class FrameAssociation : AssociationHandle, IDisposable
{
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(5), DrainTimeout = TimeSpan.FromSeconds(2);
    private readonly SocketTransport _transport;
    private readonly Stream _stream;
    private readonly FrameReader _frames;
    private readonly FrameSender _sender;
    private readonly Action _deliverFrames;
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly object _gate = new();
    private IHandleEventListener? _listener;
    private bool _isClosed, _awaitsHandshake;
    private volatile bool _isReading, _isFinishing;

    /// <summary>Wraps a connection without starting to read it.</summary>
    /// <param name="transport">The transport.</param>
    /// <param name="stream">The connection, which the association then owns.</param>
    /// <param name="local">The local address.</param>
    /// <param name="remote">The remote address.</param>
    /// <param name="isOutbound">Whether this system opened the connection.</param>
    /// <param name="first">Bytes that have already been read from the connection.</param>
    public FrameAssociation(SocketTransport transport, Stream stream, Address local, Address remote, bool isOutbound, ReadOnlySpan<byte> first = default)
        : base(local, remote)
    {
        (_transport, _stream, _awaitsHandshake) = (transport, stream, isOutbound);
        _frames = new FrameReader(transport.MaxFrameBytes);
        _sender = new FrameSender(stream, transport.MaxPendingBytes, () => End(DisassociateInfo.Shutdown), HalfClose);
        first.CopyTo(_frames.GetMemory().Span);
        _frames.Advance(first.Length);
        _deliverFrames = DeliverFrames;
    }

    /// <summary>Starts reading once Akka has registered a listener.</summary>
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

    /// <summary>Flushes and closes the connection within a few seconds, discarding incoming frames.</summary>
    public Task Close()
    {
        _isFinishing = true;
        _sender.Finish();
        EndAfter(CloseTimeout);
        return _closed.Task;
    }

    /// <inheritdoc/>
    [Obsolete("Only Akka.NET calls this method. Use Close.")]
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
            NotifyClosed(listener, DisassociateInfo.Unknown);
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
                _transport.Deliver(_deliverFrames);
            }

            End(DisassociateInfo.Unknown);
        }
        catch (Exception fault) when (IsConnectionError(fault))
        {
            End(DisassociateInfo.Shutdown);
        }
        catch (Exception fault) when (fault is InvalidDataException or RejectedExecutionException)
        {
            // The peer does not speak Akka.Remote, or this system has terminated.
            if (_awaitsHandshake && fault is InvalidDataException) _transport.PublishAnswered(RemoteAddress, null, Answered.DescribeServer(_frames.Unread));
            End(DisassociateInfo.Unknown);
        }
    }

    // Called when all frames have been sent. Closing with unread data would reset the connection and discard what the
    // peer has not read yet, so this shuts down only the sending side and waits for the peer to close.
    private void HalfClose()
    {
        try
        {
            if (_isReading)
            {
                if (_stream is SslStream tls) _ = tls.ShutdownAsync().ContinueWith(static ended => _ = ended.Exception, TaskScheduler.Default);
                else ((NetworkStream)_stream).Socket.Shutdown(SocketShutdown.Send);
                EndAfter(DrainTimeout);
                return;
            }
        }
        catch (Exception fault) when (IsConnectionError(fault))
        {
            // The connection has already closed.
        }

        End(DisassociateInfo.Unknown);
    }

    private void EndAfter(TimeSpan time)
    {
        if (!_closed.Task.IsCompleted) Task.Delay(time).ContinueWith(_ => End(DisassociateInfo.Unknown), TaskScheduler.Default);
    }

    // Closes the connection and notifies Akka. Idempotent.
    private void End(DisassociateInfo reason)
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
        if (listener is not null) NotifyClosed(listener, reason);
    }

    private void DeliverFrames()
    {
        while (_frames.TryRead(out var payload))
        {
            if (payload.Length == 0 || _isFinishing) continue;
            if (_awaitsHandshake)
            {
                _awaitsHandshake = false;
                if (Answered.ReadHandshakeOrigin(payload) is { } sender) _transport.PublishAnswered(RemoteAddress, sender, "");
            }

            _listener!.Notify(new InboundPayload(ByteString.CopyFrom(payload)));
        }
    }

    private static void NotifyClosed(IHandleEventListener listener, DisassociateInfo reason)
    {
        try
        {
            listener.Notify(new Disassociated(reason));
        }
        catch (RejectedExecutionException)
        {
            // The actor system has terminated, so there is no listener to notify.
        }
    }

    private static bool IsConnectionError(Exception fault) => fault is IOException or SocketException or ObjectDisposedException or InvalidOperationException;
}

/// <summary>Splits a byte stream into length-prefixed frames. Not thread-safe.</summary>
/// <remarks>
/// <code>
///   | length, 4 bytes, little-endian | payload | length | payload ...
/// </code>
/// </remarks>
/// <param name="maxBytes">The maximum payload size.</param>
internal sealed class FrameReader(int maxBytes)
{
    /// <summary>The size of the length prefix.</summary>
    public const int PrefixBytes = 4;

    private const int MinFreeBytes = 16 * 1024;
    private byte[] _buffer = new byte[64 * 1024];
    private int _from;
    private int _to;

    /// <summary>The bytes that have been received but not consumed.</summary>
    public ReadOnlySpan<byte> Unread => _buffer.AsSpan(_from, _to - _from);

    /// <summary>Returns the buffer for the next read. Call it before each read.</summary>
    public Memory<byte> GetMemory()
    {
        if (_from == _to) _from = _to = 0;
        if (_buffer.Length - _to >= MinFreeBytes) return _buffer.AsMemory(_to);
        // Move the partial frame to the front, into a larger buffer if its length requires one.
        var left = _to - _from;
        var needed = Math.Max(_buffer.Length, (left >= PrefixBytes ? PrefixBytes + Length() : 0) + MinFreeBytes);
        var buffer = needed > _buffer.Length ? GC.AllocateUninitializedArray<byte>(needed) : _buffer;
        _buffer.AsSpan(_from, left).CopyTo(buffer);
        (_buffer, _from, _to) = (buffer, 0, left);
        return _buffer.AsMemory(_to);
    }

    /// <summary>Records the number of bytes that were read into the buffer.</summary>
    public void Advance(int bytes) => _to += bytes;

    /// <summary>Attempts to read a complete frame, which stays valid until the next <see cref="GetMemory"/>.</summary>
    /// <exception cref="InvalidDataException">The frame exceeds the maximum size.</exception>
    public bool TryRead(out ReadOnlySpan<byte> payload)
    {
        payload = default;
        if (_to - _from < PrefixBytes) return false;
        var length = Length();
        if (_to - _from - PrefixBytes < length) return false;
        payload = _buffer.AsSpan(_from + PrefixBytes, length);
        _from += PrefixBytes + length;
        return true;
    }

    private int Length()
    {
        var length = BinaryPrimitives.ReadInt32LittleEndian(_buffer.AsSpan(_from));
        return length >= 0 && length <= maxBytes
            ? length
            : throw new InvalidDataException($"Received a frame of {unchecked((uint)length)} bytes; at most {maxBytes} are allowed.");
    }
}

/// <summary>Writes frames to a connection, on the calling thread when possible. Thread-safe.</summary>
/// <remarks>
/// One thread sends at a time. Frames written meanwhile are queued and sent together. Large low-priority payloads are
/// not copied.
/// </remarks>
/// <param name="stream">The connection, which the caller still owns.</param>
/// <param name="maxPendingBytes">The number of queued bytes above which writes are rejected.</param>
/// <param name="onBroken">Called when sending fails.</param>
/// <param name="onFinished">Called after <see cref="Finish"/>, once all queued frames have been sent.</param>
internal sealed class FrameSender(Stream stream, int maxPendingBytes, Action onBroken, Action? onFinished = null)
    : IDisposable
{
    private const int MaxRetainedBytes = 1024 * 1024, MaxCopiedBytes = 64 * 1024;
    private readonly object _gate = new();
    private ArrayBufferWriter<byte> _queued = new();
    private ArrayBufferWriter<byte> _sending = new();
    private readonly Queue<(byte[] First, byte[] Second)> _lowPriority = [];
    private ReadOnlyMemory<byte> _rest;
    private long _lowPriorityBytes;
    private bool _isSending, _isFinishing, _isDisposed;

    /// <summary>Sends two spans as one frame. Returns false if the queue is full or the sender is closed.</summary>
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

    /// <summary>Sends a low-priority frame, which frames passed to <see cref="Write"/> may overtake.</summary>
    /// <remarks>
    /// Low-priority frames keep their order, and each send includes one. The arrays must not be modified afterwards.
    /// </remarks>
    public bool WriteLowPriority(byte[] first, byte[] second)
    {
        lock (_gate)
        {
            if (_isFinishing || IsFull) return false;
            _lowPriority.Enqueue((first, second));
            _lowPriorityBytes += second.Length;
            if (_isSending) return true;
            _isSending = true;
        }

        _ = Send();
        return true;
    }

    /// <summary>Rejects further writes and sends the queued frames.</summary>
    public void Finish()
    {
        lock (_gate)
        {
            if (_isFinishing) return;
            _isFinishing = true;
            if (_isSending) return;
        }

        onFinished?.Invoke();
    }

    /// <summary>Rejects further writes and discards the queued frames.</summary>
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
            onBroken();
        }
    }

    // Returns the next bytes to send, valid until the next call; empty if nothing is queued.
    private ReadOnlyMemory<byte> Take()
    {
        lock (_gate)
        {
            // A partly sent frame must be completed first.
            if (!_rest.IsEmpty && !_isDisposed)
            {
                var rest = _rest;
                _rest = default;
                return rest;
            }

            if (_sending.Capacity <= MaxRetainedBytes) _sending.ResetWrittenCount();
            else _sending = new ArrayBufferWriter<byte>();
            if (_lowPriority.TryDequeue(out var next))
            {
                _lowPriorityBytes -= next.Second.Length;
                if (next.Second.Length > MaxCopiedBytes) _rest = next.Second;
                Append(next.First, _rest.IsEmpty ? next.Second : [], _rest.Length);
            }

            if (_queued.WrittenCount > 0 && !_isDisposed)
            {
                (_queued, _sending) = (_sending, _queued);
                return _sending.WrittenMemory;
            }

            _isSending = false;
            if (!_isFinishing) return default;
        }

        onFinished?.Invoke();
        return default;
    }

    private bool IsFull => _queued.WrittenCount + _lowPriorityBytes > maxPendingBytes;

    // Appends a frame, or only its beginning if `more` bytes will be sent separately.
    private void Append(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, int more = 0)
    {
        var length = first.Length + second.Length;
        var to = _queued.GetSpan(FrameReader.PrefixBytes + length);
        BinaryPrimitives.WriteInt32LittleEndian(to, length + more);
        first.CopyTo(to[FrameReader.PrefixBytes..]);
        second.CopyTo(to[(FrameReader.PrefixBytes + first.Length)..]);
        _queued.Advance(FrameReader.PrefixBytes + length);
    }
}
