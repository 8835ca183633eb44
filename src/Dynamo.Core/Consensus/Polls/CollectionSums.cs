using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Dynamo.Core.Consensus;

/// <summary>A voter's running hash of all rows of each partition key that a poll has recently asked about.</summary>
/// <remarks>
/// A sum adds a hash of each row's name and accepted ballot. If a majority has the same sum, every row is chosen and
/// current, so the index rows of those voters are exact. It is computed once, page by page, and then follows writes.
/// </remarks>
internal sealed class CollectionSums(ConsensusNode node)
{
    /// <summary>The protocol level at which polls may ask for sums.</summary>
    public const int Level = 13;

    private const int MaxEntries = 4096, MaxWaiting = 256;

    private static readonly TimeSpan IdleLifetime = TimeSpan.FromHours(1);

    private readonly Dictionary<Token, Entry> _entries = [];

    /// <summary>Computes the sum of a key's partition key if needed, and continues even if that fails.</summary>
    public void Prepare(ConsensusGroup group, Key collection, Action then)
    {
        if (!group.IsServing || !collection.IsSorted || node.Groups.Find(collection) != group)
        {
            then();
            return;
        }

        if (Find(collection) is not { } entry)
        {
            if (_entries.Count == MaxEntries) _entries.Remove(_entries.MinBy(static pair => pair.Value.UsedAt).Key);
            _entries[collection.Position] = entry = new Entry(group, collection.WithSortKey([]));
            ReadPage(entry);
        }

        entry.UsedAt = node.Now;
        if (entry.Waiting is { Count: < MaxWaiting } waiting) waiting.Add(then);
        else then();
    }

    /// <summary>Returns the sum of a key's partition key, or null if it is not known.</summary>
    public UInt128? Of(Key collection) =>
        !node.Quarantine.HasKeys && Find(collection) is { IsComplete: true } entry ? entry.Sum : null;

    /// <summary>Notes a row that the current step is about to write. A removed row has no ballot.</summary>
    public void OnChange(Key key, Ballot accepted)
    {
        if (_entries.Count == 0 || Find(key) is not { } entry) return;

        var partition = entry.Group.Id.Partition;
        if (!entry.IsComplete && (entry.Through is null || key.CompareTo(entry.Through) > 0))
            entry.Changed[key] = accepted;
        else if (entry.UsedAt + IdleLifetime >= node.Now
            && GroupRows.TryReadStored(node.Store, partition, key, mayOmitValue: true, out _) is { } old)
            entry.Sum += HashOf(key.Name, accepted) - HashOf(key.Name, old.Accepted);
        else _entries.Remove(key.Position);
    }

    // A promise alone does not count, because it is no value.
    private static UInt128 HashOf(ReadOnlySpan<byte> name, Ballot accepted)
    {
        if (accepted.IsNone) return 0;

        Span<byte> content = stackalloc byte[sizeof(long) + name.Length];
        BinaryPrimitives.WriteInt64LittleEndian(content, accepted.Value);
        name.CopyTo(content[sizeof(long)..]);

        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(content, hash);
        return BinaryPrimitives.ReadUInt128LittleEndian(hash);
    }

    private static UInt128 SumOf(IEnumerable<RangeRow> rows) =>
        rows.Aggregate(UInt128.Zero, static (sum, row) => sum + HashOf(row.Name, row.Accepted));

    private Entry? Find(Key key)
    {
        if (!_entries.TryGetValue(key.Position, out var entry) || !entry.Scope.SharesPartitionKeyWith(key)) return null;
        if (ReferenceEquals(entry.Role, entry.Group.State.Report)) return entry;
        _entries.Remove(key.Position);
        return null;
    }

    private void ReadPage(Entry entry)
    {
        var range = entry.Through is null ? SortRange.All : SortRange.All.After(entry.Through.SortKey);
        var limit = node.Settings.SumPageRows;
        new RangeScan(node, entry.Group, entry.Scope, range, limit) { Hash = static page => SumOf(page.Rows) }
            .Start((page, sum) =>
            {
                var isCurrent = Find(entry.Scope) == entry;
                if (isCurrent && page is null) _entries.Remove(entry.Scope.Position);
                if (isCurrent && page is not null) Add(entry, page, sum);
                if (isCurrent && page is { IsLast: false }) ReadPage(entry);
                else entry.Release();
            });
    }

    // The scan may have seen any state of a row that has changed meanwhile. The next scan sees those beyond the page.
    private static void Add(Entry entry, ScannedRange page, UInt128 sum)
    {
        entry.Sum += sum;
        if (entry.Changed.Count > 0)
            entry.Sum -= SumOf(page.Rows.Where(row => entry.Changed.ContainsKey(page.KeyOf(row))));
        foreach (var (key, accepted) in entry.Changed)
            if (page.Covers(key)) entry.Sum += HashOf(key.Name, accepted);

        entry.Changed.Clear();
        entry.Through = page.LastKey;
        entry.IsComplete = page.IsLast;
    }

    private sealed class Entry(ConsensusGroup group, Key scope)
    {
        public ConsensusGroup Group => group;

        public GroupReport Role { get; } = group.State.Report;

        public Key Scope => scope;

        public UInt128 Sum { get; set; }

        public bool IsComplete { get; set; }

        /// <summary>The last key that an incomplete sum covers, or null for none.</summary>
        public Key? Through { get; set; }

        /// <summary>The later keys that have been written since the current page was requested.</summary>
        public Dictionary<Key, Ballot> Changed { get; } = [];

        public Instant UsedAt { get; set; }

        /// <summary>The steps that wait for the computation, or null once it has ended.</summary>
        public List<Action>? Waiting { get; private set; } = [];

        public void Release()
        {
            var waiting = Waiting!;
            Waiting = null;
            waiting.ForEach(static step => step());
        }
    }
}
