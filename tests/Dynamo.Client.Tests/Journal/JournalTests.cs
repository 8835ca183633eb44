using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Dynamo.Persistence;
using static Dynamo.Client.Tests.Journal.EntityRef;

namespace Dynamo.Client.Tests.Journal;

/// <summary>Writes, deletions and recoveries, with two applications that may run the same entity.</summary>
[Collection(nameof(JournalCluster))]
public sealed class JournalTests(JournalCluster shared) : IAsyncLifetime
{
    private static readonly string TooLarge = new('x', 1 << 20);
    private readonly Application _left = new(shared.Client), _right = new(shared.Client);
    private readonly string _id = $"entity{Guid.NewGuid():N}";

    [Fact]
    public async Task A_stale_writer_fails_even_after_all_events_are_deleted()
    {
        var stale = await _left.Start(_id);
        var current = await _right.Start(_id);
        await current.PersistLarge(1, 7);
        await current.Delete(7);

        Assert.Empty(await shared.Keys(_id, "events-"));
        Assert.Contains("ends at 7 instead of 0", await Fails(PersistenceFault.ConcurrentWriter, stale.Persist("a")));
        var recovered = await _left.Recover(_id);
        Assert.Equal((0, 7), (recovered.Events.Length, recovered.SequenceNr));
    }

    // An actor that has restarted can have two writes in flight, because it takes a late response to its previous
    // instance for its own.
    [Fact]
    public async Task A_write_that_follows_a_failed_one_does_not_build_on_the_other_incarnation()
    {
        var journal = Akka.Persistence.Persistence.Instance.Apply(_left.System).JournalFor("");
        Task<IJournalResponse> Write(long number) => journal.Ask<IJournalResponse>(
            replyTo => new WriteMessages(
                [new AtomicWrite(new Persistent("stale", number, _id, writerGuid: "stale"))], replyTo, 1),
            DefaultLimit, CancellationToken.None);
        await (await _right.Start(_id)).Persist("a");

        var responses = await Task.WhenAll(Write(1), Write(2));

        Assert.Equal(["a"], (await _right.Recover(_id)).Events);
        Assert.All(responses, static response => Assert.IsType<WriteMessagesFailed>(response));
    }

    [Fact]
    public async Task The_largest_allowed_event_fits_the_default_limit_of_the_nodes()
    {
        // The head has 37 bytes, and the record of a JSON string has 66 in addition to its characters.
        var largest = new string('x', (1 << 20) - 37 - 66);
        var entity = await _left.Start(_id);

        await Fails(PersistenceFault.TooLarge, entity.Persist(largest + 'x'));
        await entity.Persist(largest);
        await entity.Persist("a");

        Assert.Equal([largest, "a"], (await _right.Recover(_id)).Events);
    }

    [Fact]
    public async Task A_rejected_event_leaves_a_gap_that_another_writer_cannot_fill()
    {
        var first = await _left.Start(_id);
        var second = await _right.Start(_id);
        Assert.Contains("max-value-bytes", await Fails(PersistenceFault.TooLarge, first.Persist(TooLarge)));

        await Fails(PersistenceFault.ConcurrentWriter, second.Persist("other"));
        Assert.Equal(2, (await first.Persist("a")).SequenceNr);
        Assert.Equal(["a"], (await _right.Recover(_id)).Events);
    }

