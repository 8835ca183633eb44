using System.Diagnostics;

namespace Dynamo.Core;

/// <summary>The destination of a message within a node: the state machine that handles it.</summary>
public enum MessageRoom
{
    /// <summary>The replica of the message's partition.</summary>
    Replica,

    /// <summary>The request coordinator.</summary>
    Coordinator,

    /// <summary>The handoff sender for the node that sent the message.</summary>
    Handoff,

    /// <summary>The anti-entropy worker.</summary>
    Sync,

    /// <summary>The <see cref="FenceGate"/>, which checks all messages from other nodes.</summary>
    Gate,

    /// <summary>The tombstone reaper.</summary>
    Reaper,

    /// <summary>The gossip of bucket properties.</summary>
    Gossip,

    /// <summary>The membership state machine.</summary>
    Membership,

    /// <summary>The reader that serves pages of key listings and index queries.</summary>
    Lister,

    /// <summary>The failure detector. A ping gets a response, while a pong only has to arrive.</summary>
    FailureDetector,

    /// <summary>The clock skew monitor.</summary>
    Clocks,
}

/// <summary>The routing of messages to state machines, shared by all runtimes.</summary>
public static class MessageRooms
{
    /// <summary>Returns a message's destination and, if that is a replica, its partition.</summary>
    public static MessageRoom RoomOf(this Message message, out PartitionId partition)
    {
        partition = default;
        switch (message)
        {
            case ReplicaGet get:
                partition = get.Partition;
                return MessageRoom.Replica;
            case ReplicaDigest digest:
                partition = digest.Partition;
                return MessageRoom.Replica;
            case ReplicaPut put:
                partition = put.Partition;
                return MessageRoom.Replica;
            case CoordinateWrite write:
                partition = write.Partition;
                return MessageRoom.Replica;
            case VersionAsk ask:
                partition = ask.Partition;
                return MessageRoom.Replica;
            case TreeGet get:
                partition = get.Partition;
                return MessageRoom.Replica;
            case LeafGet get:
                partition = get.Partition;
                return MessageRoom.Replica;
            case TreeDoubt doubt:
                partition = doubt.Partition;
                return MessageRoom.Replica;
            case ReapCandidates candidates:
                partition = candidates.Partition;
                return MessageRoom.Replica;
            case ReapAsk { Stage: ReapStage.Idle }:
                return MessageRoom.Coordinator;
            case ReapAsk { Stage: ReapStage.Fence } or FenceIs:
                return MessageRoom.Gate;
            case ReapAsk { Stage: not ReapStage.IdleSync } ask:
                partition = ask.Partition;
                return MessageRoom.Replica;
            case ReapRemove remove:
                partition = remove.Partition;
                return MessageRoom.Replica;
            case ReapedIs reaped:
                partition = reaped.Partition;
                return MessageRoom.Replica;
            case ReapedAsk ask:
                partition = ask.Partition;
                return MessageRoom.Replica;
            case LeaseAsk lease:
                partition = lease.Partition;
                return MessageRoom.Replica;
            case LeaseReply lease:
                partition = lease.Partition;
                return MessageRoom.Replica;
            case DropRows drop:
                partition = drop.Partition;
                return MessageRoom.Replica;
            case MembershipDigest or MembershipState or GainsHeld or StoreFilled or RequestsEnded or AbroadSeen:
                return MessageRoom.Membership;
            case ReapReply or ReapCandidatesReply:
                return MessageRoom.Reaper;
            case TreeGetReply or LeafGetReply or SyncKeys or ReapAsk or ReapedReply or AbroadAsk or AbroadIs or LinkKeys:
                return MessageRoom.Sync;
            case ReplicaPutReply reply:
                return reply.Id.IsHandoff ? MessageRoom.Handoff : reply.Id.IsSync ? MessageRoom.Sync : MessageRoom.Coordinator;
            case ReplicaGetReply reply:
                return reply.Id.IsSync ? MessageRoom.Sync : MessageRoom.Coordinator;
            case ForwardReply { Id.IsSync: true } or OutlineGetReply { Id.IsSync: true }:
                return MessageRoom.Sync;
            case ForwardMerge:
                return MessageRoom.Coordinator;
            case ReplicaDigestReply or CoordinateWriteReply or ForwardPut or ForwardAccepted or ForwardReply or ListPageReply
                or ForwardIncrement or IncrementTicket or VersionReply or IndexPageReply or OutlineGetReply:
                return MessageRoom.Coordinator;
            case GossipDigest or GossipState or PropertyDigests:
                return MessageRoom.Gossip;
            case ClockAsk or ClockIs:
                return MessageRoom.Clocks;
            case ListPage or IndexPage or OutlineGet or IndexDoubt:
                return MessageRoom.Lister;
            case Ping or Pong:
                return MessageRoom.FailureDetector;
            default:
                throw new UnreachableException($"No destination is defined for {message.GetType().Name}.");
        }
    }
}
