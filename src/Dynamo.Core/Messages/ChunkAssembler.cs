namespace Dynamo.Core;

/// <summary>A reassembler of chunked messages from many senders, with bounded memory.</summary>
/// <remarks>
/// <code>
///   chunk:  transfer (number)  total (count)  offset (count)  bytes (the rest)
/// </code>
/// Each sender has one transfer in flight and sends its chunks in order. A gap means that a chunk was lost, and the
/// transfer is dropped like any lost message. Memory use follows the bytes received, not the announced total.
/// Not thread-safe.
/// </remarks>
/// <typeparam name="TSender">The type that identifies a sender.</typeparam>
/// <param name="maxBytes">The maximum size of one transfer.</param>
/// <param name="maxTotalBytes">The maximum number of bytes buffered for all senders.</param>
/// <param name="patience">The timeout for the next chunk of a transfer.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class ChunkAssembler<TSender>(int maxBytes, long maxTotalBytes, TimeSpan patience)
    where TSender : notnull
{
    private readonly Dictionary<TSender, Transfer> _transfers = [];

    /// <summary>The number of bytes buffered for incomplete transfers.</summary>
    public long Bytes { get; private set; }

    /// <summary>Adds a chunk to its sender's transfer.</summary>
    /// <param name="sender">The sender.</param>
    /// <param name="chunk">A chunk from <see cref="Chunks.Split"/>.</param>
    /// <param name="now">The current time.</param>
    /// <param name="whole">The reassembled bytes if this was the last chunk, otherwise null.</param>
    /// <returns>Null, or the reason why the chunk was rejected and its transfer dropped.</returns>
    internal DynamoError? Add(TSender sender, ReadOnlySpan<byte> chunk, Instant now, out byte[]? whole)
    {
        Expire(now);
        whole = null;
        var reader = new WireReader(chunk);
        var number = reader.Number();
        var total = reader.Count(maxBytes);
        var offset = reader.Count(maxBytes);
        var bytes = reader.Raw(reader.Remaining);
        if (reader.Error is { } malformed) return Reject(sender, ErrorCode.Corrupt, malformed);

        // A first chunk aborts the sender's previous transfer.
        if (offset == 0) Drop(sender);
        var transfer = _transfers.GetValueOrDefault(sender) ?? new Transfer(number, total);
        if (transfer.Number != number || transfer.Total != total || transfer.Received != offset)
            return Reject(sender, ErrorCode.FailedPrecondition, "A chunk is missing before this one.");
        if (bytes.IsEmpty || offset + bytes.Length > total)
            return Reject(sender, ErrorCode.Corrupt, "A chunk does not fit into its transfer.");
        if (Bytes + bytes.Length > maxTotalBytes)
            return Reject(
                sender, ErrorCode.LimitExceeded, $"More than {maxTotalBytes} bytes of unfinished transfers are waiting.");

        transfer.Parts.Add(Copy.Of(bytes));
        transfer.Received += bytes.Length;
        transfer.Deadline = now + patience;
        _transfers[sender] = transfer;
        Bytes += bytes.Length;
        if (transfer.Received < total) return null;
        whole = transfer.Assemble();
        Drop(sender);
        return null;
    }

    /// <summary>Drops the transfers that have timed out.</summary>
    public void Expire(Instant now)
    {
        if (_transfers.Count == 0) return;
        foreach (var sender in _transfers.Where(t => t.Value.Deadline <= now).Select(static t => t.Key).ToList())
            Drop(sender);
    }

    private DynamoError Reject(TSender sender, ErrorCode code, string message)
    {
        Drop(sender);
        return new DynamoError(code, message);
    }

    private void Drop(TSender sender)
    {
        if (_transfers.Remove(sender, out var transfer)) Bytes -= transfer.Received;
    }

    private sealed class Transfer(ulong number, int total)
    {
        public ulong Number { get; } = number;
        public int Total { get; } = total;
        public int Received { get; set; }
        public Instant Deadline { get; set; }
        public List<byte[]> Parts { get; } = [];

        public byte[] Assemble()
        {
            var whole = GC.AllocateUninitializedArray<byte>(Total);
            var at = 0;
            foreach (var part in Parts)
            {
                part.CopyTo(whole, at);
                at += part.Length;
            }

            return whole;
        }
    }
}

/// <summary>The splitting of large payloads into chunks for a <see cref="ChunkAssembler{TSender}"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Chunks
{
    /// <summary>The maximum size of a chunk with its header, so that heartbeats are not delayed for long.</summary>
    public const int MaxBytes = 64 * 1024;

    // Three numbers of at most ten bytes each.
    private const int HeaderBytes = 30;

    /// <summary>Returns the chunks of a payload, which must be sent in order. An empty payload has none.</summary>
    /// <param name="transfer">A number that is unique among the sender's transfers.</param>
    /// <param name="whole">The payload, which must not change until the enumeration ends.</param>
    /// <param name="room">The bytes to reserve in each chunk for the transport's overhead, 0..32 KiB.</param>
    public static IEnumerable<byte[]> Split(ulong transfer, ReadOnlyMemory<byte> whole, int room)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(room, MaxBytes / 2);
        var step = MaxBytes - HeaderBytes - room;
        for (var offset = 0; offset < whole.Length; offset += step)
        {
            var part = whole.Slice(offset, Math.Min(step, whole.Length - offset));
            var header = new WireWriter(HeaderBytes);
            header.Number(transfer);
            header.Count(whole.Length);
            header.Count(offset);
            var chunk = GC.AllocateUninitializedArray<byte>(header.Length + part.Length);
            header.Written.CopyTo(chunk);
            part.Span.CopyTo(chunk.AsSpan(header.Length));
            yield return chunk;
        }
    }
}
