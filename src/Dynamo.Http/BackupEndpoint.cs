using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using Dynamo.Core;

namespace Dynamo.Http;

/// <summary><c>/admin/backup</c>: begins a backup of this node, or says how the last one, and a restoration, stand.</summary>
internal static class BackupEndpoint
{
    private const int MaxBytes = 8 * 1024;

    public static async Task Run(Exchange x)
    {
        if (x.IsMethod("POST"))
        {
            if (await BodyReader.Read(x.Request, MaxBytes, x.Aborted).ConfigureAwait(false) is not { } bytes)
            {
                await Answer.Text(x, 413, $"The body has more than {MaxBytes} bytes.").ConfigureAwait(false);
                return;
            }

            // A page that a browser shows cannot send this type without being asked first.
            if (x.Request.ContentType?.StartsWith("application/json", StringComparison.OrdinalIgnoreCase) != true)
            {
                await Answer.Text(x, 415, "A backup is asked for as application/json.").ConfigureAwait(false);
                return;
            }

            if (Read(bytes, out var folder, out var rate) is { Length: > 0 } wrong)
            {
                await Answer.Text(x, 400, wrong).ConfigureAwait(false);
                return;
            }

            if (!await RefillGuard.Admit(x).ConfigureAwait(false)) return;
            if (await x.Node.Backup(folder, rate).ConfigureAwait(false) is { Length: > 0 } refusal)
            {
                await Answer.Text(x, 409, refusal).ConfigureAwait(false);
                return;
            }
        }

        var restore = await x.Node.Restore().ConfigureAwait(false);
        await Answer.Json(x, json =>
        {
            json.WriteStartObject();
            json.WriteString("name", x.Node.Self.Name);
            json.WritePropertyName("backup");
            if (x.Node.LastBackup is { } backup)
            {
                json.WriteStartObject();
                json.WriteString("folder", backup.Folder);
                json.WriteBoolean("running", backup.IsRunning);
                json.WriteNumber("bytes", backup.Bytes);
                json.WriteNumber("bytes_in_all", backup.BytesInAll);
                json.WriteString("error", backup.Error.Length == 0 ? null : backup.Error);
                json.WriteEndObject();
            }
            else json.WriteNullValue();

            json.WritePropertyName("restore");
            if (restore is not null)
            {
                json.WriteStartObject();
                json.WriteBoolean("over", restore.IsOver);
                json.WriteNumber("partitions", restore.Partitions);
                json.WriteNumber("partitions_left", restore.PartitionsLeft);
                json.WriteNumber("partitions_left_out", restore.PartitionsLeftOut);
                json.WriteNumber("keys_taken", restore.KeysTaken);
                json.WriteString("waits_for", restore.WaitsFor);
                json.WriteEndObject();
            }
            else json.WriteNullValue();

            json.WriteEndObject();
        }, x.IsMethod("POST") ? 202 : 200).ConfigureAwait(false);
    }

    private static string Read(ReadOnlyMemory<byte> bytes, out string folder, out long? rate)
    {
        const string shape = "The body must be a JSON object with \"folder\", a text, and perhaps \"rate\", bytes a second.";
        (folder, rate) = ("", null);
        try
        {
            using var document = JsonDocument.Parse(bytes);
            foreach (var property in document.RootElement.EnumerateObject())
            {
                if (property.Name == "folder") folder = property.Value.GetString() ?? "";
                else if (property.Name == "rate") rate = property.Value.GetInt64();
                else return shape;
            }

            return folder.Length == 0 ? shape : "";
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException or FormatException)
        {
            return shape;
        }
    }
}

/// <summary><c>POST /admin/backup/image</c>: this node's database as it stands, but for what the asker has already; see <see cref="ImageForm"/>.</summary>
internal static class ImageEndpoint
{
    private const long StandardRate = 64 << 20;

    // Whoever waits sees that it goes on.
    private const int MostSameBytes = 16 << 20;

    public static async Task Read(Exchange x)
    {
        if (x.Request.ContentType != ImageForm.ContentType)
        {
            await Answer.Text(x, 415, $"A database is asked for as {ImageForm.ContentType}; 'dynamo backup --all' does it.").ConfigureAwait(false);
            return;
        }

        if (await BodyReader.Read(x.Request, ImageForm.MaxBytes, x.Aborted).ConfigureAwait(false) is not { } known)
        {
            await Answer.Text(x, 413, $"The body has more than {ImageForm.MaxBytes} bytes.").ConfigureAwait(false);
            return;
        }

        var rate = StandardRate;
        var chunk = known.Length < 4 ? 0 : BinaryPrimitives.ReadInt32LittleEndian(known);
        if (chunk is < ImageForm.SmallestChunk or > ImageForm.LargestChunk || (known.Length - 4) % ImageForm.HashBytes != 0
            || (x.Target.Query("rate") is { } asked && (!long.TryParse(asked, NumberStyles.None, CultureInfo.InvariantCulture, out rate) || rate < 1)))
        {
            await Answer.Text(x, 400, "The chunks or the rate, bytes a second, cannot be.").ConfigureAwait(false);
            return;
        }

        if (!await RefillGuard.Admit(x).ConfigureAwait(false)) return;
        var (image, refusal) = await x.Node.OpenImage().ConfigureAwait(false);
        if (image is null)
        {
            await Answer.Text(x, 409, refusal).ConfigureAwait(false);
            return;
        }

        using (image)
        {
            x.Response.ContentType = ImageForm.ContentType;
            if (await Send(x, ImageForm.WriteHead(image)).ConfigureAwait(false) && await SendDatabase(x, image, known.AsMemory(4), chunk, rate).ConfigureAwait(false))
                await Send(x, ImageForm.Frame(ImageForm.End, 0)).ConfigureAwait(false);
        }
    }

