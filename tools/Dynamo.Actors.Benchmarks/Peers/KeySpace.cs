namespace Dynamo.Actors.Benchmarks.Peers;

/// <summary>Numbered keys. Their sort order is unrelated to their insertion order.</summary>
internal sealed class KeySpace
{
    private long _count;

    /// <summary>Returns a key that has not been returned before.</summary>
    public string Add() => NameOf(Interlocked.Increment(ref _count) - 1);

    // Multiplication by an odd number and the XOR shift are both bijective, so keys never collide.
    public static string NameOf(long index)
    {
        var hash = unchecked((ulong)index * 0x9E3779B97F4A7C15);
        hash = unchecked((hash ^ (hash >> 32)) * 0xD6E8FEB86659FD93);
        return $"{hash:x16}";
    }
}
