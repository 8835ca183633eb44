using System.Security.Cryptography;
using Dynamo.Client;

namespace Dynamo.Persistence;

/// <summary>The stored ranges of a log in which queries have found no event with a tag.</summary>
/// <remarks>
/// A projection learns offsets only from its own events. Without these ranges, one with a rare tag would read
/// everything since its last event after each restart. Pages are immutable, so a range never becomes wrong.
/// </remarks>
internal sealed class TagGaps
{
    // The item must fit the smallest value limit.
    private const int MaxGaps = 200;

    private readonly ItemStore _items;
    private readonly ulong _log;
    private readonly string _key;
    private List<Gap> _gaps = [];
    private string _version = "";
    private bool _hasChanged;

    private TagGaps(ItemStore items, ulong log, string tag)
    {
        var hash = Convert.ToHexStringLower(SHA256.HashData(ItemFormat.Utf16(tag)));
        (_items, _log, _key) = (items, log, SortedKey.Of(LogMarker.Partition, $"tag-{hash}"));
    }

    public static async Task<TagGaps> Load(ItemStore items, ulong log, string tag)
    {
        var gaps = new TagGaps(items, log, tag);
        await gaps.MergeStored(items.NewDeadline()).ConfigureAwait(false);
        return gaps;
    }

    /// <summary>Returns the end of the gap that directly follows an offset, or else that offset.</summary>
    public long Skip(long offset) => Math.Max(offset, _gaps.FindLast(gap => gap.After <= offset).To);

    /// <summary>Returns the page before which a read from an offset can stop, because the next gap has begun.</summary>
    public long EndOfRead(long offset) => _gaps.FindIndex(gap => gap.After > offset) is >= 0 and var next
        ? QueryOffset.PageOf(_gaps[next].After) + 1
        : long.MaxValue;

    /// <summary>Records a range without events, if that saves a later query at least some pages.</summary>
    public void Add(long after, long to, int minPages)
    {
        if (new Gap(after, to).Pages < minPages || new Gap(Skip(after), to).Pages < minPages) return;
        Merge([new Gap(after, to)]);
        _hasChanged = true;
    }

    /// <summary>Stores the new gaps, if any. A failure, such as a full disk, does not fail the query.</summary>
    public async Task Save()
    {
        if (!_hasChanged) return;
        _hasChanged = false;
        await _items.LogFailure(Store(), "A query by tag could not store its progress.").ConfigureAwait(false);
    }

    private async Task Store()
    {
        var deadline = _items.NewFailFastDeadline(_items.Settings.Timeout / 10);
        string? written;
        while ((written = await _items.TryReplace(_key, ToBytes(), _version, deadline).ConfigureAwait(false)) is null)
            await MergeStored(deadline).ConfigureAwait(false);
        _version = written;
    }

    private async Task MergeStored(Deadline deadline)
    {
        var item = await _items.Read(_key, deadline).ConfigureAwait(false);
        _version = item.Version;
        if (item.Bytes is null) return;
        Merge(ItemFormat.Read(item, reader =>
        {
            List<Gap> stored = [];
            if (reader.ReadUInt64() != _log) return stored;
            while (reader.BaseStream.Position < reader.BaseStream.Length)
                stored.Add(new Gap(reader.ReadInt64(), reader.ReadInt64()));
            return stored;
        }));
    }

    private void Merge(List<Gap> others)
    {
        List<Gap> merged = [];
        foreach (var gap in _gaps.Concat(others).OrderBy(static gap => gap.After))
        {
            if (merged is not [.., var last] || last.To < gap.After) merged.Add(gap);
            else merged[^1] = last with { To = Math.Max(last.To, gap.To) };
        }

        // The newer half is always kept, because projections resume there.
        while (merged.Count > MaxGaps) merged.Remove(merged.SkipLast(MaxGaps / 2).MinBy(static gap => gap.Pages));
        _gaps = merged;
    }

    private ReadOnlyMemory<byte> ToBytes() => ItemFormat.Write(
        writer =>
        {
            writer.Write(_log);
            foreach (var (after, to) in _gaps)
            {
                writer.Write(after);
                writer.Write(to);
            }
        },
        body: default);

    /// <summary>The offsets above one bound and up to another.</summary>
    private readonly record struct Gap(long After, long To)
    {
        public long Pages => QueryOffset.PageAfter(To) - QueryOffset.PageAfter(After);
    }
}
