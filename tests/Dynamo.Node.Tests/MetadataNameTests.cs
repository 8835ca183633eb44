using System.Reflection;
using Dynamo.Actors;
using Dynamo.Core;
using Dynamo.Core.AntiEntropy;
using Dynamo.Core.Consensus;
using Dynamo.Core.Linking;
using Dynamo.Core.Membership;
using Dynamo.Core.Peers;
using Dynamo.Core.Replication;
using Dynamo.Core.Restoring;
using Dynamo.Core.Watching;
using Dynamo.Storage;

namespace Dynamo.Node.Tests;

/// <summary>Pins the names of a store's metadata entries.</summary>
/// <remarks>A missing entry is legal, so a node would silently lose the state under an old name.</remarks>
public sealed class MetadataNameTests
{
    private const BindingFlags Private = BindingFlags.NonPublic | BindingFlags.Static;

    private static readonly PartitionId Partition = new(7);
    private static readonly GroupId Group = new("locks", Partition);

    [Fact]
    public void Metadata_entries_keep_their_stored_names()
    {
        (string Stored, object? Current)[] names =
        [
            ("accepts/3", Core.Consensus.JournalSegments.MetadataName(3)),
            ("addresses", AddressBook.MetadataName),
            ("backup", BackupMark.MetadataName),
            ("clean-stop/3", CleanStop.MetadataName(3)),
            ("compared/7/locks", ComparisonBookmark.MetadataName(Group)),
            ("discarded/", Constant(typeof(SqliteEngine).Assembly.GetType("Dynamo.Storage.DiscardStamps")!, "Prefix")),
            ("diverged", Constant(typeof(FounderGuard), "MetadataName")),
            ("founding", Constant(typeof(NodeIdentity), "BootstrapEntry")),
            ("group/7/locks", ConsistentType.GroupEntryName(Group.Type, Partition)),
            ("groups-drained", Constant(typeof(ConsensusDeparture), "MetadataName")),
            ("handled-discards/7/locks", HandledDiscards.MetadataName(Group)),
            ("healing", HealingRegisters.MetadataName),
            ("identity", StoreInfo.IdEntryName),
            ("level", MembershipMachine.LevelEntryName),
            ("link-contexts", Constant(typeof(RemoteContextKeys), "EntryName")),
            ("link-origin", LinkOrigin.MetadataName),
            ("marks/node1", PeerMarks.MetadataName(new NodeId("node1"))),
            ("membership", MembershipMachine.MetadataName),
            ("properties", Gossip.PropertiesEntryName),
            ("properties/3", typeof(Gossip).GetMethod("MetadataNameOf", Private)!.Invoke(null, [3])),
            ("reaped/7", ReapMark.MetadataNameOf(Partition)),
            ("replica-", SavedReplica.NamePrefix),
            ("restore-floor", Constant(typeof(RestoreFloor), "MetadataName")),
            ("restore-report", RestoreReport.MetadataName),
            ("restored-at", VoterIdentity.RestoredAtName),
            ("rolled-back-at", Constant(typeof(StoreInfo), "RollbackEntryName")),
            ("scrub", ScrubSchedule.MetadataName),
            ("settled/7/locks", EpochSettlement.MetadataName(Group)),
            ("stale-rows", Constant(typeof(RollbackWatch), "StaleRowsName")),
            ("stay", MembershipMachine.StayEntryName),
            ("store-marks/", Constant(typeof(RollbackWatch), "MarksPrefix")),
            ("unfilled", StoreInfo.RefillEntryName),
            ("voter", VoterIdentity.MetadataName),
            ("watch", WatchBufferStore.MetadataName),
        ];
        Assert.All(names, static name => Assert.Equal(name.Stored, name.Current));
    }

    private static object? Constant(Type type, string name) => type.GetField(name, Private)?.GetRawConstantValue();
}
