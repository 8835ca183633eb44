namespace Dynamo.Storage.Tests;

public sealed class DiskSyncTests : IDisposable
{
    private static readonly BackupManifest Manifest = new()
    {
        Node = "node1",
        Runtime = "akka",
        Cluster = "cluster",
        TakenAt = DateTime.UnixEpoch,
        Ring = "00",
        Records = 0,
        Hints = 0,
        Files = [],
    };

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [LinuxFact]
    public void A_failed_sync_is_reported_with_the_path()
    {
        // /dev/null accepts every write and fails every sync.
        var path = Path.Combine(_folder.Path, BackupManifest.FileName);
        File.CreateSymbolicLink(path, "/dev/null");

        var fault = Assert.Throws<IOException>(() => Manifest.Save(_folder.Path));

        Assert.StartsWith($"{path} cannot be synced to disk", fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_synced_file_has_its_content()
    {
        Manifest.Save(_folder.Path);

        Assert.Equal("node1", BackupManifest.TryRead(_folder.Path)?.Node);
    }
}
