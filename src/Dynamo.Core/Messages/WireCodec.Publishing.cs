using System.Collections.Immutable;

namespace Dynamo.Core;

// The messages that move pending changes to a change log.
public static partial class WireCodec
{
    private const byte UrgentAnnouncement = 1, FreshAnnouncement = 2;

    private static void WritePublishing(WireWriter to, Message message)
    {
        switch (message)
        {
            case PublishChanges m:
                KeyWithPosition(to, m.Key);
                RecordCodec.Write(to, m.Log);
                to.Signed(m.Version);
                to.Count(m.Bytes);
                to.Byte((byte)((m.IsUrgent ? UrgentAnnouncement : 0) | (m.Fresh is null ? 0 : FreshAnnouncement)));
                if (m.Fresh is null) break;
                RecordCodec.Write(to, m.Fresh.Chosen);
                to.Signed(m.Fresh.FirstPage);
                break;
            case ClearChanges m:
                Id(to, m.Id);
                Page(to, m.Keys, key => Published(to, key));
                to.Signed(m.EndPage);
                to.Bool(m.IsUrgent);
                break;
            case ClearChangesReply m:
                Id(to, m.Id);
                Page(to, m.Failed, to.Count);
                break;
            case AcceptClears m:
                Id(to, m.Id);
                Page(to, m.Clears, clear =>
                {
                    Published(to, clear.Published);
                    Write(to, clear.Chosen);
                });
                break;
            case AcceptClearsReply m:
                Id(to, m.Id);
                Page(to, m.Rejected, to.Count);
                break;
            case ShardRead m:
                to.Bytes(TypedBucket.Utf8(m.Bucket));
                RecordCodec.Write(to, m.Log);
                to.Count(m.Shard);
                break;
            default:
                WriteGroupMessage(to, message);
                break;
        }
    }

    private static Message? ReadPublishing(MessageTag tag, ref WireReader from) => tag switch
    {
        MessageTag.PublishChanges => ReadAnnouncement(ref from),
        MessageTag.ClearChanges =>
            new ClearChanges(Id(ref from), Page(ref from, Published), from.Signed(), from.Bool()),
        MessageTag.ClearChangesReply => new ClearChangesReply(Id(ref from), ReadIndexes(ref from)),
        MessageTag.AcceptClears => new AcceptClears(
            Id(ref from),
            Page(ref from, static (ref WireReader from) => new ClearAccept(Published(ref from), ReadBallot(ref from)))),
        MessageTag.AcceptClearsReply => new AcceptClearsReply(Id(ref from), ReadIndexes(ref from)),
        MessageTag.ShardRead => new ShardRead(
            from.Bucket()?.Text ?? "", RecordCodec.ReadLog(ref from), from.Count(LogId.MaxShards)),
        _ => null,
    };

    private static PublishChanges ReadAnnouncement(ref WireReader from)
    {
        var (key, log, version) = Published(ref from);
        var (bytes, flags) = (from.Count(int.MaxValue), from.Byte());
        if (flags > (UrgentAnnouncement | FreshAnnouncement)) from.Fail($"An announcement has the flags {flags}.");
        return new PublishChanges(key, log, version, bytes, (flags & UrgentAnnouncement) != 0)
        {
            Fresh = (flags & FreshAnnouncement) == 0 ? null : new(RecordCodec.ReadRecord(ref from), from.Signed()),
        };
    }

    private static void Published(WireWriter to, PublishedKey published)
    {
        KeyWithPosition(to, published.Key);
        RecordCodec.Write(to, published.Log);
        to.Signed(published.Version);
    }

    private static PublishedKey Published(ref WireReader from) =>
        new(KeyWithPosition(ref from), RecordCodec.ReadLog(ref from), from.Signed());

    private static ImmutableArray<int> ReadIndexes(ref WireReader from) =>
        Page(ref from, static (ref WireReader from) => from.Count(MaxListed));
}
