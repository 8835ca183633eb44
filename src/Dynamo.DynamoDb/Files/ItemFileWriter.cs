using System.IO.Compression;
using System.IO.Hashing;
using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>Writes a file of DynamoDB JSON lines, and verifies it.</summary>
internal sealed class ItemFileWriter : IDisposable
{
    private readonly string _path;
    private readonly SteadyFile _file;
    private readonly Stream _text;
    private readonly JsonItemWriter _json;
    private readonly XxHash128 _digest = new();

    /// <summary>Creates the file, or empties it. Only its owner can read it.</summary>
    public ItemFileWriter(string path, bool isCompressed)
    {
        _path = path;
        _file = new SteadyFile(path, FileMode.Create);
        _text = isCompressed ? new GZipStream(_file, CompressionLevel.Optimal, leaveOpen: true) : _file;
        _json = new JsonItemWriter(_text);
    }

    /// <summary>The number of items written.</summary>
    public long Items => _json.Items;

    /// <summary>The size of these items, as DynamoDB counts it.</summary>
    public long Bytes => _json.Bytes;

    public void Write(Item item)
    {
        _json.Write(item);
        _digest.Append(item.Bytes.Span);
    }

    /// <summary>Syncs and closes the file, and checks that an import reads the same items from it.</summary>
    /// <exception cref="IOException">The file has other items.</exception>
    public async Task Finish(CancellationToken cancel)
    {
        _json.Flush();
        if (_text != _file) await _text.DisposeAsync().ConfigureAwait(false);
        _file.Sync();
        await _file.DisposeAsync().ConfigureAwait(false);

        var (digest, lines) = (new XxHash128(), 0L);
        await new ItemFile(_path).Read(
            line =>
            {
                lines++;
                digest.Append((line.Item ?? throw Damaged(line.Place, line.Error)).Bytes.Span);
                return default;
            },
            cancel).ConfigureAwait(false);
        if (lines != Items || digest.GetCurrentHashAsUInt128() != _digest.GetCurrentHashAsUInt128())
            throw Damaged(_path, "It has other items than were written.");
    }

    public void Dispose()
    {
        _json.Dispose();
        using (_file) _text.Dispose();
    }

    private static IOException Damaged(string place, string reason) =>
        new($"{place}: The export cannot be read back. {reason}");
}
