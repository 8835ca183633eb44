using System.Text;
using Dynamo.Core.Composition;
using Dynamo.Core.Consensus;
using Dynamo.Storage;

namespace Dynamo.Core.Tests;

/// <summary>A voter on SQLite, one of whose rows has a corrupt key.</summary>
public sealed class CorruptKeyTests : IDisposable
{
    private static readonly Key Alice = ConsistentCluster.Key;

    private readonly string _folder = Directory.CreateTempSubdirectory("dynamo-").FullName;
    private readonly ConsistentCluster _cluster = new();
    private readonly List<Effect> _effects = [];
    private readonly NodeId _voter;
    private readonly PartitionId _partition;
    private readonly PaxosRead _read;
    private readonly StoreChange.PutMetadata _activeState;

    // Copies one group of a voter to SQLite, with a row on each side of Alice's.
    public CorruptKeyTests()
    {
        (_voter, _partition) = (_cluster.Owners[0], _cluster.Cluster.Ring.PartitionOf(Alice));
        _cluster.Put(_voter, "a");
        _cluster.Run(1);
        _read = _cluster.Capture(() => _cluster.Read(_voter)).OfType<PaxosRead>().First();
        var name = $"group/{_partition.Index}/{ConsistentCluster.Type}";
        _activeState = new StoreChange.PutMetadata(name, _cluster.Cluster.Store(_voter).MetadataEntry(name)!.Value);
        var row = _cluster.RowAt(_voter).ToStored();
        Key[] keys = [ConsistentCluster.KeyOf("adam"), Alice, ConsistentCluster.KeyOf("bob")];
        using var store = Open();
        Write(store, [_activeState, .. keys.Select(key => new StoreChange.PutRecord(_partition, key, row))]);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_voter_resigns_after_a_crash_that_followed_the_discard_and_only_once()
    {
        FlipBitOfKey(0x10);
        using (var crashed = Open()) Assert.Equal(2, crashed.ScanKeys(_partition, null, null, 9).Count);

        using (var restarted = Open())
        {
            Assert.Equal(GroupRole.Resigned, RoleAfterStart(restarted));
            Write(restarted, [_activeState]);
        }

        using var recovered = Open();
        Assert.Equal(GroupRole.Active, RoleAfterStart(recovered));
    }

    [Fact]
    public void A_voter_resigns_before_its_next_vote_if_another_scan_took_the_report()
    {
        FlipBitOfKey(0x10);
        using var store = Open();

        Assert.Equal(GroupRole.Resigned, RoleAfterStart(store, _read, beforeMessage: () =>
        {
            store.ScanKeys(_partition, null, null, 9);
            Assert.Single(store.TakeDiscardedRows());
        }));
    }

    // The corrupt key sorts after both neighbors, or before both.
    [Theory]
    [InlineData(0x10)]
    [InlineData(0x20)]
    public void A_voter_does_not_take_a_row_with_a_corrupt_key_for_missing(byte bit)
    {
        FlipBitOfKey(bit);
        using var store = Open();

        Assert.Equal(GroupRole.Resigned, RoleAfterStart(store, _read));
    }

    [Fact]
    public void The_votes_on_a_batch_are_stored_before_a_resignation_that_one_of_its_keys_causes()
    {
        FlipBitOfKey(0x10);
        using var store = Open();
        var other = Enumerable.Range(0, 1000).Select(static i => ConsistentCluster.KeyOf($"a{i}"))
            .First(key => _cluster.Cluster.Ring.PartitionOf(key) == _partition);
        var ballot = Ballot.Of(_read.Epoch, round: 1000, voter: 1);
        var batch = new VoteRequests(
            [new PaxosPrepare(new(1), other, ballot, default), new PaxosPrepare(new(2), Alice, ballot, default)]);

        Assert.Equal(GroupRole.Resigned, RoleAfterStart(store, batch));

        var changes = _effects.OfType<Effect.Write>().SelectMany(static write => write.Changes).ToList();
        var resignation = changes.FindIndex(
            change => change is StoreChange.PutMetadata put && put.Name == _activeState.Name);
        Assert.InRange(changes.FindIndex(static change => change is StoreChange.PutRecord), 0, resignation - 1);
    }

    [Fact]
    public void A_source_offers_no_page_without_a_corrupt_record()
    {
        var path = Path.Combine(_folder, SqliteEngine.FileName);
        var bytes = File.ReadAllBytes(path);
        var afterKey = bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(Alice.NameText)) + Alice.Name.Length;
        bytes[afterKey + 30] ^= 1;
        File.WriteAllBytes(path, bytes);
        using var store = Open();
        Assert.Equal(StoreReadStatus.Corrupt, store.Read(_partition, Alice).Status);
        var configuration = _cluster.ReportAt(_voter, _partition)!.Configuration;
        var get = new PageGet(new RequestId(1), new GroupId(ConsistentCluster.Type, _partition), configuration, null, null);

        Assert.Equal(GroupRole.Active, RoleAfterStart(store, get));
        Assert.Contains(_effects, static effect => effect is Effect.Observe(Observation.CorruptRecord));
        Assert.DoesNotContain(_effects, static effect => effect is Effect.Send(_, RowsReply or PageMatch));
    }