    private static async Task<bool> SendDatabase(Exchange x, IStoreImage image, ReadOnlyMemory<byte> known, int chunk, long rate)
    {
        var (begun, same) = (Stopwatch.GetTimestamp(), 0);
        var hash = new byte[ImageForm.HashBytes];
        for (var at = 0L; at < image.Bytes; at += chunk)
        {
            var bytes = image.Read(at, (int)Math.Min(chunk, image.Bytes - at));
            ImageForm.Hash(bytes.Span, hash);
            var place = at / chunk * ImageForm.HashBytes;
            var isKnown = place < known.Length && known.Span.Slice((int)place, ImageForm.HashBytes).SequenceEqual(hash);
            if (isKnown) same++;
            if (same > 0 && (!isKnown || same * chunk >= MostSameBytes))
            {
                if (!await Send(x, ImageForm.Frame(ImageForm.Same, same)).ConfigureAwait(false)) return false;
                same = 0;
            }

            if (!isKnown && !await Send(x, ImageForm.Frame(ImageForm.Chunk, bytes.Length, bytes.Span)).ConfigureAwait(false)) return false;
            var early = TimeSpan.FromSeconds((double)(at + chunk) / rate) - Stopwatch.GetElapsedTime(begun);
            if (early > TimeSpan.FromMilliseconds(10)) await Task.Delay(early, x.Aborted).ConfigureAwait(false);
        }

        return same == 0 || await Send(x, ImageForm.Frame(ImageForm.Same, same)).ConfigureAwait(false);
    }

    private static Task<bool> Send(Exchange x, ReadOnlyMemory<byte> frame) => SlowReaders.Send(x, frame);
}

/// <summary>How a node's database travels to whoever gathers backups: what he has already is not sent.</summary>
/// <remarks>
/// <code>
///   request    chunk bytes (4), then a hash (16) for each chunk that he has, in order
///   answer     frames: kind (1), number (4), and for those with bytes so many of them
///     H  head: mark, runtime, length of the database          S  so many chunks as he has them
///     C  a chunk's bytes                                      E  the end
/// </code>
/// All numbers are little-endian. What has no end has broken off.
/// </remarks>
internal static class ImageForm
{
    public const string ContentType = "application/vnd.dynamo.image";

    /// <summary>The longest request, in bytes.</summary>
    public const int MaxBytes = 64 << 20;

    public const int HashBytes = 16, HeadBytes = 5, SmallestChunk = 64 << 10, LargestChunk = 1 << 20;

    /// <summary>How many chunks can be known; those behind them are sent.</summary>
    public const int MostChunks = (MaxBytes / HashBytes) - 1;

    public const byte Head = (byte)'H', Same = (byte)'S', Chunk = (byte)'C', End = (byte)'E';

    /// <summary>The hash of a chunk.</summary>
    public static void Hash(ReadOnlySpan<byte> chunk, Span<byte> into)
    {
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(chunk, digest);
        digest[..HashBytes].CopyTo(into);
    }

    /// <summary>The size of chunks for a database of so many bytes: small ones bring less that is not new, and have more hashes.</summary>
    public static int ChunkFor(long bytes)
    {
        var chunk = SmallestChunk;
        while (chunk < LargestChunk && bytes / chunk * HashBytes > MaxBytes / 2) chunk *= 2;
        return chunk;
    }

    public static byte[] Frame(byte kind, int number, ReadOnlySpan<byte> bytes = default)
    {
        var frame = new byte[HeadBytes + bytes.Length];
        frame[0] = kind;
        BinaryPrimitives.WriteInt32LittleEndian(frame.AsSpan(1), number);
        bytes.CopyTo(frame.AsSpan(HeadBytes));
        return frame;
    }

    public static byte[] WriteHead(IStoreImage image)
    {
        var to = new WireWriter();
        to.Bytes(image.Mark.ToBytes().Span);
        to.Text(image.Runtime);
        to.Number((ulong)image.Bytes);
        return Frame(Head, to.Written.Length, to.Written);
    }

    /// <summary>Reads the head; null when it is none.</summary>
    public static (BackupMark Mark, string Runtime, long Bytes)? ReadHead(ReadOnlySpan<byte> bytes)
    {
        const int longest = 4096;
        var from = new WireReader(bytes);
        var mark = BackupMark.Read(from.Bytes(longest));
        var head = (mark!, from.Text(longest), (long)from.Number());
        return from.Failed || mark is null ? null : head;
    }
}
