using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;

namespace Dynamo.Persistence;

/// <summary>A stored value and the version for a conditional write.</summary>
/// <param name="Key">The sorted key.</param>
/// <param name="Bytes">The value, or null if the key was not found.</param>
/// <param name="Version">The version.</param>
internal sealed record Item(string Key, ReadOnlyMemory<byte>? Bytes, string Version);

/// <summary>The encoding of items: a format version, fixed fields, and a body that fills the rest.</summary>
internal static class ItemFormat
{
    public const byte FirstVersion = 1;

    public static ReadOnlyMemory<byte> Write(
        Action<BinaryWriter> writeFields, ReadOnlyMemory<byte> body, byte version = FirstVersion)
    {
        using var stream = new MemoryStream(body.Length + 64);
        using var writer = new BinaryWriter(stream);
        writer.Write(version);
        writeFields(writer);
        writer.Write(body.Span);
        return stream.GetBuffer().AsMemory(0, (int)stream.Length);
    }

    /// <summary>Decodes an item that exists.</summary>
    /// <exception cref="DynamoPersistenceException">The item is not in this format.</exception>
    public static T Read<T>(Item item, Func<BinaryReader, T> read, byte newestVersion = FirstVersion)
    {
        using var reader = ReaderOf(item.Bytes.GetValueOrDefault());
        try
        {
            return reader.ReadByte() is var version && version >= FirstVersion && version <= newestVersion
                ? read(reader)
                : throw new FormatException($"It has the format version {version} instead of {newestVersion}.");
        }
        catch (Exception fault) when (fault is IOException or FormatException or ArgumentException)
        {
            throw new DynamoPersistenceException(
                PersistenceFault.UnknownFormat,
                $"The item {item.Key} cannot be read. {fault.Message} Upgrade Dynamo.Persistence if a later version "
                + "wrote it, and store no other data in its bucket.", fault);
        }
    }

    public static BinaryReader ReaderOf(ReadOnlyMemory<byte> bytes)
    {
        var array = MemoryMarshal.TryGetArray(bytes, out var segment) ? segment : bytes.ToArray();
        return new BinaryReader(new MemoryStream(array.Array!, array.Offset, array.Count, writable: false));
    }

    /// <summary>Returns the part of an item that a reader has not yet read.</summary>
    public static ReadOnlyMemory<byte> Body(Item item, BinaryReader reader) =>
        item.Bytes.GetValueOrDefault()[(int)reader.BaseStream.Position..];

    /// <summary>Returns a string's code units, little-endian. An encoding would replace unpaired surrogates.</summary>
    public static byte[] Utf16(string text)
    {
        var bytes = new byte[text.Length * sizeof(char)];
        for (var i = 0; i < text.Length; i++)
            BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(i * sizeof(char)), text[i]);
        return bytes;
    }

    /// <summary>Reads a count and that many code units of <see cref="Utf16"/>.</summary>
    public static string ReadUtf16(BinaryReader reader)
    {
        var text = new StringBuilder();
        for (var left = reader.ReadInt32(); left > 0; left--) text.Append((char)reader.ReadUInt16());
        return text.ToString();
    }
}
