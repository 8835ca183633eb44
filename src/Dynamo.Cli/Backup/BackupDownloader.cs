using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Text.Json;
using Dynamo.Cli.Commands;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Dynamo.Core.Restoring;
using Dynamo.Http;
using Dynamo.Platform;
using Dynamo.Storage;

namespace Dynamo.Cli.Backup;

/// <summary>Downloads a node's backup, transferring only the chunks that changed since the last one.</summary>
/// <param name="folder">The local directory that holds the backups of all nodes.</param>
/// <param name="rate">The node's maximum read rate in bytes per second.</param>
/// <param name="force">Whether to back up a node that is still refilling after losing its data.</param>
/// <param name="keyFile">The key file with which the backup of an encrypted store is checked; null for none.</param>
internal sealed class BackupDownloader(string folder, long rate, bool force, string? keyFile = null) : IDisposable
{
    private const string Path = "/admin/backup/image";

    // A backup of terabytes can take days, so a stalled transfer is detected by the idle timeout instead.
    private static readonly TransientRetry Retry = new(TimeSpan.FromMinutes(1), TimeSpan.FromDays(20));
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(2);

    // The files stay open, so that no other run changes what has been hashed.
    private readonly ConcurrentDictionary<NodeId, (StagedNodeBackup Files, byte[] Hashes)> _prepared = [];
    private readonly CpuPace _pace = CpuPace.BesideOtherProcesses();

    /// <summary>Returns whether a node name is safe to use as the name of a directory.</summary>
    public static bool IsDirectoryName(string name) => NodeId.TryParse(name, out _) && name.Trim('.').Length > 0;

    /// <summary>Copies and hashes a node's previous backup, so that its image need not be open meanwhile.</summary>
    public async Task Prepare(string name, CancellationToken cancel)
    {
        if (IsDirectoryName(name)) _prepared[new(name)] = await Stage(new(name), cancel);
    }

    public void Dispose()
    {
        foreach (var (files, _) in _prepared.Values) files.Dispose();
    }

    /// <summary>Downloads and stages the backup, resuming an interrupted download.</summary>
    /// <param name="node">A client for the node, whose identity has been verified.</param>
    /// <param name="name">The node's name.</param>
    /// <param name="snapshot">The snapshot whose image the node has open; null for a new image.</param>
    /// <param name="progress">Receives the completed and total numbers of bytes.</param>
    /// <param name="cancel">Cancels the download.</param>
    /// <exception cref="CommandFailure">The node does not respond, or cannot be backed up.</exception>
    /// <exception cref="IOException">The directory cannot be written.</exception>
    public async Task<StagedBackup> Run(
        NodeClient node, string name, SnapshotSession? snapshot, Action<long, long> progress, CancellationToken cancel)
    {
        if (!IsDirectoryName(name))
            throw Failure($"'{name}' cannot be used as a directory name.");
        var sent = 0L;
        return await Retry.Try(
            token => Attempt(node, new(name), snapshot, bytes => sent += bytes, () => sent, progress, token), cancel);
    }

