using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>The scans that <see cref="INodeStore"/> provides for an engine that does not override them.</summary>
public sealed class DefaultScanTests
{
    [Theory]
    [InlineData(9, false)]
    [InlineData(10, true)]
    public void A_key_scan_at_a_time_reports_an_expired_key_as_deleted(long now, bool isDeleted)
    {
        using var engine = new MemoryEngine();
        engine.Store(Put(KeyOf(1), Siblings(3, (new Value { Body = new byte[1] }, 10))));
        INodeStore store = new MinimalStore(engine);

        Assert.Equal([(KeyOf(1), isDeleted)], store.ScanKeys(P0, "b", null, 9, new Instant(now)));
    }

    private sealed class MinimalStore(INodeStore inner) : INodeStore
    {
        public StoreRead Read(PartitionId partition, Key key) => inner.Read(partition, key);

        public IReadOnlyList<(Key Key, StoredRecord Stored)> Scan(PartitionId partition, Key? after, int limit) =>
            inner.Scan(partition, after, limit);

        public IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeys(
            PartitionId partition, string? bucket, Key? after, int limit) =>
            inner.ScanKeys(partition, bucket, after, limit);

        public IReadOnlyList<PartitionId> Partitions() => inner.Partitions();

        public GenerationLease? Lease(PartitionId partition) => null;

        public Hint? ReadHint(NodeId owner, Key key) => null;

        public IReadOnlyList<Hint> HintsFor(Key key) => [];

        public IReadOnlyList<Hint> ScanHints(NodeId owner, Key? after, int limit) => [];

        public long HintCount(NodeId owner) => 0;

        public IReadOnlyList<NodeId> HintOwners() => [];

        public ulong NextHintStamp() => 0;

        public ReadOnlyMemory<byte>? MetadataEntry(string name) => null;
    }
}
