namespace Dynamo.Core;

/// <summary>A node-local request to reject new client requests and to prepare for a clean stop.</summary>
internal sealed record BeginDrain : Message;

/// <summary>A notice that a node is about to stop, and should get no more <see cref="ConsistentCall"/>s.</summary>
internal sealed record NodeStopping(bool WantsReply) : Message
{
    public const int Level = 7;
}

/// <summary>The response to <see cref="NodeStopping"/>.</summary>
/// <param name="HasCalls">Whether the sender still waits for the result of a call at the stopping node.</param>
internal sealed record NodeStoppingReply(bool HasCalls) : Message;

/// <summary>A node-local notice to the coordinator that the connection to a peer has closed.</summary>
internal sealed record PeerDisconnected(NodeId Node) : Message;
