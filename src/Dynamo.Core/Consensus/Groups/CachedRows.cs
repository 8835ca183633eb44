namespace Dynamo.Core;

/// <summary>Reads consistent rows from a store's cache into a buffer that the next read reuses.</summary>
internal sealed class CachedRows(IRowCache? cache)
{
    private readonly WireWriter _buffer = new(), _scratch = new();

    /// <summary>Attempts to read a row that has accepted a record.</summary>
    public bool TryRead(PartitionId partition, Key key, out CachedRow row)
    {
        row = default;
        _buffer.Clear();
        if (cache?.TryCopy(partition, key, _buffer) is not (var promised, not 0 and var accepted)
            || RecordCodec.OnlyDotOf(_buffer.Written) is not (Generation: 0, var version)) return false;
        var ballots = new ConsistentRow(new((long)promised), new((long)accepted), Record.Empty);
        row = new CachedRow(ballots, (long)version, _buffer.Written, _scratch);
        return true;
    }
}

/// <summary>A borrowed row, from which a voter copies only what it needs. It is valid until the next one.</summary>
internal readonly ref struct CachedRow(
    ConsistentRow ballots, long version, ReadOnlySpan<byte> bytes, WireWriter scratch)
{
    /// <summary>The row with an empty record in place of its own.</summary>
    public ConsistentRow Ballots { get; } = ballots;

    public long Version => version;

    /// <summary>The encoded record.</summary>
    public ReadOnlySpan<byte> Bytes { get; } = bytes;

    public ConsistentRow With(Record record) => Ballots with { Record = record };

    /// <summary>Returns the row with a copy of an encoded record.</summary>
    public ConsistentRow With(ReadOnlySpan<byte> record) => With(Record.OfBytes(Copy.Of(record)));

    /// <summary>Returns the row without its value, or null if it has an intent or pending changes.</summary>
    public ConsistentRow? Outline() =>
        RecordCodec.OutlineOfConsistent(Bytes, scratch) is { } outline ? With(Record.OfBytes(outline)) : null;
}
