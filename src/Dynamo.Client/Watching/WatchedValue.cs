namespace Dynamo.Client;

/// <summary>A watch event together with the current value of its key.</summary>
/// <typeparam name="T">The value's type.</typeparam>
/// <param name="Kind">The kind of event.</param>
/// <param name="Key">The key that has changed; empty unless the kind is <see cref="WatchEventKind.Changed"/>.</param>
/// <param name="Value">The value that was read after the event; <c>default</c> if there is none.</param>
/// <param name="Cursor">The cursor from which to resume once this event has been handled.</param>
public sealed record WatchedValue<T>(WatchEventKind Kind, string Key, T? Value, string Cursor)
{
    /// <summary>Whether there is a value. It is false for a key that was deleted or has expired.</summary>
    public bool Exists { get; init; } = Value is not null;
}