    private async Task<StagedBackup> Attempt(
        NodeClient node, NodeId name, SnapshotSession? snapshot, Action<long> onReceived, Func<long> sent,
        Action<long, long> progress, CancellationToken cancel)
    {
        var (files, hashes) = _prepared.TryRemove(name, out var prepared) ? prepared : await Stage(name, cancel);
        using var backup = files;
        if (snapshot is null) await RedoLogFlush.Run([node], cancel);
        var chunk = ImageWireFormat.ChunkSizeFor(backup.Bytes);
        var path = $"{Path}?accept_encrypted=true&force={(force ? "true" : "false")}&rate={rate}";
        if (snapshot is not null) path += $"&snapshot={snapshot.Id}";
        using var response = await node.Open(path, ImageWireFormat.ContentType, hashes, cancel);
        await using var frames = await response.Content.ReadAsStreamAsync(cancel);
        using var idle = TimeoutAfter(IdleTimeout, cancel);
        var (head, bytes) = (new byte[ImageWireFormat.FrameHeaderBytes], new byte[ImageWireFormat.MaxChunkBytes]);
        // Set by the header frame. HostKind is "akka" or "embedded".
        (BackupMark Mark, string HostKind, long Bytes, string? WrappedKey)? image = null;
        DataKey? key = null;
        for (var at = 0L; ;)
        {
            idle.CancelAfter(IdleTimeout);
            await frames.ReadExactlyAsync(head, idle.Token);
            var number = BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(1));
            if (number < 0 || (head[0] is ImageWireFormat.Header or ImageWireFormat.Chunk && number > bytes.Length)) throw MalformedResponse(name);
            var content = head[0] is ImageWireFormat.Unchanged or ImageWireFormat.End ? default : bytes.AsMemory(0, number);
            await frames.ReadExactlyAsync(content, idle.Token);
            onReceived(content.Length);
            switch (head[0])
            {
                case ImageWireFormat.Header:
                    image = ImageWireFormat.ReadHeader(content.Span) ?? throw MalformedResponse(name);
                    key = image.Value.WrappedKey is { } wrapped ? Unwrap(wrapped, name) : null;
                    CheckFreeSpace(image.Value.Bytes - backup.Bytes);
                    break;
                case ImageWireFormat.Unchanged when image is not null:
                    at += (long)number * chunk;
                    break;
                case ImageWireFormat.Chunk when image is not null:
                    OnDisk(() => backup.Write(at, content.Span));
                    at += chunk;
                    break;
                case ImageWireFormat.End when image is { } whole && at >= whole.Bytes:
                    if (snapshot is not null) await snapshot.Close(new BackupMember(name.Name, node));
                    var manifest = await Paced(
                        pause => backup.Finish(whole.Bytes, whole.Mark, whole.HostKind, key, pause), cancel);
                    return new StagedBackup(name.Name, backup, manifest, sent());
                default:
                    throw MalformedResponse(name);
            }

            if (image?.Bytes is { } totalBytes) progress(Math.Min(at, totalBytes), totalBytes);
        }
    }

    private DataKey Unwrap(string text, NodeId name) => EncryptionCommands.Translating(() =>
        DataKey.Unwrap(WrappedKey.Parse(text) ?? throw MalformedResponse(name), OperatorKeys.Read(keyFile), "The store"));

    // Its pauses block, so it has a thread of its own.
    private Task<T> Paced<T>(Func<Action, T> work, CancellationToken cancel) => Task.Factory.StartNew(
        () => OnDisk(() => work(_pace.Begin(cancel))), cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private Task<(StagedNodeBackup, byte[])> Stage(NodeId name, CancellationToken cancel) => Paced(pause =>
    {
        var backup = new StagedNodeBackup(folder, name, pause);
        try
        {
            return (backup, ChunkHashes(backup, ImageWireFormat.ChunkSizeFor(backup.Bytes), pause));
        }
        catch
        {
            backup.Dispose();
            throw;
        }
    }, cancel);

    private static byte[] ChunkHashes(StagedNodeBackup backup, int chunk, Action pause)
    {
        var chunks = (int)Math.Min((backup.Bytes + chunk - 1) / chunk, ImageWireFormat.MaxKnownChunks);
        var body = new byte[4 + (chunks * ImageWireFormat.HashBytes)];
        BinaryPrimitives.WriteInt32LittleEndian(body, chunk);
        var bytes = new byte[chunk];
        for (var i = 0; i < chunks; i++)
        {
            var read = backup.Read((long)i * chunk, bytes);
            ImageWireFormat.Hash(bytes.AsSpan(0, read), body.AsSpan(4 + (i * ImageWireFormat.HashBytes)));
            pause();
        }

        return body;
    }

    private void CheckFreeSpace(long neededBytes)
    {
        if (DiskSpace.Free(folder) is { } free && free < neededBytes)
            throw Failure($"{folder} has {free >> 20} MiB free, but the backup needs {neededBytes >> 20} MiB more.");
    }

    /// <summary>Runs local file operations, turning their errors into failures that are not retried.</summary>
    public static T OnDisk<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or StorageOpenException
            or SqliteFailure)
        {
            throw Failure(fault.Message);
        }
    }

    /// <inheritdoc cref="OnDisk{T}"/>
    public static void OnDisk(Action work) => OnDisk(() =>
    {
        work();
        return true;
    });

    private static CommandFailure MalformedResponse(NodeId name) =>
        new(ExitCode.Failure, $"The response from {name} cannot be decoded. It may run a newer version.");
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
/// <param name="EncryptionKeyId">The id of the key that the backup needs; null if it is not encrypted.</param>
/// <param name="Snapshot">The id of the snapshot that the backup is part of, or null.</param>
internal sealed record NodeBackupResult(
    string Node, long Bytes, long BytesSent, long Records, DateTime TakenAt, string? StoreId, bool Refilling,
    string? PreviousKeptIn, string? EncryptionKeyId, string? Snapshot);

/// <summary>The <c>cluster.json</c> file of a backup directory, which identifies the cluster.</summary>
/// <param name="Name">The cluster's name.</param>
/// <param name="Id">The cluster's id.</param>
/// <param name="Members">The members when the last run started. Backups of other nodes are obsolete.</param>
internal sealed record BackupClusterFile(string Name, string Id, IReadOnlyList<string> Members)
{
    private const string FileName = "cluster.json";

    private static readonly JsonSerializerOptions Json = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower, WriteIndented = true };

    /// <summary>Writes the file into a backup directory.</summary>
    public void Write(string folder) =>
        PrivateFiles.WriteAllText(Path.Combine(folder, FileName), JsonSerializer.Serialize(this, Json) + "\n");

    /// <summary>Reads the file from a backup directory; returns null if there is none.</summary>
    /// <exception cref="CommandFailure">The file cannot be read.</exception>
    public static BackupClusterFile? Read(string folder)
    {
        var path = Path.Combine(folder, FileName);
        try
        {
            return File.Exists(path) ? JsonSerializer.Deserialize<BackupClusterFile>(File.ReadAllText(path), Json) : null;
        }
        catch (JsonException fault)
        {
            throw Failure($"{path} cannot be read: {fault.Message}");
        }
    }
}