    [Fact]
    public async Task An_atomic_write_above_the_limit_is_rejected_whole_while_a_burst_is_split()
    {
        await using var small = new Application(shared.Client, "dynamo.persistence.max-value-bytes = 4KiB");
        var entity = await small.Start(_id);
        string[][] groups = [[Large(1), Large(2)], [Large(3), Large(4), Large(5)], [Large(6)], [Large(7), Large(8)]];

        var message = await Fails(PersistenceFault.TooLarge, entity.Run(actor => actor.Write(groups)));

        Assert.Contains("events 3 to 5", message);
        Assert.Equal(((int[])[1, 2, 6, 7, 8]).Select(Large), (await _left.Recover(_id)).Events);
        var items = shared.Client.ReadRangeAsync<byte[]>(JournalCluster.Bucket, new RangeQuery(_id));
        Assert.InRange(await items.Select(static item => item.Value!.Length).MaxAsync(), 1, 4096);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_write_with_an_unknown_outcome_is_stored_once_and_acknowledged(bool wasApplied)
    {
        var entity = await _left.Start(_id);
        Func<Task<ConditionalResult>> late = null!;
        _left.InterceptWrite("/head", async send =>
        {
            late = send;
            if (wasApplied) await send();
            throw Application.Unknown();
        });

        await entity.Persist("a");

        Assert.False((await late()).IsApplied);
        await entity.Persist("b");
        Assert.Equal(["a", "b"], (await _right.Recover(_id)).Events);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_unknown_outcome_is_resolved_after_another_incarnation_has_written(bool wasApplied)
    {
        var entity = await _left.Start(_id);
        _left.InterceptWrite("/head", async send =>
        {
            if (wasApplied) await send();
            await (await _right.Start(_id)).Persist("other");
            throw Application.Unknown();
        });

        var write = entity.Persist("a");

        await (wasApplied ? (Task)write : Fails(PersistenceFault.ConcurrentWriter, write));
        Assert.Equal(wasApplied ? ["a", "other"] : ["other"], (await _right.Recover(_id)).Events);
    }

    [Fact]
    public async Task A_write_that_lands_after_a_recovery_makes_the_recovered_incarnation_fail()
    {
        var old = await _left.Start(_id);
        EntityRef recovered = null!;
        _left.InterceptWrite("/head", async send =>
        {
            recovered = await _right.Start(_id);
            return await send();
        });
        await old.Persist("late");

        await Fails(PersistenceFault.ConcurrentWriter, recovered.Persist("a"));
        Assert.Equal(["late"], (await _right.Recover(_id)).Events);
    }

    [Fact]
    public async Task A_recovery_waits_for_the_write_of_the_previous_local_incarnation()
    {
        var old = await _left.Start(_id);
        Task<EntityState> recovery = null!;
        _left.InterceptWrite("/head", async send =>
        {
            recovery = _left.Recover(_id);
            // Another entity's recovery, which began later, shows that this one has had time to finish.
            await _left.Recover($"{_id}-other");
            await _left.Recover($"{_id}-other");
            return await send();
        });
        await old.Persist("a");

        Assert.Equal(["a"], (await recovery).Events);
    }

    [Fact]
    public async Task A_recovery_fails_if_the_events_after_its_snapshot_are_replaced_by_a_newer_one()
    {
        var current = await _right.Start(_id);
        await current.Persist("a");
        await current.Snapshot();

        await Fails(PersistenceFault.ConcurrentWriter, _left.Start(_id, onSnapshot: async () =>
        {
            await current.Persist("b");
            await current.Snapshot();
            await current.Delete(2);
        }));

        Assert.Equal(["a", "b"], (await _left.Recover(_id)).Events);
        Assert.Empty((await _left.Recover(_id, new Recovery(SnapshotSelectionCriteria.None))).Events);
    }

    [Fact]
    public async Task Events_stay_in_the_head_until_their_chunk_is_stored()
    {
        var entity = await _left.Start(_id);
        var release = new TaskCompletionSource();
        _left.InterceptWrite("/events-", async _ =>
        {
            await release.Task;
            throw new DynamoException(Core.Key.Of("b", "k"), new Core.BadRequest("Rejected."));
        });
        await entity.PersistLarge(1, 5);
        Assert.Equal(5, (await _right.Recover(_id)).Events.Length);

        release.SetResult();
        await entity.PersistLarge(6, 15);

        Assert.NotEmpty(await shared.Keys(_id, "events-"));
        Assert.Equal(Enumerable.Range(1, 15).Select(Large), (await _right.Recover(_id)).Events);
    }

    [Fact]
    public async Task Random_operations_of_two_incarnations_match_a_list()
    {
        var random = new Random(7);
        Application[] applications = [_left, _right];
        EntityRef[] entities = [await _left.Start(_id), await _right.Start(_id)];
        long[] known = [0, 0];
        List<string> written = [];
        var (deleted, conflicts) = (0, 0);
        for (var step = 0; step < 150; step++)
        {
            var side = step / 8 % 2 ^ (random.Next(6) == 0 ? 1 : 0);
            if (random.Next(10) == 0)
            {
                var to = random.Next((int)known[side] + 1);
                await entities[side].Delete(to);
                deleted = Math.Max(deleted, to);
                continue;
            }

            string[] events = [.. Enumerable.Range(0, random.Next(1, 4))
                .Select(i => $"{step}.{i}".PadRight(random.Next(2_000), 'x'))];
            var write = entities[side].Persist(events);
            if (known[side] == written.Count)
            {
                await write;
                written.AddRange(events);
            }
            else
            {
                await Fails(PersistenceFault.ConcurrentWriter, write);
                conflicts++;
                entities[side] = await applications[side].Start(_id);
                Assert.Equal(written.Skip(deleted), (await entities[side].State()).Events);
                var from = random.Next(written.Count) + 1;
                var part = await _left.Collect(_left.Queries.CurrentEventsByPersistenceId(_id, from, from + 9));
                var expected = written.Take(from + 9).Skip(Math.Max(from - 1, deleted));
                Assert.Equal(expected, part.Select(static e => e.Event));
            }

            known[side] = written.Count;
        }

        Assert.True(conflicts > 10 && deleted > 10, $"{conflicts} conflicts, {deleted} events deleted");
    }

    [Fact]
    public async Task A_missing_chunk_fails_the_recovery_until_the_loss_is_accepted()
    {
        var entity = await _left.Start(_id);
        for (var number = 1; number <= 4; number++) await entity.Persist($"{number}".PadRight(17_000));
        await shared.Client.DeleteAsync(JournalCluster.Bucket, SortedKey.Of(_id, $"events-{2:D19}"));

        Assert.Contains("events 2 to 2", await Fails(PersistenceFault.MissingData, _right.Start(_id)));
        await Fails(PersistenceFault.MissingData, _right.Collect(_right.Queries.EventsByPersistenceId(_id, 1, 4)));

        await (await _right.Start(_id, Recovery.None)).Delete(2);
        Assert.Equal(["3", "4"], (await _right.Recover(_id)).Events.Select(static e => e.Trim()));
    }

    [Fact]
    public async Task A_head_that_is_older_than_its_chunks_does_not_hide_them()
    {
        var entity = await _left.Start(_id);
        await entity.PersistLarge(1, 1);
        var head = SortedKey.Of(_id, "head");
        var backup = await shared.Client.ReadAsync<byte[]>(JournalCluster.Bucket, head);
        await entity.PersistLarge(2, 2);
        await Eventually("the chunk is stored", async () => (await shared.Keys(_id, "events-")).Count == 1);
        await shared.Client.WriteAsync(JournalCluster.Bucket, head, backup);

        await (await _right.Start(_id)).PersistLarge(3, 3);

        Assert.Equal(Enumerable.Range(1, 3).Select(Large), (await _left.Recover(_id)).Events);
    }

    [Fact]
    public async Task A_snapshot_beyond_the_journal_fails_the_recovery()
    {
        var entity = await _left.Start(_id);
        await entity.Persist("a");
        await entity.Run(e => e.SnapshotStore.Tell(new SaveSnapshot(new(_id, 2, DateTime.UtcNow), "a,b"), e.Reference));

        Assert.Contains("snapshot at 2", await Fails(PersistenceFault.MissingData, _right.Start(_id)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_recovery_warns_of_deleted_events_that_no_snapshot_replaces(bool hasOlderSnapshot)
    {
        await using var app = new Application(shared.Client, "akka.loglevel = WARNING, akka.loggers = []");
        ConcurrentQueue<string> warnings = [];
        var listener = app.System.ActorOf(Props.Create(() => new WarningListener(warnings)));
        app.System.EventStream.Subscribe(listener, typeof(Warning));
        var entity = await _left.Start(_id);
        await entity.Persist("a");
        if (hasOlderSnapshot) await entity.Snapshot();
        await entity.Persist("b");
        await entity.Snapshot();
        await entity.Delete(2);
        await entity.Persist("c");
        await app.Recover(_id);
        await app.Recover(_id, new Recovery(SnapshotSelectionCriteria.None));

        await shared.Client.DeleteAsync(JournalCluster.Bucket, SortedKey.Of(_id, $"snapshot-{2:D19}"));
        await app.Recover(_id);

        await listener.Ask<ActorIdentity>(new Identify(0), DefaultLimit);
        var warning = Assert.Single(warnings, text => text.Contains(_id));
        Assert.Contains($"events {(hasOlderSnapshot ? 2 : 1)} to 2", warning);
    }

    [Fact]
    public async Task A_snapshot_without_a_journal_is_continued_by_one_incarnation()
    {
        var entity = await _left.Start(_id);
        await entity.Persist("a", "b");
        await entity.Snapshot();
        await shared.Client.DeleteAsync(JournalCluster.Bucket, SortedKey.Of(_id, "head"));
        var (winner, loser) = (await _right.Start(_id), await _left.Start(_id));

        await winner.PersistLarge(3, 6);

        await Fails(PersistenceFault.ConcurrentWriter, loser.Persist("x"));
        var state = await _left.Recover(_id);
        Assert.Equal(["a", "b", .. Enumerable.Range(3, 4).Select(Large)], state.Events);
        Assert.Equal(6, state.SequenceNr);
    }

    [Fact]
    public async Task A_write_beyond_the_end_of_the_journal_reports_missing_events()
    {
        var entity = await _left.Start(_id);
        await entity.Persist("a");
        await shared.Client.DeleteAsync(JournalCluster.Bucket, SortedKey.Of(_id, "head"));

        Assert.DoesNotContain("incarnation", await Fails(PersistenceFault.MissingData, entity.Persist("b")));
    }

    [Fact]
    public async Task Format_version_1_is_read_and_later_versions_are_rejected()
    {
        const string Zero = "0000000000000000", One = "0100000000000000", Two = "0200000000000000";
        // After the timestamp: the writer "w", no manifest, the tag "t", the JSON serializer, no manifest, the payload.
        static string Event(string number, string letter) =>
            $"22000000{number}0700000000000000017700010174010000000022{letter}22";
        var items = new Dictionary<string, string>
        {
            [$"snapshot-{1:D19}"] = $"01{One}{Zero}{Zero}{Zero}01000000000300000000000000227322",
            [$"events-{1:D19}"] = $"01{Zero}{One}{Event(One, "61")}",
            ["head"] = $"01{Zero}{One}{Two}{Zero}00000000{Event(Two, "62")}",
        };
        await _left.Start(_id);
        foreach (var (name, hex) in items)
            await shared.Client.WriteAsync(JournalCluster.Bucket, SortedKey.Of(_id, name), Convert.FromHexString(hex));

        Assert.Equal(["s", "b"], (await _left.Recover(_id)).Events);
        var events = await _left.Collect(_left.Queries.CurrentEventsByPersistenceId(_id, 0, 9));
        Assert.Equal(
            ["1 a 7 t", "2 b 7 t"], events.Select(static e => $"{e.SequenceNr} {e.Event} {e.Timestamp} {e.Tags[0]}"));

        await shared.Client.WriteAsync(JournalCluster.Bucket, SortedKey.Of(_id, "head"), new byte[] { 4 });
        Assert.Contains("format version 4", await Fails(PersistenceFault.UnknownFormat, _left.Start(_id)));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _left.DisposeAsync();
        await _right.DisposeAsync();
    }

    private sealed class WarningListener : ReceiveActor
    {
        public WarningListener(ConcurrentQueue<string> warnings) =>
            Receive<Warning>(warning => warnings.Enqueue($"{warning.Message}"));
    }
}
