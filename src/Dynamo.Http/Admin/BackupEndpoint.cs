using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using Dynamo.Core;

namespace Dynamo.Http;

/// <summary><c>/admin/backup</c>: starts a backup of this node, or returns backup and restore progress.</summary>
internal static class BackupEndpoint
{
    private const int MaxBytes = 8 * 1024;

    public static async Task Run(HttpRequestContext ctx)
    {
        if (ctx.IsMethod("POST"))
        {
            if (await BodyReader.Read(ctx.Request, MaxBytes, ctx.Aborted).ConfigureAwait(false) is not { } bytes)
            {
                await HttpResponses.Text(ctx, 413, $"The body has more than {MaxBytes} bytes.").ConfigureAwait(false);
                return;
            }

            // Prevents CSRF: a browser cannot send this content type cross-origin without a preflight.
            if (ctx.Request.ContentType?.StartsWith("application/json", StringComparison.OrdinalIgnoreCase) != true)
            {
                await HttpResponses.Text(ctx, 415, "A backup request must have Content-Type application/json.").ConfigureAwait(false);
                return;
            }

            if (Read(bytes, out var folder, out var rate) is { Length: > 0 } error)
            {
                await HttpResponses.Text(ctx, 400, error).ConfigureAwait(false);
                return;
            }

            if (!await RefillGuard.Admit(ctx).ConfigureAwait(false)) return;
            if (await ctx.Node.Backup(folder, rate).ConfigureAwait(false) is { Length: > 0 } rejection)
            {
                await HttpResponses.Text(ctx, 409, rejection).ConfigureAwait(false);
                return;
            }
        }

        var restore = await ctx.Node.Restore().ConfigureAwait(false);
        await HttpResponses.Json(ctx, json =>
        {
            json.WriteStartObject();
            json.WriteString("name", ctx.Node.Self.Name);
            json.WritePropertyName("backup");
            if (ctx.Node.LastBackup is { } backup)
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
        }, ctx.IsMethod("POST") ? 202 : 200).ConfigureAwait(false);
    }

    private static string Read(ReadOnlyMemory<byte> bytes, out string folder, out long? rate)
    {
        const string usage = "The body must be a JSON object with \"folder\" (a string) and optionally \"rate\" (bytes per second).";
        (folder, rate) = ("", null);
        try
        {
            using var document = JsonDocument.Parse(bytes);
            foreach (var property in document.RootElement.EnumerateObject())
            {
                if (property.Name == "folder") folder = property.Value.GetString() ?? "";
                else if (property.Name == "rate") rate = property.Value.GetInt64();
                else return usage;
            }

            return folder.Length == 0 ? usage : "";
        }
        catch (Exception ex) when (ex is JsonException or InvalidOperationException or FormatException)
        {
            return usage;
        }
    }
}

/// <summary>
/// <c>POST /admin/backup/image</c>: streams a snapshot of the node's database, skipping chunks that the client already
/// has. See <see cref="ImageWireFormat"/>.
/// </summary>
internal static class ImageEndpoint
{
    private const long DefaultBytesPerSecond = 64 << 20;

    // Report runs of unchanged chunks at least this often, so that the client sees progress.
    private const int MaxUnchangedBytes = 16 << 20;

    public static async Task Read(HttpRequestContext ctx)
    {
        if (ctx.Request.ContentType != ImageWireFormat.ContentType)
        {
            await HttpResponses.Text(ctx, 415, $"Content-Type must be {ImageWireFormat.ContentType}. Use 'dynamo backup --all'.").ConfigureAwait(false);
            return;
        }

        if (await BodyReader.Read(ctx.Request, ImageWireFormat.MaxBytes, ctx.Aborted).ConfigureAwait(false) is not { } knownHashes)
        {
            await HttpResponses.Text(ctx, 413, $"The body has more than {ImageWireFormat.MaxBytes} bytes.").ConfigureAwait(false);
            return;
        }

        var rate = DefaultBytesPerSecond;
        var chunk = knownHashes.Length < 4 ? 0 : BinaryPrimitives.ReadInt32LittleEndian(knownHashes);
        if (chunk is < ImageWireFormat.MinChunkBytes or > ImageWireFormat.MaxChunkBytes || (knownHashes.Length - 4) % ImageWireFormat.HashBytes != 0
            || (ctx.Target.Query("rate") is { } rateText && (!long.TryParse(rateText, NumberStyles.None, CultureInfo.InvariantCulture, out rate) || rate < 1)))
        {
            await HttpResponses.Text(ctx, 400, "Invalid chunk size, chunk hashes or rate (bytes per second).").ConfigureAwait(false);
            return;
        }

        if (!await RefillGuard.Admit(ctx).ConfigureAwait(false)) return;
        var (image, rejection) = await ctx.Node.OpenImage().ConfigureAwait(false);
        if (image is null)
        {
            await HttpResponses.Text(ctx, 409, rejection).ConfigureAwait(false);
            return;
        }

        using (image)
        {
            ctx.Response.ContentType = ImageWireFormat.ContentType;
            if (await Send(ctx, ImageWireFormat.WriteHeader(image)).ConfigureAwait(false) && await SendDatabase(ctx, image, knownHashes.AsMemory(4), chunk, rate).ConfigureAwait(false))
                await Send(ctx, ImageWireFormat.Frame(ImageWireFormat.End, 0)).ConfigureAwait(false);
        }
    }

