using System.Buffers.Binary;
using System.Net;
using System.Text.Json;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Dynamo.Http;
using Dynamo.Platform;
using Dynamo.Storage;

namespace Dynamo.Cli.Backup;

/// <summary>Brings a node's backup into a folder of this machine: what is there from the last time is not sent.</summary>
/// <param name="folder">Where those of all nodes are gathered.</param>
/// <param name="rate">The most that the node reads in a second, in bytes; null for what it does by itself.</param>
/// <param name="force">Whether a node that is refilling is backed up anyway.</param>
internal sealed class Gathering(string folder, long? rate, bool force)
{
    private const string Path = "/admin/backup/image";

    // A backup of terabytes takes days. A node that says nothing for long is another matter.
    private static readonly Persistence Persistence = new(TimeSpan.FromMinutes(1), TimeSpan.FromDays(20));
    private static readonly TimeSpan Silence = TimeSpan.FromMinutes(2);

    /// <summary>Returns whether a node name is safe to use as the name of a directory.</summary>
    public static bool IsDirectoryName(string name) => NodeId.TryParse(name, out _) && name.Trim('.').Length > 0;

    /// <summary>Downloads and stages the backup, resuming an interrupted download.</summary>
    /// <param name="node">The node, which has answered for its name.</param>
    /// <param name="name">Its name.</param>
    /// <param name="progress">Told the bytes that are there and those in all.</param>
    /// <param name="cancel">Ends it.</param>
    /// <exception cref="CommandFailure">The node does not answer, or cannot be backed up.</exception>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public async Task<StagedBackup> Run(NodeClient node, string name, Action<long, long> progress, CancellationToken cancel)
    {
        if (!IsDirectoryName(name))
            throw new CommandFailure(ExitCode.Failure, $"'{name}' can be no folder.");
        using (var known = await node.Ask(HttpMethod.Head, Path, "", cancel))
            if (known.StatusCode == HttpStatusCode.NotFound)
                throw new CommandFailure(ExitCode.Failure, $"Its version can only be backed up on its own machine: 'dynamo backup {name} --to FOLDER'.");
        var sent = 0L;
        return await Persistence.Try(token => Attempt(node, new NodeId(name), bytes => sent += bytes, () => sent, progress, token), cancel);
    }

