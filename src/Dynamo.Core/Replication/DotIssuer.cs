namespace Dynamo.Core.Replication;

/// <summary>The source of one replica's dots, which issues them from a durable lease of counter values.</summary>
/// <remarks>
/// <code>
///   leased up to 2000
///   |----------------------|---------------->
///        issued up to 1017  ^ the lease is extended when half of a block is left
/// </code>
/// A clean shutdown seals the lease at the last dot, and the generation continues from there. Any other store may be
/// out of date (a restored backup, a disk that lost synced writes). Dots that other nodes already hold could then be
/// claimed or issued again, so a new generation starts.
/// A lease is written atomically with the record that needs it, and no dot leaves the node before its lease is durable.
/// Until one such write completes, every later write carries the lease too. After an unclean shutdown, the replica
/// writes a lease at startup so that its first put need not wait.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.4.
/// </remarks>
internal sealed class DotIssuer
{
    private readonly NodeId _self;
    private readonly PartitionId _partition;
    private readonly int _block;
    private Prng _random;
    private ulong _generation;
    private readonly string _newGenerationReason = "the store holds no lease for the partition";
    private ulong _durableLease;
    private bool _hasIssued;

    /// <summary>Creates an issuer that continues a sealed lease, or otherwise starts a new generation.</summary>
    /// <remarks>Counter values are leased <paramref name="block"/> (at least 1) at a time.</remarks>
    public DotIssuer(NodeId self, PartitionId partition, GenerationLease? lease, int block, Prng random)
    {
        _self = self;
        _partition = partition;
        _block = block;
        _random = random;
        if (lease is { IsSealed: false }) _newGenerationReason = "the store was not closed cleanly";
        if (lease is not { IsSealed: true }) return;
        _generation = lease.Generation;
        _durableLease = Issued = lease.LeasedUpTo;
    }

    /// <summary>The replica id in the issued dots. Its generation is 0 until the first dot is needed.</summary>
    public ReplicaId Replica => new(_self, _generation);

    /// <summary>The highest counter issued, or that may have been issued before a restart.</summary>
    public ulong Issued { get; private set; }

    /// <summary>Whether a durable lease covers all issued dots, so they may be sent before their rows sync.</summary>
    /// <remarks>After a crash, the node then finds an unsealed lease and starts a new generation.</remarks>
    public bool IsCovered => Issued <= _durableLease;

    /// <summary>Issues the next dot.</summary>
    public Dot Next(Effects effects)
    {
        if (_generation == 0) Begin(_newGenerationReason, effects);
        _hasIssued = true;
        Issued++;
        return new Dot(Replica, Issued);
    }

    /// <summary>The sealed lease to write at a clean shutdown, or null if no dot was issued since startup.</summary>
    public GenerationLease? Seal => _hasIssued ? new GenerationLease(_generation, Issued, IsSealed: true) : null;

    /// <summary>Returns the lease to write with the latest dot, or null if the durable lease is sufficient.</summary>
    public GenerationLease? LeaseToWrite() =>
        Issued + (ulong)_block / 2 <= _durableLease ? null : new GenerationLease(_generation, Issued + (ulong)_block);

    /// <summary>The lease of a generation that has started but is not durable yet, otherwise null.</summary>
    /// <remarks>
    /// It must be written with every new row. The row's floor refers to the new generation, so a restart must not
    /// resume an earlier one, whose history for the key was lost with the previous row.
    /// </remarks>
    public GenerationLease? UnrecordedLease => _generation != 0 && _durableLease == 0
        ? new GenerationLease(_generation, Issued + (ulong)_block)
        : null;

    /// <summary>Starts a generation before its first dot and returns its lease, or null if one is active.</summary>
    public GenerationLease? LeaseAhead(Effects effects)
    {
        if (_generation != 0) return null;
        Begin(_newGenerationReason, effects);
        return UnrecordedLease;
    }

    /// <summary>Returns the lease that the next dot needs, or null if the durable lease covers that dot.</summary>
    internal GenerationLease? LeaseForNext(Effects effects) => LeaseAhead(effects)
        ?? (Issued < _durableLease ? null : new GenerationLease(_generation, Issued + (ulong)_block));

    /// <summary>Records that <paramref name="lease"/> is durable.</summary>
    public void OnLeased(GenerationLease lease)
    {
        if (lease.Generation == _generation) _durableLease = Math.Max(_durableLease, lease.LeasedUpTo);
    }

    /// <summary>Starts a new generation after suspected data loss, unless the current one is unused.</summary>
    public void End(string reason, Effects effects)
    {
        if (_generation != 0 && Issued > 0) Begin(reason, effects);
    }

    /// <summary>Starts a generation that the process cannot have used before it returned to a snapshot.</summary>
    /// <remarks>It has the same random numbers as then, and may have used even a generation that looks new.</remarks>
    public void EndAfterRollback(Instant detectedAt, Effects effects)
    {
        _random = new Prng(_random.Next() ^ (ulong)detectedAt.Microseconds);
        Begin("the node was rolled back", effects);
    }

    /// <summary>Starts a new generation if a clock has a dot of this one above <see cref="Issued"/>.</summary>
    public void Meet(VersionVector seen, Effects effects)
    {
        if (_generation != 0 && seen.LastOf(Replica) > Issued)
            Begin("a clock contains one of its own dots above its lease", effects);
    }

    private void Begin(string reason, Effects effects)
    {
        do _generation = _random.Next();
        while (_generation == 0);
        Issued = _durableLease = 0;
        effects.Observe(new Observation.GenerationBegan(_partition, _generation, reason));
    }
}
