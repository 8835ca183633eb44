using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>The cause of an <see cref="ObjectStoreException"/>.</summary>
internal enum ObjectFault
{
    /// <summary>The storage is down, unresponsive or full. A retry can succeed.</summary>
    Unavailable,

    /// <summary>The bucket or the directory does not exist.</summary>
    NoSuchBucket,

    /// <summary>The credentials are wrong, or lack a permission.</summary>
    AccessDenied,

    /// <summary>The TLS handshake has failed.</summary>
    Certificate,

    /// <summary>The object was replaced or deleted after it was listed.</summary>
    Changed,

    /// <summary>The request is invalid for another reason.</summary>
    Rejected,

    /// <summary>The object is in an archive storage class, from which it cannot be read.</summary>
    Archived,
}

/// <summary>A failure of an <see cref="IObjectStore"/>. The message names the cause and the setting to check.</summary>
internal sealed class ObjectStoreException(ObjectFault fault, string message) : IOException(message)
{
    public ObjectFault Fault => fault;

    public static ObjectStoreException Changed(IObjectStore store, string key) =>
        new(ObjectFault.Changed, $"{store.Location}/{key} was replaced or deleted after it had been listed.");

    public static ObjectStoreException TooLarge(IObjectStore store, string key) =>
        new(ObjectFault.Rejected, $"{store.Location}/{key} is larger than {IObjectStore.MaxBytes >> 20} MiB.");

    /// <summary>Returns a key, or throws if it could name an object outside its store.</summary>
    public static string RequireKey(string key) => ObjectLocation.IsKey(key) ? key
        : throw new ObjectStoreException(
            ObjectFault.Rejected, $"The key \"{TerminalText.Escape(key)}\" must have {ObjectLocation.KeyRule}.");

    /// <summary>Returns the start of a key, which may be empty or end with a slash, or throws.</summary>
    public static string RequirePrefix(string prefix) =>
        prefix is "" or [.., '/'] && ObjectLocation.IsKey(prefix + "_") ? prefix : RequireKey(prefix);
}
