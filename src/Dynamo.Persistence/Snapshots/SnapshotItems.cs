using Akka.Persistence;

namespace Dynamo.Persistence;

/// <summary>Stores serialized snapshots. Pieces are written before their header, and removed after it.</summary>
internal sealed class SnapshotItems(ItemStore items)
{
    // Selecting or deleting snapshots reads their headers, so those stay small.
    private const int MaxHeaderBytes = 64 << 10, MaxPieceBytes = 512 << 10;
    private static readonly ParallelOptions InParallel = new() { MaxDegreeOfParallelism = 4 };

    // Pieces without a header may belong to a save that another process has yet to complete.
    private readonly TimeSpan _abandonedAfter = TimeSpan.FromHours(1) + items.Settings.Timeout;

    public async Task Save(EntityKeys keys, SnapshotMetadata metadata, Payload payload, Deadline deadline)
    {
        var whole = new SnapshotHeader(
            metadata.SequenceNr, metadata.Timestamp, Guid.CreateVersion7(), payload.SerializerId, payload.Manifest,
            payload.Bytes.Length, Pieces: 0, payload.Bytes);
        var overhead = (whole with { Body = default }).ToBytes().Length;
        var needsPieces = payload.Bytes.Length > Math.Min(MaxHeaderBytes, items.Settings.MaxValueBytes) - overhead;
        var key = keys.Snapshot(whole.SequenceNr);
        // The key is usually absent, but a wrong guess must not cost a second copy of the pieces.
        var current = needsPieces
            ? await items.Read(key, deadline).ConfigureAwait(false)
            : new Item(key, Bytes: null, Version: "");
        HashSet<Guid> superseded = [];
        while (true)
        {
            if (HeaderIn(current) is { Pieces: > 0 } replaced) superseded.Add(replaced.SaveId);
            // Each attempt has pieces of its own. The previous one may have been applied, and then replaced or deleted
            // by another incarnation, which removes its pieces.
            var header = needsPieces ? await WritePieces(keys, whole, deadline).ConfigureAwait(false) : whole;
            // An unconditional write that arrived late could replace a newer header with one whose pieces are gone.
            var bytes = header.ToBytes();
            if (await items.TryReplace(key, bytes, current.Version, deadline).ConfigureAwait(false) is not null) break;
            current = await items.Read(key, deadline).ConfigureAwait(false);
            if (HeaderIn(current)?.SaveId == header.SaveId) break;
            if (needsPieces) superseded.Add(header.SaveId);
        }

        if (superseded.Count == 0) return;
        await items.CleanUp(RemovePieces(keys, whole.SequenceNr, whole.SequenceNr, superseded), keys, deadline)
            .ConfigureAwait(false);
    }

    /// <summary>Returns the header of the latest snapshot that matches the criteria, or null.</summary>
    public async Task<SnapshotHeader?> Select(EntityKeys keys, SnapshotSelectionCriteria criteria) =>
        await Matching(keys, criteria, firstPageSize: 1).Select(SnapshotHeader.Of).FirstOrDefaultAsync()
            .ConfigureAwait(false);

    /// <summary>Returns the latest snapshot that matches the criteria, or null.</summary>
    /// <exception cref="DynamoPersistenceException">That snapshot is incomplete.</exception>
    public async Task<(SnapshotHeader Header, Payload Payload)?> Load(
        EntityKeys keys, SnapshotSelectionCriteria criteria, Deadline deadline)
    {
        Guid? incomplete = null;
        while (await Select(keys, criteria).ConfigureAwait(false) is { } header)
        {
            // An older snapshot is no substitute, because the events after it may have been deleted.
            if (header.SaveId == incomplete)
                throw new DynamoPersistenceException(
                    PersistenceFault.MissingData,
                    $"A piece of the snapshot {header.SequenceNr} of '{keys.Id}' is missing, as after an incomplete "
                    + "restore or copy. Restore or copy the bucket again, or delete that snapshot.");
            if (await ReadBody(keys, header, deadline).ConfigureAwait(false) is { } bytes)
                return (header, new Payload(header.SerializerId, header.Manifest, bytes));
            // The snapshot may have been replaced or deleted during the read.
            incomplete = header.SaveId;
        }

        return null;
    }