    private async Task<StagedBackup> Attempt(
        NodeClient node, NodeId name, Action<long> came, Func<long> sent, Action<long, long> progress, CancellationToken cancel)
    {
        using var backup = OnDisk(() => new GatheredBackup(folder, name));
        var chunk = ImageForm.ChunkFor(backup.Bytes);
        var path = $"{Path}?force={(force ? "true" : "false")}{(rate is null ? "" : $"&rate={rate}")}";
        using var answer = await node.Open(path, ImageForm.ContentType, OnDisk(() => Known(backup, chunk)), cancel);
        await using var frames = await answer.Content.ReadAsStreamAsync(cancel);
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var (head, bytes) = (new byte[ImageForm.HeadBytes], new byte[ImageForm.LargestChunk]);
        (BackupMark Mark, string Runtime, long Bytes)? image = null;
        for (var at = 0L; ;)
        {
            silence.CancelAfter(Silence);
            await frames.ReadExactlyAsync(head, silence.Token);
            var number = BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(1));
            if (number < 0 || (head[0] is ImageForm.Head or ImageForm.Chunk && number > bytes.Length)) throw Nonsense(name);
            var content = head[0] is ImageForm.Same or ImageForm.End ? default : bytes.AsMemory(0, number);
            await frames.ReadExactlyAsync(content, silence.Token);
            came(content.Length);
            switch (head[0])
            {
                case ImageForm.Head:
                    image = ImageForm.ReadHead(content.Span) ?? throw Nonsense(name);
                    CheckRoom(image.Value.Bytes - backup.Bytes);
                    break;
                case ImageForm.Same when image is not null:
                    at += (long)number * chunk;
                    break;
                case ImageForm.Chunk when image is not null:
                    OnDisk(() => backup.Write(at, content.Span));
                    at += chunk;
                    break;
                case ImageForm.End when image is { } whole && at >= whole.Bytes:
                    var manifest = OnDisk(() => backup.Finish(whole.Bytes, whole.Mark, whole.Runtime));
                    return new StagedBackup(name.Name, backup, manifest, sent());
                default:
                    throw Nonsense(name);
            }

            if (image is { } known) progress(Math.Min(at, known.Bytes), known.Bytes);
        }
    }

    private static byte[] Known(GatheredBackup backup, int chunk)
    {
        var chunks = (int)Math.Min((backup.Bytes + chunk - 1) / chunk, ImageForm.MostChunks);
        var body = new byte[4 + (chunks * ImageForm.HashBytes)];
        BinaryPrimitives.WriteInt32LittleEndian(body, chunk);
        var bytes = new byte[chunk];
        for (var i = 0; i < chunks; i++)
        {
            var read = backup.Read((long)i * chunk, bytes);
            ImageForm.Hash(bytes.AsSpan(0, read), body.AsSpan(4 + (i * ImageForm.HashBytes)));
        }

        return body;
    }

    private void CheckRoom(long more)
    {
        if (DiskSpace.Free(folder) is { } free && free < more)
            throw new CommandFailure(ExitCode.Failure, $"{folder} has {free >> 20} MiB free, and {more >> 20} MiB more are to come.");
    }

    /// <summary>Runs local file operations, turning their errors into failures that are not retried.</summary>
    public static T OnDisk<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailure(ExitCode.Failure, fault.Message);
        }
    }

    /// <inheritdoc cref="OnDisk{T}"/>
    public static void OnDisk(Action work) => OnDisk(() =>
    {
        work();
        return true;
    });

    private static CommandFailure Nonsense(NodeId name) =>
        new(ExitCode.Failure, $"What {name} sends cannot be read: it may have a newer version.");
}

/// <summary>The result of backing up one node.</summary>
/// <param name="Node">The name of the node.</param>
/// <param name="Bytes">The size of the backup.</param>
/// <param name="BytesSent">The number of bytes that had changed and were transferred.</param>
/// <param name="Records">The number of records, including tombstones.</param>
/// <param name="TakenAt">When the copy started, by the node's clock.</param>
/// <param name="StoreId">The id of the node's store.</param>
/// <param name="Refilling">Whether the node was still refilling.</param>
/// <param name="PreviousKeptIn">Where the previous backup was moved to; null if it was overwritten or absent.</param>
internal sealed record GatheredNode(
    string Node, long Bytes, long BytesSent, long Records, DateTime TakenAt, string? StoreId, bool Refilling,
    string? PreviousKeptIn);

/// <summary>Whose backups a folder gathers: the file <c>cluster.json</c> in it.</summary>
/// <param name="Name">The cluster's name.</param>
/// <param name="Id">The cluster's id.</param>
/// <param name="Members">Its nodes when the last gathering began; what there is of others is old.</param>
internal sealed record GatheredCluster(string Name, string Id, IReadOnlyList<string> Members)
{
    private const string FileName = "cluster.json";

    private static readonly JsonSerializerOptions Json = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower, WriteIndented = true };

    /// <summary>Writes the file into a backup directory.</summary>
    public void Write(string folder) =>
        PrivateFiles.WriteAllText(Path.Combine(folder, FileName), JsonSerializer.Serialize(this, Json) + "\n");

    /// <summary>Whose backups a folder gathers; null when it gathers none.</summary>
    /// <exception cref="CommandFailure">The file cannot be read.</exception>
    public static GatheredCluster? Read(string folder)
    {
        var path = Path.Combine(folder, FileName);
        try
        {
            return File.Exists(path) ? JsonSerializer.Deserialize<GatheredCluster>(File.ReadAllText(path), Json) : null;
        }
        catch (JsonException fault)
        {
            throw new CommandFailure(ExitCode.Failure, $"{path} cannot be read: {fault.Message}");
        }
    }
}
