using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Dynamo.Telemetry;

namespace Dynamo.Http;

/// <summary>The types that the administration API serializes.</summary>
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(ImmutableArray<TriggerSummary>))]
[JsonSerializable(typeof(OffsiteSummary))]
[JsonSerializable(typeof(ValueEdit))]
internal sealed partial class AdminJsonContext : JsonSerializerContext;
