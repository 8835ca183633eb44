using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Dynamo.Core;

/// <summary>Converts a <see cref="Key"/> to and from <c>{"bucket":"carts","name":"alice"}</c>.</summary>
/// <remarks>
/// A typed bucket adds <c>type</c>, and a name that is not UTF-8 adds its exact bytes as <c>nameBase64</c>. The key of
/// a CRDT is written as the application named it. A key in a dictionary is written as <c>carts/alice</c>.
/// A key of a sorted bucket adds <c>"sorted":true</c>.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = JsonViewConverter.NotInNode)]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = JsonViewConverter.NotInNode)]
public sealed class KeyJsonConverter : JsonConverter<Key>
{
    public override void Write(Utf8JsonWriter writer, Key value, JsonSerializerOptions options)
    {
        var key = value.ToPlain();
        var fields = new Fields(
            TypedBucket.IsTyped(key.Bucket) ? TypedBucket.TypeOf(key.Bucket) : null,
            SortedBucket.WithoutMarker(TypedBucket.BucketOf(key.Bucket)),
            key.NameText, System.Text.Unicode.Utf8.IsValid(key.Name) ? null : key.Name.ToArray(), key.IsSorted);
        JsonSerializer.Serialize(writer, fields, JsonViewConverter.WithReflection(options));
    }

    public override void WriteAsPropertyName(Utf8JsonWriter writer, Key value, JsonSerializerOptions options) =>
        writer.WritePropertyName(value.ToString());

    public override Key Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        var fields = JsonSerializer.Deserialize<Fields>(ref reader, JsonViewConverter.WithReflection(options))!;
        var name = fields.NameBase64 ?? Encoding.UTF8.GetBytes(fields.Name ?? "");
        var bucket = fields.Sorted ? SortedBucket.Mark + fields.Bucket : fields.Bucket ?? "";
        return Key.Create(fields.Type ?? TypedBucket.Default, bucket, name, out var key) is { } error
            ? throw new JsonException(error.Message)
            : key;
    }

    private sealed record Fields(
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Type = null,
        string? Bucket = null,
        string? Name = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] byte[]? NameBase64 = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool Sorted = false);
}
