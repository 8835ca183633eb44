namespace Dynamo.Core;

public sealed partial class ChunkAssembler<TSender>
{
    /// <summary>Adds a chunk to its sender's transfer. <paramref name="error"/> is "" unless it was rejected.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Add(TSender sender, ReadOnlySpan<byte> chunk, Instant now, out byte[]? whole, out string error)
    {
        error = Add(sender, chunk, now, out var bytes)?.Message ?? "";
        whole = bytes.IsEmpty ? null : Copy.Of(bytes);
    }
}
