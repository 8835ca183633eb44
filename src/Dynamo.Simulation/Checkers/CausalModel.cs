using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>
/// The expected state of one key: which write replaced which version, given what its client had read.
/// </summary>
/// <remarks>
/// A write replaces exactly the versions that its context covers. The model trusts contexts, which
/// <see cref="ContextsCoverWhatWasRead"/> verifies, and never reads a record's vector clock. A tombstone does not
/// identify its delete. An acknowledged delete is matched to its tombstone by the context that it returned; any other
/// tombstone may belong to any delete of the key that was unacknowledged or retried.
/// </remarks>
internal sealed class CausalModel
{
    private readonly KeyHistory _key;
    private readonly Record _final;
    private readonly Dictionary<int, List<VersionSeen>> _versionsByPut = [];
    private readonly Dictionary<Operation, List<VersionSeen>> _tombstonesByDelete = [];
    private readonly List<VersionSeen> _unmatchedTombstones = [];
    private readonly HashSet<VersionSeen> _surviving = [];

    public CausalModel(KeyHistory key)
    {
        _key = key;
        _final = key.Merged;
        foreach (var version in key.Versions)
        {
            if (version.Put == 0) continue;
            if (_versionsByPut.TryGetValue(version.Put, out var others)) others.Add(version);
            else _versionsByPut.Add(version.Put, [version]);
        }

        MatchTombstones();
        FindSurviving();
    }

    /// <summary>Returns whether a version is present at the end of the run.</summary>
    public bool IsPresent(VersionSeen version)
    {
        foreach (var sibling in _final.Siblings)
            if (sibling.Dot == version.Dot) return true;
        return false;
    }

    /// <summary>
    /// Returns the version that an acknowledged write created, according to the context that it returned: several if
    /// its tombstone cannot be distinguished from others, and none if it was never durable.
    /// </summary>
    public IReadOnlyList<VersionSeen> VersionsCreatedBy(Operation write) => write.Kind == OperationKind.Put
        ? [.. (_versionsByPut.GetValueOrDefault(write.Id) ?? []).Where(version => write.Returned?.Covers(version.Dot) == true)]
        : _tombstonesByDelete.GetValueOrDefault(write) ?? [];

    /// <summary>Returns whether a version is present, replaced by a survivor, destroyed by faults, or reaped.</summary>
    public bool Survives(VersionSeen version) => _surviving.Contains(version);

    /// <summary>Returns whether an acknowledged write has certainly replaced a version.</summary>
    /// <remarks>
    /// If a blind delete returns a body, its context also covers the remaining siblings, so what it read is unknown.
    /// </remarks>
    public bool Replaces(Operation write, VersionSeen version) =>
        !(write.Kind == OperationKind.BlindDelete && write.ReturnsBody) && MayReplace(write, version);

    /// <summary>Returns whether <paramref name="later"/> may legitimately replace <paramref name="version"/>.</summary>
    public bool MayReplace(VersionSeen later, VersionSeen version)
    {
        if (later == version) return false;
        if (_key.LastWriteWins && IsLater(later, version)) return true;
        if (later.Put > 0)
            return _key.Operations.Exists(o => o.Id == later.Put && o.Given.Covers(version.Dot));
        return _unmatchedTombstones.Contains(later)
            ? _key.Operations.Exists(o => MayHaveReplaced(o, version))
            : _key.Operations.Exists(o => _tombstonesByDelete.GetValueOrDefault(o)?.Contains(later) == true && MayReplace(o, version));
    }

    /// <summary>
    /// Returns whether a reader may have seen a version's tombstone in a buffer before it was durable.
    /// </summary>
    public bool MayBeDeletedInBuffers(VersionSeen version, Operation reader) => _key.IsBuffered && _key.Operations.Exists(delete =>
        delete.Kind == OperationKind.Delete && delete.Given.Covers(version.Dot) && !(delete.Began > reader.Ended) && VersionsCreatedBy(delete).Count == 0);

