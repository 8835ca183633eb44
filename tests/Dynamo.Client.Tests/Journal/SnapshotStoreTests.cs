using Akka.Persistence;
using Dynamo.Core;
using Dynamo.Persistence;
using static Dynamo.Client.Tests.Journal.EntityRef;

namespace Dynamo.Client.Tests.Journal;

/// <summary>Snapshots, with a value limit at which three large events need pieces.</summary>
[Collection(nameof(JournalCluster))]
public sealed class SnapshotStoreTests(JournalCluster shared) : IAsyncLifetime
{
    private readonly Application _app = new(shared.Client, "dynamo.persistence.max-value-bytes = 4KiB");
    private readonly string _id = $"entity{Guid.NewGuid():N}";
    private EntityRef _entity = null!;

    public async Task InitializeAsync()
    {
        _entity = await _app.Start(_id);
        await _entity.PersistLarge(1, 6);
        await _entity.Snapshot();
        await _entity.Delete(6);
    }

    public async Task DisposeAsync() => await _app.DisposeAsync();

    [Fact]
    public async Task Pieces_are_removed_when_their_snapshot_is_replaced_or_deleted()
    {
        var pieces = await shared.Keys(_id, "piece-");
        Assert.Equal(3, pieces.Count);

        await _entity.Snapshot();
        var replacements = await shared.Keys(_id, "piece-");
        Assert.Equal((3, 0), (replacements.Count, replacements.Intersect(pieces).Count()));
        Assert.Equal(Enumerable.Range(1, 6).Select(Large), (await _app.Recover(_id)).Events);

        await _entity.Run(static entity => entity.DeleteSnapshot(6));
        Assert.Equal([SortedKey.Of(_id, "head")], await shared.Keys(_id, ""));
    }

    [Fact]
    public async Task A_half_written_snapshot_is_not_loaded_and_spares_the_previous_one()
    {
        _app.InterceptWrite("-000001", static _ => throw new DynamoException(Key.Of("b", "k"), new BadRequest("No.")));

        var save = _entity.Run(static entity => entity.SaveSnapshot(new string('y', 9_000)));
        await Assert.ThrowsAsync<DynamoException>(() => save);

        Assert.Equal(Enumerable.Range(1, 6).Select(Large), (await _app.Recover(_id)).Events);
    }

    [Fact]
    public async Task A_header_with_an_unknown_outcome_keeps_its_pieces()
    {
        await _entity.PersistLarge(7, 7);
        _app.InterceptWrite("/snapshot-", static async send =>
        {
            await send();
            throw Application.Unknown();
        });

        await _entity.Snapshot();

        Assert.Equal(Enumerable.Range(1, 7).Select(Large), (await _app.Recover(_id)).Events);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_header_is_not_stored_again_after_another_incarnation_has_removed_its_pieces(bool replaces)
    {
        await _entity.PersistLarge(7, 7);
        await using var right = new Application(shared.Client);
        var other = await right.Start(_id);
        _app.InterceptWrite("/snapshot-", async send =>
        {
            await send();
            await (replaces ? other.Snapshot() : other.Run(static entity => entity.DeleteSnapshot(7)));
            throw Application.Unknown();
        });

        await _entity.Snapshot();

        Assert.Equal(Enumerable.Range(1, 7).Select(Large), (await _app.Recover(_id)).Events);
        Assert.Equal(3, (await shared.Keys(_id, $"piece-{7:D19}")).Count);
    }

    [Fact]
    public async Task A_recovery_requests_only_one_snapshot()
    {
        await _app.Start(_id);

        Assert.Equal(1, _app.Arguments.OfType<RangeQuery>().Last(static query => query.Descending).FirstPageSize);
    }

    [Fact]
    public async Task A_missing_piece_fails_the_recovery()
    {
        await shared.Client.DeleteAsync(JournalCluster.Bucket, (await shared.Keys(_id, "piece-"))[1]);

        Assert.Contains("snapshot 6", await Fails(PersistenceFault.MissingData, _app.Start(_id)));
    }

    [Fact]
    public async Task A_deletion_removes_abandoned_pieces_but_not_those_of_a_recent_save()
    {
        string PieceFrom(DateTimeOffset start) =>
            SortedKey.Of(_id, $"piece-{5:D19}-{Guid.CreateVersion7(start):N}-000000");
        var (abandoned, recent) = (PieceFrom(DateTimeOffset.UtcNow.AddHours(-2)), PieceFrom(DateTimeOffset.UtcNow));
        var live = await shared.Keys(_id, "piece-");
        await shared.Client.WriteAsync(JournalCluster.Bucket, abandoned, "x");
        await shared.Client.WriteAsync(JournalCluster.Bucket, recent, "x");

        await _entity.Run(static e => e.DeleteSnapshots(new SnapshotSelectionCriteria(9, DateTime.UnixEpoch)));

        Assert.Equal([recent, .. live], await shared.Keys(_id, "piece-"));
    }

    [Fact]
    public async Task The_latest_snapshot_within_the_criteria_is_loaded()
    {
        await _entity.Persist("seven");
        await _entity.Run(static entity => entity.SaveSnapshot("latest"));

        Assert.Equal(["latest"], (await _app.Recover(_id)).Events);
        Assert.Equal(7, (await _app.Recover(_id, new Recovery(new SnapshotSelectionCriteria(6)))).Events.Length);
        var tooEarly = new SnapshotSelectionCriteria(9, DateTime.UnixEpoch);
        Assert.Equal(["seven"], (await _app.Recover(_id, new Recovery(tooEarly))).Events);
    }
}
