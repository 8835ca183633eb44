using System.Collections.Immutable;
using System.Diagnostics;

namespace Dynamo.Core;

// Messages between linked clusters.
public static partial class WireCodec
{
    private static void WriteLink(WireWriter to, Message message)
    {
        switch (message)
        {
            case RemoteStatusGet m:
                Id(to, m.Id);
                to.Fixed64(m.RingDigest);
                to.Fixed64(m.SettingsDigest);
                Time(to, m.SentAt);
                break;
            case RemoteStatusReply m:
                Id(to, m.Id);
                to.Fixed64(m.RingDigest);
                Nodes(to, m.Members);
                to.Count(m.Owners.Length);
                foreach (var owner in m.Owners) to.Count(owner);
                Nodes(to, m.Unreachable);
                to.Bool(m.IsSettled);
                to.Count(m.Partitions);
                to.Bool(m.Properties is not null);
                if (m.Properties is not null) Properties(to, m.Properties);
                to.Bytes(m.ContextKeys.Span);
                Time(to, m.RequestedAt);
                Time(to, m.RespondedAt);
                break;
            case LinkKeys m:
                KeysIn(to, m.Keys);
                break;
            case ForwardMerge m:
                Id(to, m.Id);
                Key(to, m.Key);
                RecordCodec.Write(to, m.Record);
                Fence(to, m.Fence);
                break;
            default:
                throw new UnreachableException();
        }
    }

    private static Message? ReadLink(MessageTag tag, ref WireReader from)
    {
        switch (tag)
        {
            case MessageTag.RemoteStatusGet:
                return new RemoteStatusGet(Id(ref from), from.Fixed64(), from.Fixed64(), Time(ref from));
            case MessageTag.RemoteStatusReply:
                return new RemoteStatusReply(Id(ref from), from.Fixed64(), Nodes(ref from), Owners(ref from), Nodes(ref from))
                {
                    IsSettled = from.Bool(),
                    Partitions = from.Count(PartitionId.MaxCount),
                    Properties = from.Bool() ? Properties(ref from) : null,
                    ContextKeys = from.Bytes(ContextCodec.MaxKeysBytes).ToArray(),
                    RequestedAt = Time(ref from),
                    RespondedAt = Time(ref from),
                };
            case MessageTag.LinkKeys:
                return new LinkKeys(KeysIn(ref from));
            default:
                return new ForwardMerge(Id(ref from), Key(ref from), RecordCodec.ReadRecord(ref from), Fence(ref from));
        }
    }

    private static void Nodes(WireWriter to, ImmutableArray<NodeId> nodes)
    {
        to.Count(nodes.Length);
        foreach (var node in nodes) to.Text(node.Name);
    }

    private static ImmutableArray<NodeId> Nodes(ref WireReader from)
    {
        var count = from.Count(PartitionId.MaxCount);
        if (count == 0 || !from.HasRoomFor(count, 2)) return [];
        var nodes = ImmutableArray.CreateBuilder<NodeId>(count);
        for (var i = 0; i < count && !from.Failed; i++)
        {
            nodes.Add(from.Node());
            if (!from.Failed && nodes[i].IsNone) from.Fail("A node of a linked cluster has no name.");
        }

        return nodes.DrainToImmutable();
    }

    private static ImmutableArray<ushort> Owners(ref WireReader from)
    {
        var count = from.Count(PartitionId.MaxCount);
        if (count == 0 || !from.HasRoomFor(count, 1)) return [];
        var owners = ImmutableArray.CreateBuilder<ushort>(count);
        for (var i = 0; i < count && !from.Failed; i++) owners.Add((ushort)from.Count(ushort.MaxValue));
        return owners.DrainToImmutable();
    }
}
