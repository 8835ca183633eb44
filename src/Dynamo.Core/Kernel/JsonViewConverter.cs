using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Dynamo.Core;

/// <summary>A result whose own properties cannot be serialized, because some of them throw after a failure.</summary>
internal interface IJsonView
{
    /// <summary>Returns the object to serialize in its place. It must not throw.</summary>
    object ToJsonView();
}

/// <summary>Serializes the client's result types with the caller's options, such as its naming policy.</summary>
/// <remarks>It is public because the code that is generated for a <c>JsonSerializerContext</c> creates it.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = NotInNode)]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = NotInNode)]
public sealed class JsonViewConverter : JsonConverterFactory
{
    internal const string NotInNode = "Only applications serialize these types. No JSON context of the node has one.";

    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Extended = [];

    public override bool CanConvert(Type typeToConvert) => typeof(IJsonView).IsAssignableFrom(typeToConvert);

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
        (JsonConverter)Activator.CreateInstance(typeof(Converter<>).MakeGenericType(typeToConvert))!;

    /// <summary>Returns options that use reflection for the types that the caller's resolver does not know.</summary>
    /// <remarks>A <c>JsonSerializerContext</c> has no metadata for what a converter writes in a type's place.</remarks>
    internal static JsonSerializerOptions WithReflection(JsonSerializerOptions options) =>
        options.TypeInfoResolver is DefaultJsonTypeInfoResolver ? options : Extended.GetValue(options, Extend);

    private static JsonSerializerOptions Extend(JsonSerializerOptions options) => new(options)
    {
        TypeInfoResolver = JsonTypeInfoResolver.Combine(options.TypeInfoResolver, new DefaultJsonTypeInfoResolver()),
    };

    private sealed class Converter<T> : JsonConverter<T>
        where T : IJsonView
    {
        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.ToJsonView(), WithReflection(options));

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException(
                $"{typeToConvert.Name} can be serialized but not deserialized. Read the JSON into a type of your own.");
    }
}
