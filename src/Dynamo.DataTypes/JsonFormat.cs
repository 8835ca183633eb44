using System.Text;
using System.Text.Json;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The default serializer: objects are stored as JSON, strings as UTF-8 and byte arrays unchanged.</summary>
/// <remarks>
/// Values are therefore readable over HTTP too. An object is serialized as its declared type: a <c>Dog</c> written as
/// an <c>Animal</c> loses its own members unless <c>Animal</c> lists it with <c>[JsonDerivedType]</c>.
/// </remarks>
/// <param name="options">
/// The serializer options. The default is <see cref="JsonSerializerOptions.Web"/> (camel case, case-insensitive reads)
/// with public fields included, so that tuples can be stored.
/// </param>
public sealed class JsonFormat(JsonSerializerOptions? options = null) : IValueFormat
{
    private const string Json = "application/json", Text = "text/plain; charset=utf-8";
    private static readonly JsonSerializerOptions WithFields = new(JsonSerializerOptions.Web) { IncludeFields = true };
    private readonly JsonSerializerOptions _options = options ?? WithFields;

    /// <summary>The shared instance with the default options.</summary>
    public static JsonFormat Web { get; } = new();

    public Value Write<T>(T item) => item switch
    {
        string text => new Value { Body = Encoding.UTF8.GetBytes(text), ContentType = Text },
        byte[] bytes => new Value { Body = bytes },
        _ => new Value { Body = Serialize(item), ContentType = Json },
    };

    public T? Read<T>(Value value)
    {
        ArgumentNullException.ThrowIfNull(value);
        if (typeof(T) == typeof(byte[])) return (T)(object)value.Body.ToArray();
        var body = value.Body.Span;
        // Skip the byte order mark that some editors write.
        if (body.StartsWith(Encoding.UTF8.Preamble)) body = body[Encoding.UTF8.Preamble.Length..];
        if (typeof(T) == typeof(string) && !IsJson(value)) return (T)(object)Encoding.UTF8.GetString(body);
        try
        {
            return Deserialize<T>(body);
        }
        catch (Exception error) when (error is JsonException or NotSupportedException)
        {
            throw new FormatException($"The value, {value}, cannot be read as {typeof(T).Name}: {error.Message}", error);
        }
    }

    // Some types can be serialized only without their fields: a field clashes with a property, or holds a delegate.
    private byte[] Serialize<T>(T item)
    {
        try
        {
            return JsonSerializer.SerializeToUtf8Bytes(item, _options);
        }
        catch (Exception error) when (_options == WithFields && error is InvalidOperationException or NotSupportedException or JsonException)
        {
            return JsonSerializer.SerializeToUtf8Bytes(item, JsonSerializerOptions.Web);
        }
    }

    private T? Deserialize<T>(ReadOnlySpan<byte> body)
    {
        try
        {
            return JsonSerializer.Deserialize<T>(body, _options);
        }
        catch (Exception error) when (_options == WithFields && error is InvalidOperationException or NotSupportedException)
        {
            return JsonSerializer.Deserialize<T>(body, JsonSerializerOptions.Web);
        }
    }

    private static bool IsJson(Value value)
    {
        var type = value.ContentType.Split(';')[0].Trim();
        return type.Equals(Json, StringComparison.OrdinalIgnoreCase) || type.EndsWith("+json", StringComparison.OrdinalIgnoreCase);
    }
}

/// <summary>A serializer between application objects and stored values; <see cref="JsonFormat"/> by default.</summary>
/// <remarks>Implementations must be thread-safe.</remarks>
public interface IValueFormat
{
    /// <summary>Serializes an object into the value to store, including its content type.</summary>
    Value Write<T>(T item);

    /// <summary>Deserializes a stored value.</summary>
    /// <exception cref="FormatException">The value cannot be read as a <typeparamref name="T"/>.</exception>
    T? Read<T>(Value value);
}
