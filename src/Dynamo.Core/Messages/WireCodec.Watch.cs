using System.Collections.Immutable;

namespace Dynamo.Core;

// Watches: the client's long poll, and the messages that read other nodes' change logs.
public static partial class WireCodec
{
    private static void WriteWatch(WireWriter to, WatchRequest request)
    {
        to.Byte((byte)RequestTag.WatchRequest);
        Bucket(to, request.Bucket);
        to.Bytes(request.Prefix.Span);
        to.Text(request.Cursor);
        to.Signed(request.Wait.Ticks);
    }

    private static WatchRequest ReadWatchRequest(ref WireReader from) => new(
        from.Bucket()?.Text ?? "", from.Bytes(Core.Key.MaxNameBytes).ToArray(), from.Text(WatchCursor.MaxLength),
        Span(ref from));

    private static void WriteWatch(WireWriter to, WatchPage page)
    {
        to.Byte((byte)OutcomeTag.WatchPage);
        Names(to, page.Keys);
        to.Text(page.Cursor);
        to.Bool(page.IsReset);
    }

    private static WatchPage ReadWatchPage(ref WireReader from) =>
        new(SharedNames(ref from), from.Text(WatchCursor.MaxLength), from.Bool());

    private static void WriteWatch(WireWriter to, ChangesGet get)
    {
        Bucket(to, get.Bucket);
        get.From.Write(to);
        to.Bool(get.Waits);
    }

    private static ChangesGet ReadChangesGet(ref WireReader from) =>
        new(from.Bucket()?.Text ?? "", LogPosition.Read(ref from), from.Bool());

    private static void WriteWatch(WireWriter to, ChangesGetReply reply)
    {
        Bucket(to, reply.Bucket);
        reply.Requested.Write(to);
        reply.Start.Write(to);
        Names(to, reply.Keys);
        to.Bool(reply.IsGap);
    }

    private static ChangesGetReply ReadChangesGetReply(ref WireReader from) => new(
        from.Bucket()?.Text ?? "", LogPosition.Read(ref from), LogPosition.Read(ref from), SharedNames(ref from),
        from.Bool());

    // Reads the format of Names into slices of one array, because every watcher receives every changed key.
    private static ImmutableArray<ReadOnlyMemory<byte>> SharedNames(ref WireReader from)
    {
        var count = from.Count(MaxListed);
        if (count == 0 || !from.HasRoomFor(count, 1)) return [];
        var ahead = from;
        for (var i = 0; i < count; i++) ahead.Bytes(Core.Key.MaxNameBytes);
        var start = from.Position;
        var bytes = from.Rest[..(ahead.Position - start)].ToArray();
        var names = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>(count);
        for (var i = 0; i < count; i++)
        {
            var length = from.Bytes(Core.Key.MaxNameBytes).Length;
            if (from.Failed) return [];
            names.Add(bytes.AsMemory(from.Position - start - length, length));
        }

        return names.MoveToImmutable();
    }
}
