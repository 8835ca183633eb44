using Dynamo.Core;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>A copy from backups checks the target instead of trusting its notes file.</summary>
[Trait("Speed", "Slow")]
public sealed class RepeatedCopyTests : TableCopyFixture
{
    [Theory]
    [InlineData("shop")]
    [InlineData("other")]
    public async Task Keys_deleted_after_a_rebuild_are_restored_or_reported(string targetName)
    {
        var (source, target) = (await StartWithTables("shop", onDisk: true), await StartWithTables(targetName));
        var key = Key.Of("t", "b", "k");
        await CreateFilled(source);
        await source.CreateBucketType("t", new BucketProperties { Consistent = true });
        Assert.IsType<Stored>(
            await source["node1"].WriteIf(key, new Value { Body = "old"u8.ToArray() }, WriteCondition.None));
        foreach (var name in (string[])["deleted", "replaced"]) await Write(source, "plain", name, "old");
        var backups = await Backup(source);
        Exits(0, await Copy(backups, target));

        await Put(target, 1, "paid");
        await Sdk(target).DeleteItemAsync(Orders, KeyOf(2));
        Assert.IsType<Stored>(await target["node1"].WriteIf(key, null, WriteCondition.None));
        await Delete(target, "plain", "deleted");
        await Write(target, "plain", "replaced", "new");

        string[] options = [];
        if (targetName != "shop")
        {
            var errors = Exits(1, await Copy(backups, target)).Error.Split('\n');
            Assert.Equal(3, errors.Count(static line => line.Contains("--undelete", StringComparison.Ordinal)));
            Assert.Equal("1=paid 3=open,,,new", await Contents());
            options = ["--undelete"];
        }

        foreach (var copied in (int[])[3, 0])
        {
            var run = Exits(0, await Copy(backups, target, options));
            Assert.Equal("1=paid 2=open 3=open,old,old,new", await Contents());
            Assert.Contains($": {copied} copied", run.Text);
        }

        async Task<string> Contents() => string.Join(
            ',', await States(target), await Read(target, key.Bucket, "k"), await Read(target, "plain", "deleted"),
            await Read(target, "plain", "replaced"));
    }

    [Fact]
    public async Task A_migration_by_successive_backups_does_not_undo_deletes_in_the_target()
    {
        var (source, target) = (await Start("shop", onDisk: true), await Start("shop"));
        await Write(source, "b", "k", "v");
        Exits(0, await Copy(await Backup(source), target));
        await Delete(target, "b", "k");
        var newer = await Backup(source);

        for (var run = 0; run < 2; run++) Assert.Contains("--undelete", Exits(1, await Copy(newer, target)).Error);

        Assert.Equal("", await Read(target, "b", "k"));
        Exits(2, await Copy(source["node1"].Url, target, "--undelete"));
    }
}
