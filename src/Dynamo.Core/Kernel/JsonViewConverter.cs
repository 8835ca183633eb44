using System.Text.Json;
using System.Text.Json.Serialization;

namespace Dynamo.Core;

/// <summary>A result whose own properties cannot be serialized, because some of them throw after a failure.</summary>
internal interface IJsonView
{
    /// <summary>Returns the object to serialize in its place. It must not throw.</summary>
    object ToJsonView();
}

/// <summary>Serializes an <see cref="IJsonView"/> with the caller's options, such as its naming policy.</summary>
internal sealed class JsonViewConverter : JsonConverterFactory
{
    public override bool CanConvert(Type typeToConvert) => typeToConvert.IsAssignableTo(typeof(IJsonView));

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
        (JsonConverter)Activator.CreateInstance(typeof(Converter<>).MakeGenericType(typeToConvert))!;

    private sealed class Converter<T> : JsonConverter<T>
        where T : IJsonView
    {
        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.ToJsonView(), options);

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException(
                $"{typeToConvert.Name} can be serialized but not deserialized. Read the JSON into a type of your own.");
    }
}
