using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>The types that <see cref="TableCodec"/> can serialize.</summary>
/// <remarks>
/// A property with an initial value needs <c>set</c>: the generated code overwrites an <c>init</c> property with zero
/// or null if the JSON lacks it, as that of an earlier release may.
/// </remarks>
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]

// Plain values and envelopes.
[JsonSerializable(typeof(bool))]
[JsonSerializable(typeof(int))]
[JsonSerializable(typeof(long?))]
[JsonSerializable(typeof(string))]
[JsonSerializable(typeof(object))]
[JsonSerializable(typeof(JsonElement))]
[JsonSerializable(typeof(Dictionary<string, object>))]

// Table definitions.
[JsonSerializable(typeof(ArchiveEntry))]
[JsonSerializable(typeof(CopyHold[]))]
[JsonSerializable(typeof(CopyJob))]
[JsonSerializable(typeof(IndexBuild))]
[JsonSerializable(typeof(InsightsSetting[]))]
[JsonSerializable(typeof(IReadOnlyList<InsightsSetting>))]
[JsonSerializable(typeof(ReplicaSet))]
[JsonSerializable(typeof(TableHistory))]
[JsonSerializable(typeof(TransferMark))]
[JsonSerializable(typeof(TriggerDefinition[]))]
[JsonSerializable(typeof(VectorDefinition))]

// Jobs, transfers and triggers.
[JsonSerializable(typeof(Checkpoint))]
[JsonSerializable(typeof(ExportedFile[]))]
[JsonSerializable(typeof(ImmutableArray<TriggerSummary>))]
[JsonSerializable(typeof(List<TriggerSummary>))]
[JsonSerializable(typeof(StoredObject[]))]
[JsonSerializable(typeof(TaskFailure))]
[JsonSerializable(typeof(TaskPart))]
[JsonSerializable(typeof(TaskState))]
[JsonSerializable(typeof(TransferRecord))]
[JsonSerializable(typeof(TriggerCursor))]

// Off-site backups.
[JsonSerializable(typeof(BaseScan))]
[JsonSerializable(typeof(ChangeUpload.RoundCheckpoint))]
[JsonSerializable(typeof(Dictionary<string, List<string>>))]
[JsonSerializable(typeof(Dictionary<string, OffsiteTable>))]
[JsonSerializable(typeof(OffsiteManifest))]
[JsonSerializable(typeof(OffsiteRestoreRequest))]
[JsonSerializable(typeof(OffsiteRestoreState))]
[JsonSerializable(typeof(OffsiteState))]
[JsonSerializable(typeof(OffsiteSummary))]
[JsonSerializable(typeof(Timeline.Marker))]

// Global tables.
[JsonSerializable(typeof(AnnounceRequest))]
[JsonSerializable(typeof(ChangeBatch))]
[JsonSerializable(typeof(ForwardRequest))]
[JsonSerializable(typeof(JoinRequest))]
[JsonSerializable(typeof(List<MisdirectedClient>))]
[JsonSerializable(typeof(MisdirectedClient[]))]
[JsonSerializable(typeof(ProbeOrigin))]
[JsonSerializable(typeof(ProbeRequest))]
[JsonSerializable(typeof(PullRequest))]
[JsonSerializable(typeof(ReplicaBarrier))]
[JsonSerializable(typeof(ReplicaCursor))]
[JsonSerializable(typeof(ReplicaReport))]
[JsonSerializable(typeof(ReplicaStatus))]
[JsonSerializable(typeof(ReplicationSummary))]
[JsonSerializable(typeof(SyncRequest))]
internal sealed partial class TableJsonContext : JsonSerializerContext
{
#pragma warning disable CA2255 // The codec is in a lower layer than most of these types, and has many entry points.
    [ModuleInitializer]
#pragma warning restore CA2255
    internal static void Register() => TableCodec.Context = static () => Default;
}
