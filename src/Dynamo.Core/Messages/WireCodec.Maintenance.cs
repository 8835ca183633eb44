using System.Collections.Immutable;

namespace Dynamo.Core;

// Encodes the messages for membership gossip, tombstone removal (reaping), Merkle trees and dot requests. Overloads
// that take a WireWriter write a field; those of the same name that take a WireReader read it.
public static partial class WireCodec
{
    // The smallest member status (Standing): a node name, a version number and four 8-byte digests.
    private const int MinStatusBytes = 2 + 1 + 32;

    private static void Membership(WireWriter to, MembershipState state)
    {
        state.History.Write(to);
        to.Count(state.Standings.Length);
        foreach (var standing in state.Standings) standing.Write(to);
        to.Bool(state.WantsReply);
        to.Bool(state.Settled is not null);
        state.Settled?.Write(to);
    }

    private static MembershipState? Membership(ref WireReader from)
    {
        var history = MembershipHistory.Read(ref from);
        var count = from.Count(PartitionId.MaxCount);
        if (history is null || (count > 0 && !from.HasRoomFor(count, MinStatusBytes)))
        {
            from.Fail("A membership history is damaged.");
            return null;
        }

        var standings = ImmutableArray.CreateBuilder<Standing>(count);
        for (var i = 0; i < count && !from.Failed; i++) standings.Add(Standing.Read(ref from));
        return new MembershipState(
            history, standings.DrainToImmutable(), from.Bool(), from.Bool() ? RingOwners.Read(ref from) : null);
    }

    // The smallest ReapItem: a key, its ring position, n_val, the versions hash and two empty version vectors.
    private const int MinItemBytes = MinKeyBytes + 16 + 1 + 8 + 1 + 1;
    private const int MaxItems = 10_000;

    private static void Fence(WireWriter to, Fence fence)
    {
        to.Fixed64(fence.Run); // random id of the issuing process
        to.Number((ulong)fence.Number);
    }

    private static Fence Fence(ref WireReader from) => new(from.Fixed64(), (long)from.Number());

    private static void RemovalMessage(WireWriter to, Message message)
    {
        switch (message)
        {
            case ReapRemove m:
                Id(to, m.Id);
                Partition(to, m.Partition);
                Items(to, m.Items);
                to.Number(m.Term); // the removal is skipped if the owner's term has changed
                to.Number(m.Number);
                break;
            case ReapedIs m: // announces the sequence number of a removal
                Partition(to, m.Partition);
                to.Number(m.Number);
                break;
            case ReapedAsk m: // requests the sequence number of the latest removal
                Id(to, m.Id);
                Partition(to, m.Partition);
                break;
            case ReapedReply m:
                Id(to, m.Id);
                to.Number(m.Reaped);
                break;
        }
    }

    private static Message RemovalMessage(MessageTag tag, ref WireReader from) => tag switch
    {
        MessageTag.ReapRemove => new ReapRemove(
            Id(ref from), Partition(ref from), Items(ref from), from.Number(), from.Number()),
        MessageTag.ReapedIs => new ReapedIs(Partition(ref from), from.Number()),
        MessageTag.ReapedAsk => new ReapedAsk(Id(ref from), Partition(ref from)),
        _ => new ReapedReply(Id(ref from), from.Number()),
    };

    private static void Items(WireWriter to, ImmutableArray<ReapItem> items)
    {
        to.Count(items.Length);
        foreach (var item in items)
        {
            KeyWithPosition(to, item.Key);
            to.Count(item.NVal);
            to.Fixed64(item.Versions); // hash of the record's versions
            RecordCodec.Write(to, item.Clock);
            RecordCodec.Write(to, item.Live); // dots of the siblings; empty for a deleted key
        }
    }

    private static ImmutableArray<ReapItem> Items(ref WireReader from)
    {
        var count = from.Count(MaxItems);
        if (count == 0 || !from.HasRoomFor(count, MinItemBytes)) return [];
        var items = ImmutableArray.CreateBuilder<ReapItem>(count);
        for (var i = 0; i < count && !from.Failed; i++)
            items.Add(new ReapItem(
                KeyWithPosition(ref from), from.Count(Core.BucketProperties.MaxNVal), from.Fixed64(),
                RecordCodec.ReadVector(ref from), RecordCodec.ReadVector(ref from)));
        return items.DrainToImmutable();
    }

    private const int MinLeafEntryBytes = MinKeyBytes + 8;

