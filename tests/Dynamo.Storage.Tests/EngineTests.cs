using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

public sealed class MemoryEngineTests : EngineContract
{
    [Fact]
    public void A_new_engine_is_empty_but_continues_the_hint_stamp_sequence()
    {
        using var first = new MemoryEngine();
        first.Store(Put(KeyOf(1), Stored(1)));
        var stamp = first.NextHintStamp();
        first.Dispose();
        using var second = new MemoryEngine();
        Assert.Equal(default, second.Counts());
        Assert.True(second.NextHintStamp() > stamp);
    }

    protected override IStorageEngine Open() => new MemoryEngine();
}

public sealed class SqliteEngineTests : EngineContract
{
    private readonly TempFolder _folder = new();

    public override void Dispose()
    {
        base.Dispose();
        _folder.Dispose();
    }

    protected override IStorageEngine Open() => SqliteEngine.Open(_folder.Options);
}

public sealed class BufferedEngineTests : EngineContract
{
    private readonly TempFolder _folder = new();

    public override void Dispose()
    {
        base.Dispose();
        _folder.Dispose();
    }

    protected override IStorageEngine Open() => SqliteEngine.Open(_folder.Options with { Buffer = new BufferLimits() });
}

public sealed class EncryptedEngineTests : EngineContract
{
    private readonly TempFolder _folder = new(isEncrypted: true);

    public override void Dispose()
    {
        base.Dispose();
        _folder.Dispose();
    }

    // Without the row cache, every read decrypts.
    protected override IStorageEngine Open() => SqliteEngine.Open(_folder.Options with { RowCacheBytes = 0 });
}

public sealed class EncryptedBufferedEngineTests : EngineContract
{
    private readonly TempFolder _folder = new(isEncrypted: true);

    public override void Dispose()
    {
        base.Dispose();
        _folder.Dispose();
    }

    protected override IStorageEngine Open() => SqliteEngine.Open(_folder.Options with { Buffer = new BufferLimits() });
}
