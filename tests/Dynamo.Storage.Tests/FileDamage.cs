namespace Dynamo.Storage.Tests;

/// <summary>Damages the files of a store that is not open.</summary>
internal static class FileDamage
{
    public const int BlockBytes = 4096;

    /// <summary>Returns the offset of the last occurrence of a text.</summary>
    public static int OffsetOf(string path, string text)
    {
        var offset = File.ReadAllBytes(path).AsSpan().LastIndexOf(System.Text.Encoding.UTF8.GetBytes(text));
        Assert.True(offset >= 0, $"{path} does not contain '{text}'.");
        return offset;
    }

    /// <summary>Returns the length of a file without the zeros at its end.</summary>
    public static int UsedLength(string path) => File.ReadAllBytes(path).AsSpan().LastIndexOfAnyExcept((byte)0) + 1;

    public static void FlipBit(string path, string text) => FlipBit(path, OffsetOf(path, text), bit: 0);

    public static void FlipBit(string path, int offset, int bit) => Change(path, bytes => bytes[offset] ^= (byte)(1 << bit));

    /// <summary>Zeroes the block that contains an offset.</summary>
    public static void ZeroBlock(string path, int offset) => Change(path, bytes =>
    {
        var start = offset / BlockBytes * BlockBytes;
        bytes.AsSpan(start, Math.Min(BlockBytes, bytes.Length - start)).Clear();
    });

    public static void Truncate(string path, int length) => File.WriteAllBytes(path, File.ReadAllBytes(path)[..length]);

    private static void Change(string path, Action<byte[]> change)
    {
        var bytes = File.ReadAllBytes(path);
        change(bytes);
        File.WriteAllBytes(path, bytes);
    }
}