    // The context that a blind delete returns covers only what the delete read, and its own tombstone.
    private bool MayReplace(Operation write, VersionSeen version) => write.Kind switch
    {
        OperationKind.Get => false,
        OperationKind.BlindDelete => write.Returned?.Covers(version.Dot) == true && !VersionsCreatedBy(write).Contains(version),
        _ => write.Given.Covers(version.Dot),
    };

    private IEnumerable<VersionSeen> Replacements(VersionSeen version)
    {
        foreach (var write in _key.Operations)
        {
            if (write.Kind == OperationKind.Put && write.Given.Covers(version.Dot))
                foreach (var own in _versionsByPut.GetValueOrDefault(write.Id) ?? [])
                    if (own != version) yield return own;
            if (!_tombstonesByDelete.TryGetValue(write, out var tombstones) || !MayReplace(write, version)) continue;
            foreach (var tombstone in tombstones)
                if (tombstone != version) yield return tombstone;
        }

        if (_unmatchedTombstones.Count > 0 && _key.Operations.Exists(o => MayHaveReplaced(o, version)))
            foreach (var unmatched in _unmatchedTombstones)
                if (unmatched != version) yield return unmatched;
        if (!_key.LastWriteWins) yield break;
        // Under last-write-wins the coordinator replaces everything that it holds, including versions no client saw.
        foreach (var later in _key.Versions)
            if (IsLater(later, version)) yield return later;
    }

    // For deletes whose tombstone is uncertain. A blind delete may cover anything, and a version that it read from a
    // buffer may reach a disk much later.
    private bool MayHaveReplaced(Operation delete, VersionSeen version) => delete.Kind switch
    {
        OperationKind.Delete => delete.Given.Covers(version.Dot),
        OperationKind.BlindDelete => _key.IsBuffered || delete.Ended is null || delete.Ended >= version.FirstAsked || delete.Outcome is not Stored,
        _ => false,
    };

    private static bool IsLater(VersionSeen x, VersionSeen y) =>
        x.Sibling.Timestamp != y.Sibling.Timestamp
            ? x.Sibling.Timestamp > y.Sibling.Timestamp
            : x.Dot.CompareTo(y.Dot) > 0;

    // Walks backwards from the surviving versions to those they replaced. Under last-write-wins two versions may
    // replace each other, so each is visited only once.
    private void FindSurviving()
    {
        var replacedBy = new Dictionary<VersionSeen, List<VersionSeen>>();
        var found = new Queue<VersionSeen>();
        foreach (var version in _key.Versions)
        {
            if ((version.WasDestroyed || version.WasReaped || IsPresent(version)) && _surviving.Add(version)) found.Enqueue(version);
            foreach (var replacement in Replacements(version))
                if (replacedBy.TryGetValue(replacement, out var others)) others.Add(version);
                else replacedBy.Add(replacement, [version]);
        }

        while (found.TryDequeue(out var survivor))
            foreach (var replaced in replacedBy.GetValueOrDefault(survivor) ?? [])
                if (_surviving.Add(replaced)) found.Enqueue(replaced);
    }

    private void MatchTombstones()
    {
        var matched = new HashSet<VersionSeen>();
        foreach (var delete in _key.Operations)
        {
            if (delete.Kind is not (OperationKind.Delete or OperationKind.BlindDelete) || !delete.IsAcknowledgedWrite) continue;
            var own = new List<VersionSeen>();
            foreach (var version in _key.Versions)
            {
                if (!version.Sibling.IsTombstone || delete.Returned?.Covers(version.Dot) != true) continue;
                if (delete.Given.Covers(version.Dot) || version.FirstAsked < delete.Began) continue;
                // A buffered store responds before the write reaches the disk.
                if (!_key.IsBuffered && version.FirstAsked > delete.Ended) continue;
                own.Add(version);
            }

            if (own.Count > 0) _tombstonesByDelete.Add(delete, own);
            // A blind delete's context may cover a buffered tombstone that it read, even if its own was never written.
            if (own.Count == 1 && (delete.Kind == OperationKind.Delete || !_key.IsBuffered)) matched.Add(own[0]);
        }

        foreach (var version in _key.Versions)
            if (version.Sibling.IsTombstone && !matched.Contains(version)) _unmatchedTombstones.Add(version);
    }
}
