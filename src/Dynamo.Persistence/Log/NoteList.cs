using System.Text;
using Dynamo.Client;

namespace Dynamo.Persistence;

/// <summary>An entry of the log that has the notes of many entities in a given order.</summary>
internal static class NoteList
{
    /// <summary>The key whose writes carry these entries. It exists in every bucket that has had an import.</summary>
    public static readonly string Key = SortedKey.Of(LogMarker.Partition, "order");

    // Version 0.6.0 rejects this format instead of reading the list as one note.
    private const byte Format = 2;

    /// <summary>Returns an upper bound for the size of one element.</summary>
    public static int BytesOf(string headKey) => sizeof(int) + Encoding.UTF8.GetByteCount(headKey) + EventNote.Bytes;

    /// <summary>Returns a value for <see cref="Key"/>, of which only the version matters.</summary>
    public static ReadOnlyMemory<byte> Placeholder() => ItemFormat.Write(static _ => { }, body: default);

    public static List<(string HeadKey, EventNote Note)> Of(Item item) => ItemFormat.Read(item, static reader =>
    {
        List<(string, EventNote)> notes = [];
        while (reader.BaseStream.Position < reader.BaseStream.Length)
            notes.Add((reader.ReadString(), EventNote.ReadFrom(reader)));
        return notes;
    }, Format);

    public static ReadOnlyMemory<byte> ToBytes(IEnumerable<(string HeadKey, EventNote Note)> notes) => ItemFormat.Write(
        writer =>
        {
            foreach (var (key, note) in notes)
            {
                writer.Write(key);
                note.WriteTo(writer);
            }
        },
        body: default, Format);
}
