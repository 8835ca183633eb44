using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>A value body that bypasses the client's <see cref="IValueFormat"/>.</summary>
/// <remarks>Our packages use it for data whose stored format must not depend on the application's settings.</remarks>
internal sealed record RawBytes(ReadOnlyMemory<byte> Bytes)
{
    /// <summary>The change log in which a conditional write of this value is recorded, or null.</summary>
    /// <remarks>It is part of the value so that it passes through an application's decorator of the client.</remarks>
    public Capture? Capture { get; init; }

    /// <summary>Serializes an object with a format, unless it is a <see cref="RawBytes"/>.</summary>
    public static Value Write<T>(IValueFormat format, T item) =>
        item is RawBytes raw ? new Value { Body = raw.Bytes } : format.Write(item);

    /// <summary>Deserializes a value with a format, unless a <see cref="RawBytes"/> is requested.</summary>
    public static T? Read<T>(IValueFormat format, Key key, Value value) =>
        typeof(T) == typeof(RawBytes) ? (T)(object)new RawBytes(value.Body) : format.Read<T>(key, value);
}
