namespace Dynamo.Core.Contracts;

/// <summary>The identity and refill state of a node's store, as recorded in its metadata entries.</summary>
/// <remarks>
/// Node names and the cluster id come from the configuration, so they survive the loss of a disk. The store id does
/// not: it is generated at random for every empty store, which lets tools tell a wiped node from the one they knew.
/// </remarks>
/// <param name="Id">The store id as 16 hexadecimal digits, or null if the store has none yet.</param>
/// <param name="IsRefilling">Whether the store started empty and may still lack data that other replicas hold.</param>
internal sealed record StoreInfo(string? Id, bool IsRefilling)
{
    /// <summary>The name of the metadata entry that holds the refill state.</summary>
    public const string RefillEntryName = "unfilled";

    /// <summary>The metadata entry that holds the id, followed by the number of the node's latest start.</summary>
    internal const string IdEntryName = "identity";

    private const string RollbackEntryName = "rolled-back-at";

    /// <summary>The time at which the node last detected that this store had been rolled back, or null.</summary>
    internal Instant? RolledBackAt { get; init; }

    /// <summary>Returns the state of a store.</summary>
    public static StoreInfo Of(INodeStore store) => Of(store.MetadataEntry);

    /// <summary>Returns the state of a store whose metadata entries are read through <paramref name="cell"/>.</summary>
    public static StoreInfo Of(Func<string, ReadOnlyMemory<byte>?> cell)
    {
        var reader = new WireReader(cell(IdEntryName) is { } bytes ? bytes.Span : default);
        var id = reader.Fixed64();
        var rollback = new WireReader(cell(RollbackEntryName).GetValueOrDefault().Span);
        var rolledBackAt = new Instant(rollback.Signed());
        return new StoreInfo(reader.Failed ? null : $"{id:x16}", cell(RefillEntryName) is { Length: > 0 })
        {
            RolledBackAt = rollback.Failed ? null : rolledBackAt,
        };
    }

    /// <summary>Returns true unless the store records that it has been compared with the other owners.</summary>
    internal static bool IsUnfilled(INodeStore store) => store.MetadataEntry(RefillEntryName) is not { Length: 0 };

    /// <summary>Returns the change that records <see cref="RolledBackAt"/>.</summary>
    internal static StoreChange.PutMetadata RecordRollback(Instant at)
    {
        var writer = new WireWriter();
        writer.Signed(at.Microseconds);
        return new StoreChange.PutMetadata(RollbackEntryName, writer.ToArray());
    }

    /// <summary>Returns the change that erases <see cref="RolledBackAt"/>.</summary>
    internal static StoreChange.PutMetadata ForgetRollback() => new(RollbackEntryName, Array.Empty<byte>());

    /// <summary>Returns the change that records a store id and the number of the node's latest start.</summary>
    internal static StoreChange.PutMetadata Assign(ulong id, ulong incarnation)
    {
        var writer = new WireWriter();
        writer.Fixed64(id);
        writer.Fixed64(incarnation);
        return new StoreChange.PutMetadata(IdEntryName, writer.ToArray());
    }
}