    [Theory]
    [InlineData(20)]
    [InlineData(3_000)]
    public void A_row_is_rebuilt_with_its_own_promise_and_only_from_the_same_ballot(int bytes)
    {
        _cluster.Put(_voter, "marker".PadRight(bytes));
        var copy = _cluster.RowAt(_voter).ToStored();
        var original = copy with { Generation = copy.Generation + 64 };
        using (var intact = Open()) Write(intact, [new StoreChange.PutRecord(_partition, Alice, original)]);
        var path = Path.Combine(_folder, SqliteEngine.FileName);
        var file = File.ReadAllBytes(path);
        file[file.AsSpan().IndexOf("marker"u8)] ^= 1;
        File.WriteAllBytes(path, file);
        using var store = Open();

        Assert.Equal(StoreReadStatus.Corrupt, store.Read(_partition, Alice).Status);
        Assert.Equal(original, ((IRowRebuilder)store).Rebuild(_partition, Alice, copy));
        Assert.Null(((IRowRebuilder)store).Rebuild(_partition, Alice, copy with { Floor = copy.Floor - 1 }));
    }

    [Fact]
    public void A_row_that_is_missing_between_intact_ones_is_not_damage()
    {
        using var store = Open();
        Write(store, [new StoreChange.RemoveRecord(_partition, Alice)]);

        Assert.Equal(GroupRole.Active, RoleAfterStart(store, _read));
    }

    private static WriteResult Write(SqliteEngine store, IReadOnlyList<StoreChange> changes)
    {
        var done = new TaskCompletionSource<WriteResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        store.Enqueue(changes, done.SetResult);
        var result = done.Task.GetAwaiter().GetResult();
        Assert.True(result.Ok, result.Error);
        return result;
    }

    private SqliteEngine Open() => SqliteEngine.Open(new SqliteOptions { Folder = _folder, Sync = SyncMode.Process });

    private void FlipBitOfKey(byte bit)
    {
        var path = Path.Combine(_folder, SqliteEngine.FileName);
        var bytes = File.ReadAllBytes(path);
        bytes[bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(Alice.NameText))] ^= bit;
        File.WriteAllBytes(path, bytes);
    }

    // Returns the stored role. Time stands still, so the voter's own anti-entropy never scans.
    private GroupRole RoleAfterStart(SqliteEngine store, Message? message = null, Action? beforeMessage = null)
    {
        var (now, effects) = (_cluster.Cluster.Now, new Effects());
        var machine = new ConsensusMachine(_voter, store, NodeSettings.Standard, entropy: 1)
        {
            ServesClient = MessageTable.ServesClient,
        };
        machine.OnView(_cluster.Cluster.Machine(_voter).View!, now, effects);
        CompleteWrites();
        foreach (var (peer, sent) in effects.List.OfType<Effect.Send>().ToList())
        {
            // The peer confirms the voter's mark, and reports its own.
            var report = (MarkReport)sent;
            machine.OnMessage(peer, new MarkReply(report.Id, report.VoterId, report.Mark), now, effects);
            machine.OnMessage(peer, report with { Id = RequestId.None }, now, effects);
        }

        machine.OnTime(now, effects);
        CompleteWrites();
        beforeMessage?.Invoke();
        if (message is not null) machine.OnMessage(_cluster.Owners[1], message, now, effects);
        CompleteWrites();
        _effects.AddRange(effects.List);
        return GroupState.Decode(store.MetadataEntry(_activeState.Name)!.Value.Span)!.Report.Role;

        void CompleteWrites()
        {
            while (effects.List.OfType<Effect.Write>().ToList() is [_, ..] writes)
            {
                _effects.AddRange(effects.List);
                effects.Clear();
                foreach (var write in writes)
                    machine.OnWritten(write.Id, Write(store, write.Changes), now, effects);
            }
        }
    }
}
