using System.Buffers;
using System.Buffers.Binary;

namespace Dynamo.Client;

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
    private readonly object _lock = new();
    private ArrayBufferWriter<byte> _queued = new();
    private ArrayBufferWriter<byte> _sending = new();
    private readonly Queue<(byte[] First, byte[] Second)> _lowPriority = [];
    private ReadOnlyMemory<byte> _unsentPayload;
    private long _lowPriorityBytes;
    private bool _isSending, _isFinishing, _isDisposed;

    /// <summary>Sends two spans as one frame. Returns false if the queue is full or the sender is closed.</summary>
    public bool Write(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        lock (_lock)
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
        lock (_lock)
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
        lock (_lock)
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
        lock (_lock) _isDisposed = _isFinishing = true;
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
        lock (_lock)
        {
            // A partly sent frame must be completed first.
            if (!_unsentPayload.IsEmpty && !_isDisposed)
            {
                var payload = _unsentPayload;
                _unsentPayload = default;
                return payload;
            }

            if (_sending.Capacity <= MaxRetainedBytes) _sending.ResetWrittenCount();
            else _sending = new ArrayBufferWriter<byte>();
            if (_lowPriority.TryDequeue(out var next))
            {
                _lowPriorityBytes -= next.Second.Length;
                if (next.Second.Length > MaxCopiedBytes) _unsentPayload = next.Second;
                Append(next.First, _unsentPayload.IsEmpty ? next.Second : [], _unsentPayload.Length);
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

    // Appends a frame, or only its beginning if `followingBytes` bytes will be sent separately.
    private void Append(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, int followingBytes = 0)
    {
        var length = first.Length + second.Length;
        var to = _queued.GetSpan(FrameReader.PrefixBytes + length);
        BinaryPrimitives.WriteInt32LittleEndian(to, length + followingBytes);
        first.CopyTo(to[FrameReader.PrefixBytes..]);
        second.CopyTo(to[(FrameReader.PrefixBytes + first.Length)..]);
        _queued.Advance(FrameReader.PrefixBytes + length);
    }
}
