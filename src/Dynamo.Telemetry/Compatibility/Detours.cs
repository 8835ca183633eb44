using System.Collections.Immutable;
namespace Dynamo.Telemetry;

public sealed partial class LinkTraffic
{
    /// <summary>Kept for compatibility and always empty: Akka.Remote is the only path between nodes.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ImmutableSortedDictionary<string, string> Detours { get; set; } =
        ImmutableSortedDictionary<string, string>.Empty;
}

public sealed partial record NodeReading
{
    /// <inheritdoc cref="LinkTraffic.Detours"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ImmutableSortedDictionary<string, string> Detours { get; init; } =
        ImmutableSortedDictionary<string, string>.Empty;
}
