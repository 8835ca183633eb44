using System.Text.Json.Serialization;

namespace Dynamo.Core.Safety;

/// <summary>A node's status, which <c>/admin/node</c> serializes; see docs/reference/http-api.md.</summary>
/// <remarks>Commands read it from nodes of every release, so any property may be missing.</remarks>
internal sealed record NodeReport
{
    public string? Name { get; init; }

    public int Pid { get; init; }

    public bool Serving => NotServingReason is null;

    /// <summary>The reason why the node rejects requests, or null.</summary>
    [JsonPropertyName("absence")]
    public string? NotServingReason { get; init; }

    public string? Runtime { get; init; }

    public long Keys { get; init; }

    public long Tombstones { get; init; }

    public int Partitions { get; init; }

    public IReadOnlyDictionary<string, long>? Hints { get; init; }

    public long? MaxHints { get; init; }

    public long Exchanges { get; init; }

    public StorageReport? Storage { get; init; }

    public int RequestsInFlight { get; init; }

    public string? Version { get; init; }

    public string? LinkProblem { get; init; }

    public double? LinkLagSeconds { get; init; }

    public double? ClockOffsetSeconds { get; init; }

    /// <summary>The reason why the node holds requests back while it starts, or null.</summary>
    public string? Asking { get; init; }

    public Instant? Clock { get; init; }

    public string? ClockDoubt { get; init; }

    /// <summary>Whether the node rejects requests because of its clock.</summary>
    public bool? ClockRejected { get; init; }

    public Instant? RolledBackAt { get; init; }

    public string? StoreId { get; init; }

    public bool Refilling { get; init; }

    public long? MaxOpenFiles { get; init; }

    public string? Build { get; init; }

    public int? ProtocolLevel { get; init; }

    public int? ProtocolLevelInUse { get; init; }

    public int? InvariantViolations { get; init; }

    public TransactionCounts Transactions { get; init; }

    public ChangeLogReport? ChangeLog { get; init; }

    public long RowsCompared { get; init; }

    public IReadOnlyList<TransferReading> Transfers { get; set; } = [];

    public IReadOnlyList<CertificateReport> Certificates { get; set; } = [];

    public IReadOnlyList<RejectedPeer> Refused { get; set; } = [];

    public IReadOnlyDictionary<string, double>? UnreachableSeconds { get; init; }

    public IReadOnlyDictionary<string, string>? SharedSettings { get; init; }

    /// <summary>
    /// The results of the <see cref="NodeChecks"/> and of the components' checks; null until they have run.
    /// </summary>
    public IReadOnlyList<HealthFinding>? Findings { get; init; }

    /// <summary>A description such as "0.11.0 (protocol level 13)"; null if no version is reported.</summary>
    internal string? Release => ProtocolLevel is { } level ? $"{Version} (protocol level {level})" : Version;
}

internal sealed record StorageReport(
    string? Engine, string? Error, long? DiskFreeBytes = null, long? DiskBytes = null, long? ReusableBytes = null,
    bool? ReserveReached = null, string? EncryptionKeyId = null, string? EncryptionWarning = null,
    bool? Unsynced = null);

internal sealed record ChangeLogReport(long PendingKeys, double LagSeconds);

internal sealed record CertificateReport(string Listener, string Subject, Instant NotAfter);

internal sealed record RejectedPeer(string Name, string Address, string Why);

/// <summary>The progress of a transfer to a node.</summary>
/// <param name="Kind">The kind of data.</param>
/// <param name="Bytes">The bytes received so far.</param>
/// <param name="BytesPerSecond">The rate during the last 30 seconds.</param>
/// <param name="TotalBytes">The size, extrapolated from the finished parts, or null if it is unknown.</param>
internal sealed record TransferReading(TransferKind Kind, long Bytes, long BytesPerSecond, long? TotalBytes)
{
    /// <summary>The estimated seconds until the end, or null if the size is unknown or nothing arrives.</summary>
    public long? SecondsLeft => BytesPerSecond == 0 ? null : (TotalBytes - Bytes + BytesPerSecond - 1) / BytesPerSecond;
}
