namespace Dynamo.Core.Values;

/// <summary>Copies the many small values of a page into a few arrays, which are not reused. Not thread-safe.</summary>
internal sealed class ByteArena
{
    private const int MinChunkBytes = 256, MaxChunkBytes = 64 << 10;

    private byte[] _chunk = [];
    private int _used, _count;

    /// <summary>Returns a copy of two parts, one after the other.</summary>
    public ArraySegment<byte> Copy(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second = default)
    {
        var length = first.Length + second.Length;
        if (length > _chunk.Length - _used)
        {
            // The values tend to have similar sizes, and a short page should not pay for a large array.
            var expected = Math.Clamp(length * (1L + (_count / 2)), MinChunkBytes, MaxChunkBytes);
            _chunk = GC.AllocateUninitializedArray<byte>(Math.Max(length, (int)expected));
            _used = 0;
        }

        first.CopyTo(_chunk.AsSpan(_used));
        second.CopyTo(_chunk.AsSpan(_used + first.Length));
        _used += length;
        _count++;
        return new ArraySegment<byte>(_chunk, _used - length, length);
    }
}