    private static void Indexes(WireWriter to, ImmutableArray<int> indexes)
    {
        to.Count(indexes.Length);
        foreach (var index in indexes) to.Count(index);
    }

    private static ImmutableArray<int> Indexes(ref WireReader from)
    {
        var count = from.Count(MerkleTree.Leaves);
        if (count == 0 || !from.HasRoomFor(count, 1)) return [];
        var indexes = ImmutableArray.CreateBuilder<int>(count);
        for (var i = 0; i < count; i++) indexes.Add(from.Count(MerkleTree.Leaves - 1));
        return indexes.MoveToImmutable();
    }

    private static void Hashes(WireWriter to, ImmutableArray<ulong> hashes)
    {
        to.Count(hashes.Length);
        foreach (var hash in hashes) to.Fixed64(hash);
    }

    private static ImmutableArray<ulong> Hashes(ref WireReader from)
    {
        var count = from.Count(MerkleTree.Leaves);
        if (count == 0 || !from.HasRoomFor(count, 8)) return [];
        var hashes = ImmutableArray.CreateBuilder<ulong>(count);
        for (var i = 0; i < count; i++) hashes.Add(from.Fixed64());
        return hashes.MoveToImmutable();
    }

    private static void Entries(WireWriter to, ImmutableArray<LeafEntry> entries)
    {
        to.Count(entries.Length);
        foreach (var entry in entries)
        {
            Key(to, entry.Key);
            to.Fixed64(entry.Versions);
        }
    }

    private static ImmutableArray<LeafEntry> Entries(ref WireReader from)
    {
        var count = from.Count(ReplicaTrees.MaxPage);
        if (count == 0 || !from.HasRoomFor(count, MinLeafEntryBytes)) return [];
        var entries = ImmutableArray.CreateBuilder<LeafEntry>(count);
        for (var i = 0; i < count && !from.Failed; i++) entries.Add(new LeafEntry(Key(ref from), from.Fixed64()));
        return entries.DrainToImmutable();
    }

    private static void WriteVersionMessage(WireWriter to, Message message)
    {
        switch (message)
        {
            case VersionAsk m: // asks a replica to issue the dot for a write
                Id(to, m.Id);
                Partition(to, m.Partition);
                KeyWithPosition(to, m.Key);
                RecordCodec.Write(to, m.Context);
                to.Signed(m.After); // the new timestamp must exceed this one
                OptionalSpan(to, m.Ttl);
                to.Count(m.Bytes);
                to.Bool(m.LastWriteWins);
                to.Bool(m.Shows); // whether to return the stored record
                to.Bool(m.Update is not null);
                if (m.Update is not null) RecordCodec.Write(to, m.Update);
                break;
            case VersionReply m:
                Id(to, m.Id);
                to.Bool(m.Name is not null);
                if (m.Name is { } name) // the new version's dot and timestamps
                {
                    RecordCodec.Write(to, VersionVector.Of(name.Claim)); // the counter range that ends in the dot
                    RecordCodec.Write(to, name.Replaced); // the stored clock, under last-write-wins
                    to.Signed(name.Timestamp);
                    to.Signed(name.ExpiresAt);
                }

                RecordCodec.Write(to, m.Record);
                to.Byte((byte)m.Refusal);
                to.Text(m.Reason);
                break;
        }
    }

    private static VersionAsk ReadVersionAsk(ref WireReader from) => new(
        Id(ref from), Partition(ref from), KeyWithPosition(ref from), RecordCodec.ReadVector(ref from), from.Signed())
    {
        Ttl = OptionalSpan(ref from),
        Bytes = from.Count(int.MaxValue),
        LastWriteWins = from.Bool(),
        Shows = from.Bool(),
        Update = from.Bool() ? RecordCodec.ReadValue(ref from) : null,
    };

    private static VersionReply ReadVersionReply(ref WireReader from) => new(
        Id(ref from), from.Bool() ? Name(ref from) : null, RecordCodec.ReadRecord(ref from),
        Enum(ref from, WriteRefusal.WrongClock), from.Text(MaxReasonBytes));

    private static VersionName? Name(ref WireReader from)
    {
        var claim = RecordCodec.ReadVector(ref from).Ranges;
        if (!from.Failed && claim.Length != 1) from.Fail("A version has no dot.");
        return from.Failed ? null : new VersionName(claim[0], RecordCodec.ReadVector(ref from), from.Signed(), from.Signed());
    }
}
