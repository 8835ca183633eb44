using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>A follower's view of the cursor for a peer, which other followers may advance too.</summary>
internal sealed class StoredCursor(LocalReplica local, ulong peer)
{
    private ReadOnlyMemory<byte> _context;

    /// <summary>The cursor as it was last loaded or stored, or null if there was none.</summary>
    public ReplicaCursor? Value { get; private set; }

    /// <summary>The shards of the current step, or null if it has the whole cursor, as a copy must.</summary>
    public ImmutableArray<int>? Shards { get; set; }

    public async Task Load() => (Value, _context) = await Read();

    /// <summary>Returns whether no other follower has advanced the part of the current step.</summary>
    public async Task<bool> IsUnchanged()
    {
        var (stored, context) = await Read();
        return _context.Span.SequenceEqual(context.Span) || HasSameShards(stored);
    }

    public bool IsAt(ReplicaCursor next) =>
        Value is { Copy: null } && next.Copy is null && Value.Shards.SequenceEqual(next.Shards);

    /// <summary>Stores the end of the current step. Returns false if another follower has advanced its part.</summary>
    public async Task<bool> Advance(ReplicaCursor next)
    {
        for (var context = _context; ;)
        {
            if (Shards is { } own)
            {
                (var stored, context) = await Read();
                if (!HasSameShards(stored)) return false;
                next = new([.. stored!.Shards.Select((at, i) => own.Contains(i) ? next.Shards[i] : at)], Copy: null);
            }

            var value = new Value { Body = TableCodec.Serialize(next) };
            var written = await local.Store.CompareAndSet(LocalReplica.KeyOf(local.Id, peer), context, value);
            if (written is not null) (Value, _context) = (next, written.Context);
            if (written is not null || Shards is null) return written is not null;
        }
    }

    // A position never goes back, and all versions of a key are in one shard.
    private bool HasSameShards(ReplicaCursor? stored) =>
        Shards is { } own && stored is { Copy: null } && own.All(i => stored.Shards[i] == Value!.Shards[i]);

    private async Task<(ReplicaCursor?, ReadOnlyMemory<byte>)> Read()
    {
        var row = await local.ReadCursorRow(peer);
        return (LocalReplica.Decode<ReplicaCursor>(row), row?.Context ?? default);
    }
}
