using Dynamo.Core;
using Dynamo.Core.Admission;
using Dynamo.Core.Restoring;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>The work before and after a backup's copy takes small steps, between which it can yield.</summary>
public sealed class BackupPaceTests : IDisposable
{
    private static readonly BackupMark Mark = new(Ann, "cluster", 1, new Instant(1));
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(1, 3)]
    [InlineData(BackgroundPace.Floor, 24)]
    public async Task The_flush_takes_small_steps_beside_clients_whose_writes_stay_in_the_log(double share, int steps)
    {
        using var backups = new BackupJob(_folder.Path, "akka");
        List<bool> wasActive = [];
        using var engine = SqliteEngine.Open(_folder.Options with
        {
            FlushAfterIdle = TimeSpan.FromDays(1),
            BeforeFlush = _ => wasActive.Add(backups.IsActive),
        });
        engine.Store([.. Enumerable.Range(0, 2_048).Select(i => Put(KeyOf(i), Stored(1)))]);

        await Eventually("few rows are left", async () => await backups.FlushRedoLog(() => share) <= 512);

        Assert.False(backups.IsActive);
        await Eventually("the flush has ended", async () => await backups.FlushRedoLog(() => share) == 0);
        Assert.True(wasActive[0]);
        Assert.InRange(wasActive.Count, steps, share < 1 ? 64 : 49);
        engine.Store(Put(KeyOf(0), Stored(2)));
        Assert.Equal(1, await backups.FlushRedoLog(() => share));
        Assert.Equal(2_048, engine.Counts().Records);
    }

    [Fact]
    public void Every_pass_over_a_backup_can_pause()
    {
        using (var engine = SqliteEngine.Open(_folder.Options))
            engine.Store([.. Enumerable.Range(0, 5_000).Select(i => Put(KeyOf(i), Stored(1, new string('x', 500))))]);
        var reads = new FileInfo(_folder.Database).Length >> 16;

        Assert.True(Pauses(pause => BackupStore.FindCorruption(_folder.Database, null, pause)) > 2 * reads);
        Assert.True(Pauses(pause => BackupStore.Finish(_folder.Database, Mark, null, pause)) > 10);
        Assert.True(Pauses(pause => BackupManifest.Describe(_folder.Database, pause)) >= reads);

        static int Pauses(Action<Action> pass)
        {
            var pauses = 0;
            pass(() => pauses++);
            return pauses;
        }
    }

    [Theory]
    [InlineData(1.9, 2, double.PositiveInfinity)]
    [InlineData(1.2, 2, 0.4)]
    [InlineData(0, 2, 0.25)]
    [InlineData(24, 32, 8)]
    public void The_command_uses_a_third_of_the_spare_cores_of_a_busy_host(double spare, int cores, double limit) =>
        Assert.Equal(limit, CpuPace.LimitFor(spare, cores), precision: 6);
}
