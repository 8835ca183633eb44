using System.Buffers;
using System.IO.Compression;
using System.IO.Pipelines;
using System.Text;

namespace Dynamo.Cli.TableFiles;

/// <summary>Opens text files as UTF-8, by their contents rather than their names. They may be pipes.</summary>
internal static class TextFile
{
    private const int BufferBytes = 64 << 10, SignatureBytes = 4;

    /// <summary>Opens a file in UTF-8 or UTF-16, which may be compressed with gzip.</summary>
    /// <exception cref="InvalidDataException">Its compression is unsupported or damaged.</exception>
    public static async Task<Stream> Open(string path, CancellationToken cancel)
    {
        var (head, stream) = await Peek(File.OpenRead(path), cancel);
        if (head is [0x1F, 0x8B, ..])
            (head, stream) = await Peek(new GZipStream(stream, CompressionMode.Decompress), cancel);
        switch (head)
        {
            // Windows PowerShell redirects output as UTF-16.
            case [0xFF, 0xFE, ..] or [not 0, 0, ..]:
                return FromUtf16(stream, isBigEndian: false);
            case [0xFE, 0xFF, ..] or [0, not 0, ..]:
                return FromUtf16(stream, isBigEndian: true);
            case [0x28, 0xB5, 0x2F, 0xFD] or [(byte)'P', (byte)'K', 3, 4]:
                await stream.DisposeAsync();
                throw new InvalidDataException($"It is a {(head[0] == 'P' ? "zip" : "zstd")} file. Unpack it first.");
            default:
                return stream;
        }
    }

    private static Stream FromUtf16(Stream stream, bool isBigEndian) => Encoding.CreateTranscodingStream(
        stream, new UnicodeEncoding(isBigEndian, byteOrderMark: false, throwOnInvalidBytes: true), Encoding.UTF8);

    // Returns the first bytes, and a stream that still starts with them.
    private static async Task<(byte[] Head, Stream Stream)> Peek(Stream stream, CancellationToken cancel)
    {
        var reader = PipeReader.Create(stream, new StreamPipeReaderOptions(bufferSize: BufferBytes));
        try
        {
            var buffer = (await reader.ReadAtLeastAsync(SignatureBytes, cancel)).Buffer;
            var head = buffer.Slice(0, Math.Min(SignatureBytes, buffer.Length)).ToArray();
            reader.AdvanceTo(buffer.Start);
            return (head, reader.AsStream());
        }
        catch
        {
            await reader.CompleteAsync();
            throw;
        }
    }
}
