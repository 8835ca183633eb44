namespace Dynamo.Storage.Tests;

/// <summary>SQLite keeps these settings on every system, although only macOS acts on them.</summary>
public class FullSyncTests
{
    [Theory]
    [InlineData("fullfsync")]
    [InlineData("checkpoint_fullfsync")]
    public void A_maintenance_connection_flushes_the_drive_cache(string setting)
    {
        using var connection = Connection.Open(":memory:", key: null, readOnly: false);
        Assert.Equal(1, connection.Number($"PRAGMA {setting}"));
    }
}
