namespace Dynamo.Core;

/// <summary>The progress of a group's <see cref="VoterComparison"/> that survives a crash.</summary>
/// <remarks>A routine pass can take days, so a node that started it afresh each time might never finish one.</remarks>
internal sealed class ComparisonBookmark
{
    private const int PagesPerWrite = 16;

    private readonly ConsensusNode _node;
    private readonly string _metadataName;
    private int _pages;

    public ComparisonBookmark(ConsensusNode node, GroupId group)
    {
        _node = node;
        _metadataName = $"compared/{group.Partition.Index}/{group.Type}";
        var from = new WireReader(CleanStop.TryRead(node.Store, _metadataName).GetValueOrDefault().Span);
        var (hasGap, keys) = (from.Bool(), WireCodec.Keys(ref from));
        if (from.Failed) return;
        HasGap = hasGap;
        Cursor = keys.FirstOrDefault();
    }

    /// <summary>Whether accepts may be missing that no journal lists, so that a prompt pass must finish.</summary>
    public bool HasGap { get; private set; }

    /// <summary>The key after which the routine pass continues, or null to begin one.</summary>
    public Key? Cursor { get; private set; }

    public void OnRoutinePage(Key? lastKey)
    {
        if (++_pages % PagesPerWrite == 0) Save(HasGap, lastKey);
    }

    // No vote depends on the entry, so its write may be deferred, and may fail without a reload.
    public void Save(bool hasGap, Key? cursor)
    {
        if (!_node.HasJournal || (hasGap == HasGap && Equals(cursor, Cursor))) return;
        HasGap = hasGap;
        Cursor = cursor;
        var to = new WireWriter();
        to.Bool(hasGap);
        WireCodec.Keys(to, cursor is null ? [] : [cursor]);
        _node.Guard!.Write(new DeferrableWrite(new StoreChange.PutCell(_metadataName, to.ToArray())), onWritten: null);
    }
}
