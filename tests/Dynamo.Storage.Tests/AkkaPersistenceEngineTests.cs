using Dynamo.Core;
using LinqToDB.Data;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

public sealed class AkkaPersistenceEngineTests : EngineContract
{
    private readonly TempFolder _folder = new();

    public override void Dispose()
    {
        base.Dispose();
        _folder.Dispose();
    }

    protected override IStorageEngine Open() => PersistenceFixture.Open(
        new PersistenceOptions { Storage = _folder.Options, Owner = "node1", PersistenceId = "node1" });
}

/// <summary>Group commit, failures, snapshots and fencing.</summary>
[Trait("Speed", "Slow")]
public sealed class AkkaPersistenceJournalTests : IDisposable
{
    private readonly PersistenceFixture _store = new();

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task Waiting_writes_share_one_event_and_are_acknowledged_only_after_it()
    {
        using var engine = _store.Open();
        var before = Events();
        using var gate = new JournalGate(_store.Faults);
        var first = engine.Start(Put(KeyOf(0), Stored(1)));
        gate.AwaitArrival();
        var rest = Enumerable.Range(1, 100).Select(i => engine.Start(Put(KeyOf(i), Stored(1)))).ToList();
        Assert.True(engine.Read(P0, KeyOf(100)) is { Status: StoreReadStatus.Found, Queued: true });
        Assert.False(first.IsCompleted);

        gate.Release(JournalOutcome.Stored);
        gate.AwaitArrival();
        Assert.DoesNotContain(rest, static write => write.IsCompleted);
        gate.Release(JournalOutcome.Stored);
        Assert.All(await Task.WhenAll(rest).WaitAsync(WaitTimeout), static result => Assert.True(result.Ok));
        Assert.Equal(before + 2, Events());
    }

    [Fact]
    public void A_write_based_on_reads_before_a_failure_is_rejected_and_the_store_recovers_automatically()
    {
        var storage = _store.Options.Storage with { RetryInterval = TimeSpan.FromMilliseconds(20) };
        _store.Options = _store.Options with { Storage = storage };
        using var engine = _store.Open();
        var asOf = engine.FailedTransactions;
        _store.Faults.Next = static () => JournalOutcome.Failed;
        Assert.Contains("injected failure", engine.Write(Put(KeyOf(1), Stored(1))).Error);
        Assert.NotNull(engine.Error);

        _store.Faults.Next = static () => JournalOutcome.Stored;
        BlockUntil(() => engine.Error is null, WaitTimeout);
        string? error = null;
        engine.Enqueue([Put(KeyOf(2), Stored(1))], result => error = result.Error, asOf);
        engine.Store(Put(KeyOf(3), Stored(1)));
        Assert.Contains("depends on", error);
        Assert.Equal([KeyOf(3)], engine.Scan(P0, null, 9).Select(static row => row.Key));
    }

    [Fact]
    public async Task A_snapshot_does_not_keep_a_write_that_fails_while_it_is_taken()
    {
        using (var engine = _store.Open())
        {
            engine.Store(Put(KeyOf(1), Stored(1, "durable")));
            using var gate = new JournalGate(_store.Faults);
            var snapshot = engine.Snapshot();
            gate.AwaitArrival();
            var write = engine.Start(Put(KeyOf(1), Stored(2, "failed")));
            gate.Release(JournalOutcome.Stored);
            gate.AwaitArrival();
            // The snapshot has read the key and waits for it to become durable.
            BlockUntil(() => engine.Backlog == 1, WaitTimeout);
            gate.Release(JournalOutcome.Failed);
            Assert.False((await write.WaitAsync(WaitTimeout)).Ok);
            await Assert.ThrowsAsync<JournalException>(() => snapshot.WaitAsync(WaitTimeout));
        }

        using var reopened = _store.Open();
        Assert.Equal("durable", TextOf(reopened.Read(P0, KeyOf(1))));
    }

    [Fact]
    public async Task Snapshots_have_bounded_parts_and_replace_the_journal_and_older_snapshots()
    {
        _store.Options = _store.Options with
        {
            SnapshotAfterBytes = 64 << 10,
            SnapshotPartBytes = 16 << 10,
            TakeoverGrace = TimeSpan.Zero,
        };
        ulong stamp;
        using (var engine = _store.Open())
        {
            for (var i = 0; i < 100; i++) engine.Store(Put(KeyOf(i), Stored(1, new string('x', 1000))));
            BlockUntil(() => Snapshots("COUNT(*)") >= 4, WaitTimeout);
            Assert.InRange(Snapshots("MAX(LENGTH(snapshot))"), 16 << 10, 18 << 10);

            engine.Store([.. Enumerable.Range(1, 99).Select(static i => Remove(KeyOf(i)))]);
            await engine.Snapshot();
            engine.Store(Put(KeyOf(0), Stored(2, "after")));
            // The manifest and one part; the plugin's deletion marker, the snapshot's event and the write after it.
            Assert.Equal(2, Snapshots("COUNT(*)"));
            BlockUntil(() => Events() <= 3, WaitTimeout);
            stamp = engine.NextHintStamp();
        }

        using var reopened = _store.Open();
        Assert.Equal(("after", 1), (TextOf(reopened.Read(P0, KeyOf(0))), reopened.Counts().Records));
        Assert.True(reopened.NextHintStamp() > stamp);
    }

