using System.Text.Json;
using System.Text.Json.Serialization;

namespace Dynamo.DynamoDb;

/// <summary>The manifests of exports and dumps.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    GenerationMode = JsonSourceGenerationMode.Metadata,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(JsonElement))]
[JsonSerializable(typeof(ExportDirectory.Summary))]
[JsonSerializable(typeof(ExportDirectory.DataFile))]
[JsonSerializable(typeof(ImportSources.Dump))]
[JsonSerializable(typeof(ImportSources.Pipeline))]
internal sealed partial class ManifestJsonContext : JsonSerializerContext;
