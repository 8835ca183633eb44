using System.Text;

namespace Dynamo.Platform;

/// <summary>Makes something of a file's bytes; null, and a clause that says why, when they are no good.</summary>
internal delegate T? FileReader<out T>(byte[] bytes, out string error);

/// <summary>What a file holds, read again when it changes; what it held before stays until it holds something good.</summary>
/// <remarks>
/// Files are compared by their bytes: where one is a link to a link, as Kubernetes mounts secrets, no time of it
/// changes. What has changed is taken when two looks in a row find the same, so nobody takes half a file. One thread
/// looks, once a second or so; any may ask for <see cref="Now"/>.
/// </remarks>
internal sealed class RenewedFile<T>
    where T : class
{
    private const int MostBytes = 1 << 20;
    private readonly FileReader<T> _read;
    private byte[] _taken;
    private byte[]? _seen;
    private bool _isJudged = true;
    private volatile T _now;

    private RenewedFile(string path, FileReader<T> read, byte[] bytes, T now)
    {
        (Path, _read, _now) = (path, read, now);
        _seen = _taken = bytes;
    }

    /// <summary>The file.</summary>
    public string Path { get; }

    /// <summary>What it held last that was good.</summary>
    public T Now => _now;

    /// <summary>Reads a file for the first time; null, and a clause that says why, when it is no good.</summary>
    public static RenewedFile<T>? Open(string path, FileReader<T> read, out string error) =>
        Load(path, out error) is { } bytes && Try(read, bytes, out error) is { } now ? new(path, read, bytes, now) : null;

    /// <summary>Looks at the file.</summary>
    /// <returns>
    /// "" when what it holds has been taken; a clause that says why not, once for each content; null when there is nothing
    /// to tell.
    /// </returns>
    public string? Check()
    {
        var bytes = Load(Path, out var error);
        if (!AreSame(bytes, _seen))
        {
            (_seen, _isJudged) = (bytes, false);
            return null;
        }

        if (_isJudged) return null;
        _isJudged = true;
        if (bytes is null) return error;
        if (AreSame(bytes, _taken)) return null;
        if (Try(_read, bytes, out error) is not { } now) return error;
        (_taken, _now) = (bytes, now);
        return "";
    }

    private static T? Try(FileReader<T> read, byte[] bytes, out string error)
    {
#pragma warning disable CA1031 // Whatever is wrong with what somebody has put there, the one before is good.
        try
        {
            return read(bytes, out error);
        }
        catch (Exception fault)
        {
            error = $"cannot be used: {fault.Message.TrimEnd('.')}";
            return null;
        }
#pragma warning restore CA1031
    }

    private static byte[]? Load(string path, out string error)
    {
        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
            error = file.Length > MostBytes ? $"has more than {MostBytes} bytes" : "";
            if (error.Length > 0) return null;
            var bytes = new byte[file.Length];
            var read = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            return read == bytes.Length ? bytes : bytes[..read];
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            error = $"cannot be read: {fault.Message.TrimEnd('.')}";
            return null;
        }
    }

    private static bool AreSame(byte[]? one, byte[]? other) =>
        one is null ? other is null : other is not null && one.AsSpan().SequenceEqual(other);
}

/// <summary>Files with one secret per line, so that an old and a new secret are valid at the same time.</summary>
internal static class SecretLines
{
    /// <summary>The maximum number of secrets in a file, and the maximum length of each in characters.</summary>
    public const int Most = 100, Longest = 4096;

    /// <summary>Parses a cluster key file; returns null and an error clause if it is invalid.</summary>
    /// <remarks>
    /// A key is any string, quoted or not, and <c>""</c> means no key. Key files have no comments: treating a key that
    /// starts with <c>#</c> as one would cut the node off from its cluster.
    /// </remarks>
    public static string[]? Keys(byte[] saved, out string error)
    {
        var lines = SavedText.Decode(saved)
            .Split(['\r', '\n'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        error = lines.Length > Most ? $"has more than {Most} lines"
            : lines.Length > 0 && Array.TrueForAll(lines, static line => line.Length <= Longest) ? ""
            : $"must contain one key of 1 to {Longest} characters per line";
        if (error.Length > 0) return null;
        return [.. lines.Select(static line => line == "\"\"" ? "" : Unquoted(line)).Distinct()];
    }

    /// <summary>Removes the quotes that environment files sometimes leave around a key.</summary>
    public static string Unquoted(string key) => key is ['"', _, .., '"'] ? key[1..^1] : key;
}

/// <summary>Text as editors, shells and other systems save it: UTF-8 or UTF-16, with a byte-order mark or without.</summary>
internal static class SavedText
{
    /// <summary>The text, without a mark; what is not UTF-8, a legacy code page say, has U+FFFD in the place of it.</summary>
    public static string Decode(ReadOnlySpan<byte> saved)
    {
        var (encoding, mark) = saved switch
        {
            [0xEF, 0xBB, 0xBF, ..] => (Encoding.UTF8, 3),
            [0xFF, 0xFE, 0, 0, ..] => (Encoding.UTF32, 4),
            [0xFF, 0xFE, ..] => (Encoding.Unicode, 2),
            [0xFE, 0xFF, ..] => (Encoding.BigEndianUnicode, 2),
            // Without a mark: what people write here begins with a character of ASCII, and none holds a zero.
            [not 0, 0, ..] => (Encoding.Unicode, 0),
            [0, not 0, ..] => (Encoding.BigEndianUnicode, 0),
            _ => (Encoding.UTF8, 0),
        };
        return encoding.GetString(saved[mark..]);
    }
}