    [Theory]
    [InlineData(
        SqliteFile.JournalName,
        "DELETE FROM journal WHERE sequence_number = (SELECT MAX(sequence_number) - 1 FROM journal)", "follows event")]
    [InlineData(SqliteFile.JournalName, "DELETE FROM journal", "The journal ends at event 0")]
    [InlineData(SqliteFile.JournalName, "UPDATE journal SET message = zeroblob(99)", "checksum")]
    [InlineData(
        SqliteFile.JournalName, "UPDATE journal SET identifier = 1, manifest = '', message = CAST('{}' AS BLOB)",
        "JSON serialization is disabled")]
    [InlineData(SqliteFile.SnapshotsName, "DELETE FROM snapshot WHERE persistence_id LIKE '%/part-0'", "is missing")]
    public async Task Missing_or_corrupt_data_prevents_the_store_from_opening(string file, string damage, string error)
    {
        using (var engine = _store.Open())
        {
            engine.Store(Put(KeyOf(1), Stored(1)));
            await engine.Snapshot();
            engine.Store(Put(KeyOf(2), Stored(1)));
            engine.Store(Put(KeyOf(3), Stored(1)));
        }

        _store.Sql(file, damage);
        Assert.Contains(error, Assert.Throws<StorageOpenException>(_store.Open).Message);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_second_process_on_the_same_persistence_id_fences_off_the_first(bool truncates)
    {
        if (truncates) _store.Options = _store.Options with { TakeoverGrace = TimeSpan.Zero };
        using var other = new TempFolder();
        using var first = _store.Open();
        first.Store(Put(KeyOf(1), Stored(1, "first")));
        using (var second = PersistenceFixture.Open(_store.SharedWith(other)))
        {
            second.Store(Put(KeyOf(2), Stored(1, "second")));
            if (truncates)
            {
                // This frees the sequence number that the first process will use next.
                await second.Snapshot();
                second.Store(Put(KeyOf(2), Stored(2, "second")));
                BlockUntil(() => Events() <= 3, WaitTimeout);
            }

            Assert.False(first.Write(Put(KeyOf(1), Stored(2, "stale"))).Ok);
            Assert.False(first.Write(Put(KeyOf(1), Stored(2, "stale"))).Ok);
            Assert.Contains("Another process", await first.Lost.WaitAsync(WaitTimeout));
            second.Store(Put(KeyOf(3), Stored(1, "second")));
        }

        using var third = PersistenceFixture.Open(_store.SharedWith(other));
        Assert.Equal(
            ["first", "second", "second"], Enumerable.Range(1, 3).Select(i => TextOf(third.Read(P0, KeyOf(i)))));
    }

    [Fact]
    public void Another_node_and_a_second_process_in_the_directory_are_rejected_without_disturbing_the_owner()
    {
        using var other = new TempFolder();
        using var engine = _store.Open();
        var otherNode = _store.SharedWith(other) with { Owner = "node2" };
        Assert.Contains(
            "belongs to node1", Assert.Throws<StorageOpenException>(() => PersistenceFixture.Open(otherNode)).Message);
        Assert.Contains("in use", Assert.Throws<StorageOpenException>(_store.Open).Message);
        engine.Store(Put(KeyOf(1), Stored(1)));
    }

    [Fact]
    public void SQLite_connections_use_a_write_ahead_log_and_sync_fully()
    {
        using var file = new SqliteFile(SqliteFile.ConnectionTo(_store.Folder, "test.db"), _store.Options.Storage);
        using var connection = new DataConnection(file.DataOptions);
        Assert.Equal("wal", connection.Execute<string>("PRAGMA journal_mode"));
        Assert.Equal(2, connection.Execute<long>("PRAGMA synchronous"));
    }

    private long Events() => _store.Sql(SqliteFile.JournalName, "SELECT COUNT(*) FROM journal");

    private long Snapshots(string aggregate) =>
        _store.Sql(SqliteFile.SnapshotsName, $"SELECT {aggregate} FROM snapshot");
}
