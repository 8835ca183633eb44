using System.Runtime.ExceptionServices;
using System.Text.Json.Serialization;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The result for one key of a multi-key write.</summary>
/// <param name="key">The key.</param>
/// <param name="error">The error, or null on success.</param>
[JsonConverter(typeof(JsonViewConverter))]
public sealed class KeyResult(string key, Exception? error = null) : IJsonView
{
    /// <summary>The key, without its bucket.</summary>
    public string Key { get; } = key;

    /// <summary>
    /// The error, or null on success: a <see cref="DynamoException"/> if the key is invalid or the write failed, or the
    /// exception that serializing or indexing the object threw.
    /// </summary>
    public Exception? Error { get; } = error;

    /// <summary>Whether the write succeeded.</summary>
    public bool IsSuccess => Error is null;

    /// <inheritdoc/>
    public override string ToString() => $"{Key}: {Error?.Message ?? "Stored."}";

    object IJsonView.ToJsonView() => new { Key, IsSuccess, Error = Error?.Message };
}

/// <summary>The result for one key of a multi-key read.</summary>
/// <typeparam name="T">The object's type.</typeparam>
/// <param name="key">The key.</param>
/// <param name="value">The object, or <c>default</c> if the key was not found or the read failed.</param>
/// <param name="error">The error, or null on success.</param>
[JsonConverter(typeof(JsonViewConverter))]
public sealed class KeyResult<T>(string key, T? value, Exception? error = null) : IJsonView
{
    /// <summary>The key, without its bucket.</summary>
    public string Key { get; } = key;

    /// <summary>
    /// The error, or null on success: a <see cref="DynamoException"/> if the key is invalid or the read failed, or the
    /// exception that deserializing or merging the object threw.
    /// </summary>
    public Exception? Error { get; } = error;

    /// <summary>Whether the read succeeded. A key that was not found counts as success.</summary>
    public bool IsSuccess => Error is null;

    /// <summary>The object, or <c>default</c> (null for reference types) if the key was not found.</summary>
    /// <remarks>If the read failed, it throws <see cref="Error"/>, so that the key does not seem absent.</remarks>
    public T? Value
    {
        get
        {
            if (Error is not null) ExceptionDispatchInfo.Throw(Error);
            return value;
        }
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Key}: {Error?.Message ?? value?.ToString() ?? "Not found."}";

    object IJsonView.ToJsonView() => new { Key, IsSuccess, Value = value, Error = Error?.Message };
}
