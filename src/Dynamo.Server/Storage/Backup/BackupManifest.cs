using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Dynamo.Core.Restoring;
using Dynamo.Platform;

namespace Dynamo.Storage;

/// <summary>One file of a backup: its name, its length and its SHA-256 hash in hexadecimal.</summary>
internal sealed record BackupFile(string Name, long Bytes, string Sha256);

/// <summary>A set of backups that together hold all consistent keys of a cluster as of one instant.</summary>
/// <param name="Id">The random id that their manifests share.</param>
/// <param name="Nodes">The nodes whose backups belong to it.</param>
internal sealed record BackupSnapshot(string Id, [property: JsonRequired] IReadOnlyList<string> Nodes)
{
    public bool Includes(BackupManifest manifest) => manifest.Snapshot?.Id == Id;
}

/// <summary>The file <c>manifest.json</c>, which describes a backup and is written last.</summary>
internal sealed record BackupManifest
{
    public const string FileName = "manifest.json";

    /// <summary>The format of a backup that is not encrypted and has never held sorted keys or transactions.</summary>
    public const int PresentFormat = Schema.Version;

    // Releases without encryption reject this format by its number.
    private const int EncryptedFormat = 6;

    private static JsonTypeInfo<BackupManifest> Json => StorageJsonContext.Default.BackupManifest;

    // The generated JSON reader passes zero or null for a member that is missing from a manifest.
    public int Format { get; init => field = value == 0 ? PresentFormat : value; } = PresentFormat;

    public required string Node { get; init; }

    /// <summary>The runtime that the node's folder belongs to: "akka" or "embedded".</summary>
    public required string Runtime { get; init; }

    public required string Cluster { get; init; }

    /// <summary>The id of the store that was backed up; null in manifests written before version 0.4.0.</summary>
    public string? StoreId { get; init; }

    /// <summary>Whether the node had started with an empty store and was still copying data from its peers.</summary>
    /// <remarks>If so, the backup may lack data.</remarks>
    public bool Refilling { get; init; }

    /// <summary>When the store was last restored with its whole cluster, in UTC; null if it never was.</summary>
    public DateTime? RestoredAt { get; init; }

    /// <summary>The UTC time at which the copy started, by the node's clock.</summary>
    public required DateTime TakenAt { get; init; }

    /// <summary>The hexadecimal hash of the ring as of the last completed membership change.</summary>
    public required string Ring { get; init; }

    /// <summary>The remote cluster linked for cross-cluster replication; "" for none.</summary>
    public string LinkedWith { get; init => field = value ?? ""; } = "";

    /// <summary>The number of records, including tombstones.</summary>
    public required long Records { get; init; }

    /// <summary>The number of hints for other nodes.</summary>
    public required long Hints { get; init; }

    /// <summary>The id of the key that is needed to read the backup; null if it is not encrypted.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? EncryptionKeyId { get; init; }

    public required IReadOnlyList<BackupFile> Files { get; init; }

    /// <summary>The snapshot that the backup is part of, or null.</summary>
    [JsonInclude]
    internal BackupSnapshot? Snapshot { get; init; }

    internal static BackupManifest Of(
        string folder, BackupMark info, string runtime, BackupContents contents, Action? pause = null)
    {
        var keyId = EncryptedFiles.In(folder).ReadKey()?.KeyId;
        var files = Directory.EnumerateFiles(folder).Order(StringComparer.Ordinal);
        return new BackupManifest
        {
            Format = Math.Max(contents.Format, keyId is null ? PresentFormat : EncryptedFormat),
            Node = info.Node.Name,
            Runtime = runtime,
            Cluster = info.ClusterId,
            Ring = $"{info.Ring:x16}",
            TakenAt = DateTime.UnixEpoch.AddTicks(info.TakenAt.Microseconds * TimeSpan.TicksPerMicrosecond),
            Records = contents.Records,
            Hints = contents.Hints,
            LinkedWith = info.LinkedWith,
            StoreId = contents.Store.Id,
            Refilling = contents.Store.IsRefilling,
            RestoredAt = contents.RestoredAt,
            EncryptionKeyId = keyId,
            Files = [.. files.Select(file => Describe(file, pause))],
        };
    }

    /// <summary>Returns the name, length and checksum of a file.</summary>
    public static BackupFile Describe(string path, Action? pause = null)
    {
        using var file = File.OpenRead(path);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var buffer = new byte[64 << 10];
        for (int read; (read = file.Read(buffer)) > 0; pause?.Invoke()) hash.AppendData(buffer, 0, read);
        return new BackupFile(Path.GetFileName(path), file.Length, Convert.ToHexStringLower(hash.GetHashAndReset()));
    }

    public void Save(string folder)
    {
        using var file = PrivateFiles.Open(Path.Combine(folder, FileName), FileMode.Create);
        JsonSerializer.Serialize(file, this, Json);
        DiskSync.File(file);
        DiskSync.Directory(folder);
    }

    /// <summary>Reads a manifest without checking the files; returns null if it is missing or malformed.</summary>
    internal static BackupManifest? TryRead(string folder)
    {
        var path = Path.Combine(folder, FileName);
        try
        {
            return File.Exists(path) ? JsonSerializer.Deserialize<BackupManifest>(File.ReadAllBytes(path), Json) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Reads the manifest of a folder and checks every file against it.</summary>
    /// <exception cref="StorageOpenException">The backup is incomplete, corrupt or in a newer format.</exception>
    public static BackupManifest Verify(string folder)
    {
        try
        {
            var path = Path.Combine(folder, FileName);
            if (!File.Exists(path)) throw new StorageOpenException($"{folder} is not a backup: it has no {FileName}.");
            var manifest = JsonSerializer.Deserialize<BackupManifest>(File.ReadAllBytes(path), Json)!;
            if (manifest.Format > Schema.ReindexedVersion)
                throw new StorageOpenException(
                    $"The backup {folder} has format {manifest.Format}; "
                    + $"this version reads up to {Schema.ReindexedVersion}.");
            foreach (var file in manifest.Files)
            {
                if (file.Name != Path.GetFileName(file.Name)) throw new StorageOpenException($"{path} names a file outside its folder.");
                var filePath = Path.Combine(folder, file.Name);
                if (!File.Exists(filePath)) throw new StorageOpenException($"The backup {folder} is missing the file {file.Name}.");
                if (Describe(filePath) != file)
                    throw new StorageOpenException($"The file {file.Name} of the backup {folder} is corrupt: its checksum differs.");
            }

            if (manifest.Files.All(static file => file.Name != SqliteEngine.FileName))
                throw new StorageOpenException($"The backup {folder} holds no store.");
            return manifest;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or JsonException)
        {
            var cause = fault is JsonException ? $"{FileName} is malformed; use another copy or backup. " : "";
            throw new StorageOpenException($"The backup {folder} cannot be read: {cause}{fault.Message}", fault);
        }
    }
}
