using Akka.Actor;
using Akka.Event;

namespace Dynamo.Client;

/// <summary>A message for <see cref="DynamoClient.Actor"/> that subscribes its sender to a bucket's changes.</summary>
/// <remarks>
/// The subscriber receives one <see cref="WatchNotification"/> at a time, and must reply to each with
/// <see cref="WatchAck"/>. The subscription ends when the subscriber terminates, after <see cref="UnwatchBucket"/>, or
/// with <see cref="WatchFailed"/>. The events are those of <see cref="IDynamoClient.WatchAsync"/>.
/// </remarks>
/// <param name="Bucket">The bucket, whose <c>watch</c> property must be true.</param>
public sealed record WatchBucket(string Bucket) : INoSerializationVerificationNeeded
{
    /// <summary>The prefix of the keys to report, or null for all keys.</summary>
    public string? Prefix { get; init; }

    /// <summary>The <see cref="WatchEvent.Cursor"/> to resume from, or null to start now.</summary>
    public string? Cursor { get; init; }
}

/// <summary>A message for <see cref="DynamoClient.Actor"/> that ends its sender's subscriptions to a bucket.</summary>
/// <remarks>A notification that is already in flight may still arrive.</remarks>
/// <param name="Bucket">The bucket.</param>
public sealed record UnwatchBucket(string Bucket) : INoSerializationVerificationNeeded, IDeadLetterSuppression;

/// <summary>An event for a subscriber. Reply with <see cref="WatchAck"/> to receive the next one.</summary>
/// <param name="Subscription">The message that started the subscription.</param>
/// <param name="Event">The event.</param>
public sealed record WatchNotification(WatchBucket Subscription, WatchEvent Event)
    : INoSerializationVerificationNeeded, IDeadLetterSuppression;

/// <summary>A subscriber's reply to the sender of a <see cref="WatchNotification"/>.</summary>
public sealed class WatchAck : INoSerializationVerificationNeeded, IDeadLetterSuppression
{
    private WatchAck()
    {
    }

    /// <summary>The only instance.</summary>
    public static WatchAck Instance { get; } = new();
}

/// <summary>The last message of a subscription that was rejected, or whose client has stopped or restarted.</summary>
/// <param name="Subscription">The message that started the subscription.</param>
/// <param name="Cause">The exception, as <see cref="IDynamoClient.WatchAsync"/> would have thrown it.</param>
public sealed record WatchFailed(WatchBucket Subscription, Exception Cause)
    : INoSerializationVerificationNeeded, IDeadLetterSuppression;