    public async Task Delete(EntityKeys keys, SnapshotSelectionCriteria criteria, Deadline deadline)
    {
        if (criteria.MaxSequenceNr < criteria.MinSequenceNr) return;
        HashSet<Guid> deleted = [];
        await items.DeleteAll(Matching(keys, criteria).Select(item =>
        {
            deleted.Add(SnapshotHeader.Of(item).SaveId);
            return item;
        })).ConfigureAwait(false);
        await items.CleanUp(RemovePieces(keys, criteria.MinSequenceNr, criteria.MaxSequenceNr, deleted), keys, deadline)
            .ConfigureAwait(false);
    }

    private static SnapshotHeader? HeaderIn(Item item) => item.Bytes is null ? null : SnapshotHeader.Of(item);

    private IAsyncEnumerable<Item> Matching(
        EntityKeys keys, SnapshotSelectionCriteria criteria, int? firstPageSize = null)
    {
        if (criteria.MaxSequenceNr < Math.Max(criteria.MinSequenceNr, 0)) return AsyncEnumerable.Empty<Item>();
        var range = keys.Snapshots(criteria.MinSequenceNr, criteria.MaxSequenceNr);
        return items.ReadRange(range with { Descending = true, FirstPageSize = firstPageSize })
            .Where(item => SnapshotHeader.Of(item).IsInTime(criteria));
    }

    private async Task<SnapshotHeader> WritePieces(EntityKeys keys, SnapshotHeader header, Deadline deadline)
    {
        var saveId = Guid.CreateVersion7();
        var size = Math.Min(MaxPieceBytes, items.Settings.MaxValueBytes);
        var count = (int)(((long)header.Length + size - 1) / size);
        await Parallel.ForAsync(0, count, InParallel, (index, _) =>
        {
            var piece = header.Body.Slice(index * size, Math.Min(size, header.Length - (index * size)));
            return new ValueTask(items.Create(keys.Piece(header.SequenceNr, saveId, index), piece, deadline));
        }).ConfigureAwait(false);
        return header with { SaveId = saveId, Pieces = count, Body = default };
    }

    // Returns null if a piece is missing.
    private async Task<byte[]?> ReadBody(EntityKeys keys, SnapshotHeader header, Deadline deadline)
    {
        if (header.Pieces == 0) return header.Body.ToArray();
        var pieces = new ReadOnlyMemory<byte>[header.Pieces];
        await Parallel.ForAsync(0, header.Pieces, InParallel, async (index, _) =>
        {
            var key = keys.Piece(header.SequenceNr, header.SaveId, index);
            pieces[index] = (await items.Read(key, deadline).ConfigureAwait(false)).Bytes.GetValueOrDefault();
        }).ConfigureAwait(false);
        if (pieces.Sum(static piece => (long)piece.Length) != header.Length) return null;
        var body = new byte[header.Length];
        var rest = body.AsMemory();
        foreach (var piece in pieces)
        {
            piece.CopyTo(rest);
            rest = rest[piece.Length..];
        }

        return body;
    }

    // Removes the pieces of the saves whose headers are gone, and those of saves that were never completed.
    private Task RemovePieces(EntityKeys keys, long from, long to, HashSet<Guid> deleted)
    {
        Dictionary<Guid, bool> isUnused = deleted.ToDictionary(static id => id, static _ => true);
        return items.DeleteAll(items.ReadRange(keys.Pieces(from, to)).Where(async (piece, _) =>
        {
            var (sequenceNr, saveId) = EntityKeys.ParsePiece(piece.Key);
            if (!isUnused.TryGetValue(saveId, out var result))
                isUnused[saveId] = result = await IsAbandoned(keys, sequenceNr, saveId).ConfigureAwait(false);
            return result;
        }));
    }

    private async Task<bool> IsAbandoned(EntityKeys keys, long sequenceNr, Guid saveId)
    {
        if (DateTimeOffset.UtcNow - SnapshotHeader.StartOf(saveId) < _abandonedAfter) return false;
        var header = await items.Read(keys.Snapshot(sequenceNr), items.NewDeadline()).ConfigureAwait(false);
        return HeaderIn(header)?.SaveId != saveId;
    }
}
