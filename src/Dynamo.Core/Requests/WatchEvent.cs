using System.Text;
using Dynamo.Core;

// Applications import only this namespace. The type is defined here because the simulator consumes it too.
namespace Dynamo.Client;

/// <summary>An event from a watch on a bucket.</summary>
/// <remarks>
/// A changed key is reported at least once, without its value. Read the key from a majority of its owners
/// (<see cref="GetOptions.PR"/> set to <see cref="QuorumSize.Quorum"/>), because a weaker read can miss the change.
/// </remarks>
public sealed class WatchEvent
{
    /// <summary>Creates an event.</summary>
    public WatchEvent(WatchEventKind kind, ReadOnlyMemory<byte> keyBytes, string cursor)
    {
        ArgumentNullException.ThrowIfNull(cursor);
        (Kind, KeyBytes, Cursor) = (kind, keyBytes, cursor);
    }

    /// <summary>The kind of event.</summary>
    public WatchEventKind Kind { get; }

    /// <summary>The key that has changed; empty unless the kind is <see cref="WatchEventKind.Changed"/>.</summary>
    public ReadOnlyMemory<byte> KeyBytes { get; }

    /// <summary>The key as text; bytes that are not UTF-8 appear as U+FFFD.</summary>
    public string Key => Encoding.UTF8.GetString(KeyBytes.Span);

    /// <summary>The cursor from which to resume, on any node, once this event has been handled.</summary>
    /// <remarks>It is opaque, URL-safe, and valid only for the same bucket and prefix.</remarks>
    public string Cursor { get; }

    /// <inheritdoc/>
    public override string ToString() => Kind == WatchEventKind.Changed ? $"{Kind} {Key}" : $"{Kind}";
}

/// <summary>The kinds of <see cref="WatchEvent"/>.</summary>
public enum WatchEventKind
{
    /// <summary>The first event of a watch without a cursor. Load the initial state after it.</summary>
    Started,

    /// <summary>A key was written, deleted or has expired.</summary>
    Changed,

    /// <summary>Events may have been lost. Discard or reload all state that the watch maintains.</summary>
    Reset,
}
