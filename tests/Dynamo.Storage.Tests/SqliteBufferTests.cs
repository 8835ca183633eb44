using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>The write buffer's limits while the writer is blocked, and its flush on shutdown. Section 4.9.</summary>
public sealed class SqliteBufferTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly TransactionGate _gate = new();
    private readonly List<string> _results = [];
    private readonly SqliteOptions _options;
    private SqliteEngine _engine;

    public SqliteBufferTests()
    {
        _options = _folder.Options with
        {
            Buffer = new BufferLimits { MaxWrites = 3, MaxBytes = 1_000 }, MaxQueued = 5, MaxBatch = 2, RetryInterval = TimeSpan.FromDays(1),
            BeforeTransaction = _gate.Pass,
        };
        _engine = SqliteEngine.Open(_options);
    }

    public void Dispose()
    {
        _gate.Open();
        _engine.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void The_buffer_is_full_at_its_write_limit_and_reopens_when_the_writes_are_durable()
    {
        Assert.Equal(("buffered", StoreBuffer.Open), (_engine.Name, _engine.Buffer));
        for (var i = 0; i < 2; i++) Enqueue($"{i}", Put(KeyOf(i), Stored(1, "x")));
        _gate.Enqueue(_engine, [], result => AddResult("barrier", result));
        // Writes that the writer has dequeued still count against the buffer until they are durable.
        _gate.AwaitArrival();
        Assert.Equal(StoreBuffer.Open, _engine.Buffer);
        Enqueue("2", Put(KeyOf(2), Stored(1, "x")));
        Assert.Equal(StoreBuffer.Full, _engine.Buffer);
        Enqueue("3", Put(KeyOf(3), Stored(1, "x")));
        Assert.Equal((4, 4, 1), Measures());
        Drain();
        Assert.Equal(StoreBuffer.Open, _engine.Buffer);
        Assert.Equal((0, 0, 1), Measures());
        Assert.Equal(["0 ok", "1 ok", "2 ok", "3 ok", "barrier ok"], _results.Order());
    }

    [Fact]
    public void The_buffer_is_full_at_its_byte_limit()
    {
        Enqueue("large", Put(KeyOf(1), Stored(1, new string('x', 1_000))));
        Assert.Equal(StoreBuffer.Full, _engine.Buffer);
        Drain();
        Assert.Equal(StoreBuffer.Open, _engine.Buffer);
    }

    [Fact]
    public void A_disk_failure_closes_the_buffer_and_is_counted()
    {
        Enqueue("a", Put(KeyOf(1), Stored(1, "a")));
        _gate.Step(TransactionGate.FullDisk);
        Assert.Equal((StoreBuffer.Full, 1L), (_engine.Buffer, _engine.FailedTransactions));
        Assert.Equal(StoreReadStatus.Missing, _engine.Read(P0, KeyOf(1)).Status);
        Enqueue("b", Put(KeyOf(1), Stored(1, "b")));
        Drain();
        Assert.Equal((StoreBuffer.Open, 1L), (_engine.Buffer, _engine.FailedTransactions));
        Assert.Equal((0, 0, 1), Measures());
    }

    [Fact]
    public void A_write_rejected_by_the_full_queue_counts_as_a_failed_transaction()
    {
        for (var i = 0; i < 8; i++) Enqueue($"{i}", Put(KeyOf(i), Stored(1, "x")));
        Assert.True(_engine.FailedTransactions > 0);
        Drain();
        Assert.Contains(_results, static text => text.Contains("overloaded", StringComparison.Ordinal));
    }

    [Fact]
    public void A_clean_shutdown_flushes_the_buffer()
    {
        for (var i = 0; i < 3; i++) _engine.Enqueue([Put(KeyOf(i), Stored(1, $"{i}"))], static _ => { });
        _gate.Open();
        _engine.Dispose();
        _engine = SqliteEngine.Open(_options);
        for (var i = 0; i < 3; i++) Assert.Equal($"{i}", TextOf(_engine.Read(P0, KeyOf(i))));
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    [InlineData(6, 1)]
    public void A_buffer_that_is_empty_or_larger_than_the_queue_is_rejected(int writes, long bytes) =>
        Assert.Single((_options with { Buffer = new BufferLimits { MaxWrites = writes, MaxBytes = bytes } }).Check());

    private void Enqueue(string name, params StoreChange[] changes) => _gate.Enqueue(_engine, changes, result => AddResult(name, result));

    private void AddResult(string name, WriteResult result) => _results.Add($"{name} {result.Error ?? "ok"}");

    private (long Writes, long Bytes, long HeldUp) Measures()
    {
        var measures = _engine.Measures();
        return (measures.BufferedWrites, measures.BufferedBytes, measures.HeldUpWrites);
    }

    private void Drain()
    {
        for (var i = 0; i < 20; i++) _gate.Step();
    }
}