    private static async Task<bool> SendDatabase(HttpRequestContext ctx, IStoreImage image, ReadOnlyMemory<byte> knownHashes, int chunk, long rate)
    {
        var (started, unchanged) = (Stopwatch.GetTimestamp(), 0);
        var hash = new byte[ImageWireFormat.HashBytes];
        for (var at = 0L; at < image.Bytes; at += chunk)
        {
            var bytes = image.Read(at, (int)Math.Min(chunk, image.Bytes - at));
            ImageWireFormat.Hash(bytes.Span, hash);
            var hashOffset = at / chunk * ImageWireFormat.HashBytes;
            var isKnown = hashOffset < knownHashes.Length && knownHashes.Span.Slice((int)hashOffset, ImageWireFormat.HashBytes).SequenceEqual(hash);
            if (isKnown) unchanged++;
            if (unchanged > 0 && (!isKnown || unchanged * chunk >= MaxUnchangedBytes))
            {
                if (!await Send(ctx, ImageWireFormat.Frame(ImageWireFormat.Unchanged, unchanged)).ConfigureAwait(false)) return false;
                unchanged = 0;
            }

            if (!isKnown && !await Send(ctx, ImageWireFormat.Frame(ImageWireFormat.Chunk, bytes.Length, bytes.Span)).ConfigureAwait(false)) return false;
            var delay = TimeSpan.FromSeconds((double)(at + chunk) / rate) - Stopwatch.GetElapsedTime(started);
            if (delay > TimeSpan.FromMilliseconds(10)) await Task.Delay(delay, ctx.Aborted).ConfigureAwait(false);
        }

        return unchanged == 0 || await Send(ctx, ImageWireFormat.Frame(ImageWireFormat.Unchanged, unchanged)).ConfigureAwait(false);
    }

    private static Task<bool> Send(HttpRequestContext ctx, ReadOnlyMemory<byte> frame) => ChunkedWriter.Send(ctx, frame);
}

/// <summary>The wire format of an incremental database image transfer.</summary>
/// <remarks>
/// <code>
///   request    chunk size (4), then a hash (16) for each chunk that the client has, in order
///   response   frames: kind (1), number (4), and for H and C that many payload bytes
///     H  header: backup mark, runtime, database length        S  number of unchanged chunks
///     C  chunk data                                           E  end of image
/// </code>
/// All numbers are little-endian. A response without an E frame is truncated.
/// </remarks>
internal static class ImageWireFormat
{
    public const string ContentType = "application/vnd.dynamo.image";

    /// <summary>The maximum request size, in bytes.</summary>
    public const int MaxBytes = 64 << 20;

    public const int HashBytes = 16, FrameHeaderBytes = 5, MinChunkBytes = 64 << 10, MaxChunkBytes = 1 << 20;

    /// <summary>The maximum number of hashes in a request. Chunks beyond that are always sent.</summary>
    public const int MaxKnownChunks = (MaxBytes / HashBytes) - 1;

    public const byte Header = (byte)'H', Unchanged = (byte)'S', Chunk = (byte)'C', End = (byte)'E';

    public static void Hash(ReadOnlySpan<byte> chunk, Span<byte> into)
    {
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(chunk, digest);
        digest[..HashBytes].CopyTo(into);
    }

    /// <summary>
    /// Returns the smallest chunk size whose hashes fit comfortably in a request. Smaller chunks resend less unchanged
    /// data.
    /// </summary>
    public static int ChunkSizeFor(long bytes)
    {
        var chunk = MinChunkBytes;
        while (chunk < MaxChunkBytes && bytes / chunk * HashBytes > MaxBytes / 2) chunk *= 2;
        return chunk;
    }

    public static byte[] Frame(byte kind, int number, ReadOnlySpan<byte> bytes = default)
    {
        var frame = new byte[FrameHeaderBytes + bytes.Length];
        frame[0] = kind;
        BinaryPrimitives.WriteInt32LittleEndian(frame.AsSpan(1), number);
        bytes.CopyTo(frame.AsSpan(FrameHeaderBytes));
        return frame;
    }

    public static byte[] WriteHeader(IStoreImage image)
    {
        var to = new WireWriter();
        to.Bytes(image.Mark.ToBytes().Span);
        to.Text(image.Runtime);
        to.Number((ulong)image.Bytes);
        return Frame(Header, to.Written.Length, to.Written);
    }

    /// <summary>Reads the header frame's payload. Returns null if it is invalid.</summary>
    public static (BackupMark Mark, string Runtime, long Bytes)? ReadHeader(ReadOnlySpan<byte> bytes)
    {
        const int maxLength = 4096;
        var from = new WireReader(bytes);
        var mark = BackupMark.Read(from.Bytes(maxLength));
        var head = (mark!, from.Text(maxLength), (long)from.Number());
        return from.Failed || mark is null ? null : head;
    }
}
