using System.Text.Json;
using System.Text.Json.Serialization;

namespace Dynamo.Testing.Load;

/// <summary>The measurements of a load generator, which it prints as one line of JSON on exit.</summary>
/// <param name="Program">The program, and what it drove.</param>
/// <param name="Mix">The mix's name.</param>
/// <param name="BenchKeyDistribution">How keys were chosen, among <paramref name="Keys"/>.</param>
/// <param name="Keys">How many keys there were.</param>
/// <param name="ValueBytes">The size of values.</param>
/// <param name="InFlight">Operations in flight in a closed loop; null for an open one.</param>
/// <param name="Rate">Operations begun per second in an open loop; null for a closed one.</param>
/// <param name="Measured">The results of the measurement period.</param>
/// <param name="ClientCpuSeconds">Processor time that the program itself took while it measured.</param>
/// <param name="LoadSeconds">How long writing each key once took before; null when that was not done.</param>
public sealed record LoadReport(
    string Program, string Mix, string KeyChoice, long Keys, int ValueBytes, int? InFlight, long? Rate,
    LoadCounts Measured, double ClientCpuSeconds, double? LoadSeconds)
{
    private static readonly JsonSerializerOptions Format = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        DictionaryKeyPolicy = null,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    };

    /// <summary>Serializes the report as one line.</summary>
    public string ToJson() => JsonSerializer.Serialize(this, Format);

    /// <summary>Parses a report, or returns null if the line is not one.</summary>
    public static LoadReport? Parse(string line)
    {
        if (!line.StartsWith('{')) return null;
        try
        {
            return JsonSerializer.Deserialize<LoadReport>(line, Format) is { Measured: not null } report ? report : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

/// <summary>The results of the operations that started in one interval.</summary>
/// <param name="Seconds">The length of the interval.</param>
/// <param name="OpsPerSecond">Successful operations per second.</param>
/// <param name="All">The latencies of successful operations; null if there were none.</param>
/// <param name="Gets">The latencies of gets.</param>
/// <param name="Puts">The latencies of puts and read-modify-writes.</param>
/// <param name="Errors">The number of failures by error.</param>
public sealed record LoadCounts(
    double Seconds, double OpsPerSecond, LoadLatencies? All, LoadLatencies? Gets, LoadLatencies? Puts, IReadOnlyDictionary<string, long> Errors)
{
    /// <summary>The longest gap between two successful operations.</summary>
    public double LongestPauseMs { get; init; }
}

/// <summary>Latency statistics for one kind of operation.</summary>
public sealed record LoadLatencies(long Count, double MeanMs, double P50Ms, double P99Ms, double P999Ms, double MaxMs)
{
    /// <summary>The 90th percentile.</summary>
    public double P90Ms { get; init; }
}
