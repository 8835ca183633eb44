using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A request for a node's <see cref="NodeSummary"/>, sent only while a client reads the overview.</summary>
internal sealed record SummaryGet(RequestId Id) : Message
{
    /// <summary>The protocol level (<see cref="FormatLevel"/>) that this message requires.</summary>
    public const int Level = 6;
}

/// <summary>The response to <see cref="SummaryGet"/>.</summary>
internal sealed record SummaryGetReply(RequestId Id, NodeSummary Summary) : Message;

/// <summary>A node's key figures and recent traffic, for the cluster overview.</summary>
/// <param name="Version">The software version.</param>
/// <param name="Keys">The number of stored records, not counting tombstones.</param>
/// <param name="DiskBytes">The size of the store's files.</param>
/// <param name="DiskFreeBytes">The free disk space, or null if there is no disk or it is unknown.</param>
/// <param name="Hints">The number of hints waiting for handoff.</param>
/// <param name="CertificateExpiry">The earliest expiry of a listener's certificate, or null without TLS.</param>
/// <param name="Traffic">Consecutive intervals, oldest first. The last one is still in progress.</param>
internal sealed record NodeSummary(
    string Version, long Keys, long DiskBytes, long? DiskFreeBytes, long Hints, Instant? CertificateExpiry,
    ImmutableArray<TrafficSample> Traffic)
{
    /// <summary>See <see cref="EncryptionGetReply.KeyId"/>, which carries it between nodes; null if it is unknown.</summary>
    public string? EncryptionKeyId { get; init; }
}

/// <summary>The requests that a node coordinated in one interval.</summary>
/// <param name="Duration">The measured length of the interval.</param>
/// <param name="Gets">The bucket counts of a <see cref="Histogram.Seconds"/> histogram; empty if all are 0.</param>
/// <param name="Puts">The same for puts, deletes and increments.</param>
internal readonly record struct TrafficSample(TimeSpan Duration, ImmutableArray<long> Gets, ImmutableArray<long> Puts);
