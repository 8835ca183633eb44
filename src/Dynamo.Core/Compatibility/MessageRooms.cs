namespace Dynamo.Core;

/// <summary>The routing of messages to state machines.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class MessageRooms
{
    /// <summary>Returns a message's destination and, if that is a replica, its partition.</summary>
    public static MessageRoom RoomOf(this Message message, out PartitionId partition)
    {
        (_, var destination, _, partition) = message.Describe();
        return destination;
    }
}
