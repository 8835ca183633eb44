namespace Dynamo.Core;

/// <summary>The random id under which a store votes on consistent keys.</summary>
/// <remarks>
/// A store that has lost or rolled back its votes must not count as the voter that cast them. An empty store has no id.
/// A restored store has the one in its backup, so the id is stored with a hash of the entries that taking and restoring
/// a backup write, and is valid only while those are unchanged. The id is created when it is first needed.
/// </remarks>
internal sealed class VoterIdentity
{
    /// <summary>The name of the metadata entry that holds the id.</summary>
    public const string MetadataName = "voter";

    /// <summary>The name of the metadata entry in which a whole-cluster restore records its time.</summary>
    public const string RestoredAtName = "restored-at";

    private readonly MembershipWrites _writes;
    private readonly ulong _newId, _restoreHash;
    private WriteId _write;
    private Phase _phase;

    /// <summary>Loads the id. <paramref name="entropy"/> seeds a new one, if that is needed.</summary>
    public VoterIdentity(INodeStore store, MembershipWrites writes, ulong entropy)
    {
        _writes = writes;
        _newId = new Prng(entropy ^ StableHash.Of(MetadataName)).Next() | 1;
        _restoreHash = StableHash.Of(Contents(store, RestoredAtName), StableHash.Of(Contents(store, BackupMark.Cell)));
        var reader = new WireReader(Contents(store, MetadataName));
        var (id, restoreHash) = (reader.Fixed64(), reader.Fixed64());
        if (!reader.Failed && restoreHash == _restoreHash) (_phase, Id) = (Phase.Durable, id);
    }

    private enum Phase { Missing, Writing, Failed, Durable }

    /// <summary>The id, or 0 until it is durable.</summary>
    public ulong Id { get; private set; }

    /// <summary>Starts storing a new id, unless the store has one or a write has been tried.</summary>
    public void Ensure(Effects effects)
    {
        if (_phase != Phase.Missing) return;
        var writer = new WireWriter();
        writer.Fixed64(_newId);
        writer.Fixed64(_restoreHash);
        (_phase, _write) =
            (Phase.Writing, _writes.Write(new StoreChange.PutCell(MetadataName, writer.ToArray()), effects));
    }

    public void OnWritten(WriteId id, WriteResult result)
    {
        if (_phase != Phase.Writing || id != _write) return;
        (_phase, Id) = result.Ok ? (Phase.Durable, _newId) : (Phase.Failed, 0);
    }

    /// <summary>Allows a failed write to be repeated. With a full disk, an immediate retry would fail too.</summary>
    public void OnGossipRound()
    {
        if (_phase == Phase.Failed) _phase = Phase.Missing;
    }

    private static ReadOnlySpan<byte> Contents(INodeStore store, string name) =>
        store.Cell(name) is { } bytes ? bytes.Span : default;
}
