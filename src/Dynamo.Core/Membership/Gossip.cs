using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>Spreads what the whole cluster must agree on: a change is told to all at once, and a random peer is compared with each second.</summary>
/// <remarks>
/// The state is a map that only grows, entry by entry to a higher stamp, so merging is associative, commutative and idempotent and
/// every order of exchanges ends in the same state. So any part of it may be told by itself, and who missed one gets it when digests differ.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.8.1.
/// </remarks>
public sealed class Gossip
{
    private const ulong MaxLamport = long.MaxValue;

    // A change is work for every machine of every node, so those that come within this time are told together.
    private static readonly TimeSpan TellPause = TimeSpan.FromMilliseconds(10);
    private readonly NodeId _self;
    private readonly Founding _founding;
    private ImmutableArray<NodeId> _peers;
    private readonly NodeSettings _settings;
    private readonly Prng _random;
    private readonly PropertyParts _parts = new();

    // Set here and not told yet.
    private readonly SortedSet<string> _untold = new(StringComparer.Ordinal);
    private ulong _nextRequest;
    private ulong _lamport;

    /// <summary>Gossip over what the node's store remembers.</summary>
    public Gossip(
        NodeId self, Founding founding, ImmutableSortedDictionary<string, PropertyEntry> properties,
        NodeSettings settings, ulong entropy)
    {
        _self = self;
        _founding = founding;
        _peers = [.. founding.Members.Select(static m => m.Node).Where(node => node != self)];
        _settings = settings;
        _random = new Prng(entropy);
        Buckets = PropertyTable.Of(properties);
        foreach (var (bucket, entry) in Properties)
        {
            var part = _parts.Change(bucket, null, entry);
            // They may follow from the store's rows, and not be in it yet.
            if (bucket == ClusterSettings.Bucket) _unwritten.Add(part);
            _lamport = Math.Max(_lamport, entry.Lamport);
        }
    }

    /// <summary>Every bucket's properties that were ever set, as merged so far.</summary>
    public ImmutableSortedDictionary<string, PropertyEntry> Properties => Buckets.Entries;

    /// <summary>The same, with what follows from all of them together.</summary>
    internal PropertyTable Buckets { get; private set; }

    /// <summary>Answers what this node knows of the members, and so which formats may be used; null, as when nobody sets it, for those of the first release.</summary>
    public Func<RingState?> Rings { get; init; } = static () => null;

    /// <summary>When to call <see cref="OnTime"/>; calling it earlier does nothing.</summary>
    public Instant Deadline { get; private set; }

    /// <summary>From when on changes that wait may be told.</summary>
    internal Instant TellsFrom { get; private set; }

    /// <summary>Sets a bucket's properties (null resets them); the number returned is answered once it is durable here.</summary>
    public RequestId Set(string bucket, BucketProperties? properties, Effects effects)
    {
        Change(bucket, properties);
        return TellChanges(default, effects);
    }

    /// <summary>Sets a bucket's properties (null resets them), to be told with others; one sentence when that cannot be, else "".</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="properties">The properties.</param>
    /// <param name="rings">What the node knows of the members.</param>
    internal string TryChange(string bucket, BucketProperties? properties, RingState rings)
    {
        if (rings.Absence.Length > 0) return rings.Absence;
        if (PropertyChange.Refuse(bucket, properties, rings, Buckets) is { } why) return why;
        Change(bucket, rings.FormatLevel < DataTypes.Level ? properties?.WithoutWords() : properties);
        return "";
    }

    /// <summary>Stores and tells what was set since the last time; the number returned is answered once it is durable here.</summary>
    internal RequestId TellChanges(Instant now, Effects effects)
    {
        TellsFrom = now + TellPause;
        var request = new RequestId(++_nextRequest);
        Persist([request], effects);
        Tell(_peers, _untold, effects);
        _untold.Clear();
        return request;
    }

    /// <summary>Whom to gossip with from now on.</summary>
    public void OnMembers(IEnumerable<NodeId> peers) => _peers = [.. peers];

    /// <summary>Takes gossip of a peer; true when the state changed.</summary>
    public bool OnMessage(NodeId from, Message message, Effects effects)
    {
        if (message is GossipDigest { ClusterId.Length: > 0 } or GossipState or PropertyDigests) OnSilent(from);
        switch (message)
        {
            case GossipDigest { ClusterId: "" } birth:
                return OnBirth(from, birth, effects);
            case GossipDigest digest when digest.ClusterId == _founding.ClusterId:
                if (digest.Digest != Digest) effects.Send(from, ComparesParts ? Digests(wantsReply: true) : State(wantsReply: true));
                return false;
            case PropertyDigests digests when digests.ClusterId == _founding.ClusterId:
                Compare(from, digests, effects);
                return false;
            case GossipState state when state.ClusterId == _founding.ClusterId:
                var changed = Merge(state.Properties);
                if (changed) Persist([], effects);
                if (state.WantsReply) effects.Send(from, State(wantsReply: false));
                return changed;
            default:
                return false;
        }
    }

    /// <summary>Tells the time: now and then a random peer is told the digest. <see cref="Properties"/> may have changed.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (now < Deadline) return;
        Deadline = now + _settings.GossipEvery;
        AskAboutBirth(effects);
        if (_lost.Count > 0) Persist([], effects);
        if (_peers.IsEmpty) return;
        var peer = _peers[_random.Below(_peers.Length)];
        effects.Send(peer, ComparesParts ? new PropertyDigests(_founding.ClusterId, [_parts.Digest], WantsReply: true) : new GossipDigest(_founding.ClusterId, Digest));
    }

    private GossipState State(bool wantsReply) => new(_founding.ClusterId, Properties, wantsReply);

    private bool Merge(ImmutableSortedDictionary<string, PropertyEntry> theirs)
    {
        var before = Buckets;
        foreach (var (bucket, entry) in theirs)
        {
            // No honest clock gets there; taking it would leave no later time for anybody to set the bucket at.
            if (entry.Lamport > MaxLamport) continue;
            _lamport = Math.Max(_lamport, entry.Lamport);
            if (entry.CompareTo(Properties.GetValueOrDefault(bucket)) > 0) Put(bucket, entry);
        }

        return !ReferenceEquals(before, Buckets);
    }

    private void Change(string bucket, BucketProperties? properties)
    {
        Put(bucket, new PropertyEntry(++_lamport, _self, properties) { Own = OwnOf(bucket, properties) });
        _untold.Add(bucket);
    }

    private void Put(string bucket, PropertyEntry entry)
    {
        _unwritten.Add(_parts.Change(bucket, Properties.GetValueOrDefault(bucket), entry));
        Buckets = Buckets.With(bucket, entry);
    }

    // Whoever changes a property of a bucket says them all: its own are those that differ from its type's, now or when they were set.
    private OwnProperties OwnOf(string bucket, BucketProperties? properties)
    {
        if (!TypedBucket.IsTyped(bucket) || TypedBucket.IsType(bucket) || properties is null) return OwnProperties.All;
        var type = Properties.GetValueOrDefault(TypedBucket.OfType(TypedBucket.TypeOf(bucket)))?.Properties ?? BucketProperties.Standard;
        var before = Properties.GetValueOrDefault(bucket);
        return (before?.Properties is null ? OwnProperties.None : before.Own)
            | Inheritance.Differing(properties, Inheritance.Of(before, type));
    }

    // How two nodes find out in which entries they differ, and tell each other those.
    //
    //   one digest of all          ->          each second, to a random peer
    //                              <-          a digest of each part, where that of all differs
    //   entries of differing parts ->
    //   a digest of each part      ->
    //                              <-          entries of the parts that differ still: what the other one did not know
    //
    // Nodes of format levels below LevelOfParts cannot read this. Until every member can, whole states are exchanged where digests differ. Single
    // entries are told as a state that has no others, which every node can read.

    private const int LevelOfParts = 3;

    // What passes between other messages without holding them up: about 20 KB.
    private const int Portion = 500;
    private (PropertyTable Of, ulong Value) _digest;

    /// <summary>A hash of the state: equal on two nodes exactly when they agree, but for one chance in 2^64.</summary>
    public ulong Digest
    {
        get
        {
            if (ReferenceEquals(_digest.Of, Buckets)) return _digest.Value;
            var digest = StableHash.Of(_founding.ClusterId);
            foreach (var (bucket, entry) in Properties)
                digest = (digest * 31) ^ StableHash.Of(bucket) ^ (entry.Lamport * 0x9E3779B97F4A7C15)
                    ^ StableHash.Of(entry.Author.Name);
            _digest = (Buckets, digest);
            return digest;
        }
    }

    private bool ComparesParts => Rings()?.SpokenLevel >= LevelOfParts;

    private PropertyDigests Digests(bool wantsReply) => new(_founding.ClusterId, [.. _parts.Digests], wantsReply);

    private void Compare(NodeId peer, PropertyDigests theirs, Effects effects)
    {
        if (theirs.Digests is [var all])
        {
            if (all != _parts.Digest) effects.Send(peer, Digests(wantsReply: true));
            return;
        }

        if (theirs.Digests.Length != PropertyParts.Count) return;
        List<int> differing = [.. Enumerable.Range(0, PropertyParts.Count).Where(part => theirs.Digests[part] != _parts.Digests[part])];
        if (differing.Count == 0) return;
        Tell([peer], differing.SelectMany(_parts.BucketsOf), effects);
        if (theirs.WantsReply) effects.Send(peer, Digests(wantsReply: false));
    }

    private void Tell(ImmutableArray<NodeId> peers, IEnumerable<string> buckets, Effects effects)
    {
        foreach (var portion in buckets.Chunk(Portion))
        {
            var entries = new GossipState(_founding.ClusterId, EntriesOf(portion), WantsReply: false);
            foreach (var peer in peers) effects.Send(peer, entries);
        }
    }

    private ImmutableSortedDictionary<string, PropertyEntry> EntriesOf(IEnumerable<string> buckets) =>
        buckets.ToImmutableSortedDictionary(static bucket => bucket, bucket => Properties[bucket], StringComparer.Ordinal);

    // What a node's store keeps of the properties.
    //
    // A cell for each part (PropertyParts), so that a change writes what lies beside it and not all. Programs of format levels below
    // LevelOfParts know one cell with everything, which is kept until every member is newer; what lies in both counts by its stamp.

    /// <summary>The name of the cell that the bucket properties are kept in while members are there that know no other.</summary>
    public const string PropertiesCell = "properties";

    private const byte CellVersion = 1;

    // Parts that have changed since they were last handed to the store, and those of them that it has lost since.
    private readonly SortedSet<int> _unwritten = [], _lost = [];
    private readonly Dictionary<WriteId, (List<RequestId> Requests, int[] Parts)> _writing = [];
    private ulong _nextWrite;

    /// <summary>
    /// Reads what a node's store remembers of the properties; nothing when it remembers none, or not soundly, but for the settings of a cluster that
    /// exists.
    /// </summary>
    public static ImmutableSortedDictionary<string, PropertyEntry> Recall(INodeStore store)
    {
        var known = Recall(store.Cell(PropertiesCell));
        for (var part = 0; part < PropertyParts.Count; part++)
            foreach (var (bucket, entry) in Recall(store.Cell(CellOf(part))))
                if (entry.CompareTo(known.GetValueOrDefault(bucket)) > 0) known = known.SetItem(bucket, entry);
        return WithSettings(store, known);
    }

    /// <summary>Reads the bytes of a cell with properties, wherever they were kept; nothing when there are none, or not sound ones.</summary>
    public static ImmutableSortedDictionary<string, PropertyEntry> Recall(ReadOnlyMemory<byte>? kept)
    {
        var none = ImmutableSortedDictionary.Create<string, PropertyEntry>(StringComparer.Ordinal);
        if (kept is not { } cell) return none;
        var reader = new WireReader(cell.Span);
        // What cannot be read comes back from the first peer that gossips.
        return reader.Byte() == CellVersion && WireCodec.Read(ref reader) is GossipState state && !reader.Failed
            ? state.Properties
            : none;
    }

    /// <summary>A write is durable or failed; the outcomes of the settings that waited for it.</summary>
    public IReadOnlyList<(RequestId Request, string Error)> OnWritten(WriteId id, WriteResult result)
    {
        if (!_writing.Remove(id, out var written)) return [];
        // At once it would fail again, for as long as the disk is full.
        if (!result.Ok) _lost.UnionWith(written.Parts);
        return [.. written.Requests.Select(request => (request, result.Error ?? ""))];
    }

    private static string CellOf(int part) => $"{PropertiesCell}/{part}";

    private void Persist(List<RequestId> waiting, Effects effects)
    {
        _unwritten.UnionWith(_lost);
        _lost.Clear();
        var id = new WriteId(++_nextWrite);
        _writing.Add(id, (waiting, [.. _unwritten]));
        effects.Write(id, Rings()?.FormatLevel >= LevelOfParts
            ? [.. _unwritten.Select(part => Keep(CellOf(part), EntriesOf(_parts.BucketsOf(part))))]
            : [Keep(PropertiesCell, Properties)]);
        _unwritten.Clear();
    }

    private StoreChange.PutCell Keep(string cell, ImmutableSortedDictionary<string, PropertyEntry> entries)
    {
        var writer = new WireWriter();
        writer.Byte(CellVersion);
        WireCodec.Write(writer, new GossipState(_founding.ClusterId, entries, WantsReply: false));
        return new StoreChange.PutCell(cell, writer.ToArray());
    }

    // How a cluster comes by its ClusterSettings: a new one reads a plus in a key as Riak does, one that exists goes on as it did.
    //
    // A node whose store has records is of a cluster that exists, and says so. One whose store is empty is either new with its whole cluster or has lost its
    // disk, so it asks: a GossipDigest of no cluster, which a node of the first release ignores. Whoever knows tells; whoever is as new
    // says that; whoever gossips and does not answer is of the first release. A digest
    // that cannot be right goes with the question, for everybody answers one.
    //
    //   every other first member is as new, or has been silent for long      blank, stamp 1
    //   somebody gossips and does not answer, or the store has records       literal, stamp 2, which wins
    //   an administrator has said so                                         a later stamp

    private const ulong StampOfNew = 1, StampOfOld = 2;
    private const ulong Asks = 1, Answers = 0;

    // In gossips of this node: until a peer that was not heard at all counts as not started, and for how long one must have gone on gossiping, with
    // questions before it all the while, to count as unable to answer.
    private const int TurnsForAbsent = 5, TurnsForSilent = 3;
    private readonly SortedSet<NodeId> _asNew = [];
    private readonly SortedDictionary<NodeId, (int First, int Last)> _gossips = [];
    private int _turn;

    /// <summary>Whether the cluster's settings are known. A peer sends them after all bucket properties.</summary>
    internal bool HasSettings => Properties.ContainsKey(ClusterSettings.Bucket);

    private bool IsFirstMember => _founding.Members.Any(member => member.Node == _self);

    // The settings of a cluster that exists, when its store has none.
    private static ImmutableSortedDictionary<string, PropertyEntry> WithSettings(
        INodeStore store, ImmutableSortedDictionary<string, PropertyEntry> properties) =>
        properties.ContainsKey(ClusterSettings.Bucket) || (store.Partitions().Count == 0 && store.HintOwners().Count == 0)
            ? properties
            : properties.Add(ClusterSettings.Bucket, new PropertyEntry(StampOfOld, default, ClusterSettings.Of(PlusInKeys.Literal)));

    // A peer that has not answered the question is alive.
    private void OnSilent(NodeId peer)
    {
        if (!HasSettings && !_asNew.Contains(peer))
            _gossips[peer] = (_gossips.TryGetValue(peer, out var heard) ? heard.First : _turn, _turn);
    }

    private bool OnBirth(NodeId from, GossipDigest said, Effects effects)
    {
        if (HasSettings)
        {
            // The settings go last, because a wiped node starts serving as soon as it has them.
            var buckets = Enumerable.Range(0, PropertyParts.Count).SelectMany(_parts.BucketsOf);
            Tell([from], buckets.OrderBy(static bucket => bucket == ClusterSettings.Bucket), effects);
            return false;
        }

        if (said.Digest == Asks) effects.Send(from, new GossipDigest("", Answers));
        _asNew.Add(from);
        _gossips.Remove(from);
        return CheckBirth(effects);
    }

    private void AskAboutBirth(Effects effects)
    {
        if (HasSettings) return;
        _turn++;
        if (CheckBirth(effects)) return;
        foreach (var peer in _peers)
        {
            if (_asNew.Contains(peer)) continue;
            effects.Send(peer, new GossipDigest("", Asks));
            effects.Send(peer, new GossipDigest(_founding.ClusterId, ~Digest));
        }
    }

    // True when the cluster's settings are known now.
    private bool CheckBirth(Effects effects)
    {
        if (_gossips.Values.Any(static heard => heard.Last - heard.First >= TurnsForSilent))
            return Settle(StampOfOld, PlusInKeys.Literal, effects);
        var waits = _turn <= TurnsForAbsent || _gossips.Values.Any(heard => _turn - heard.Last <= TurnsForSilent);
        return IsFirstMember && (!waits || _peers.All(_asNew.Contains)) && Settle(StampOfNew, PlusInKeys.Blank, effects);
    }

    private bool Settle(ulong stamp, PlusInKeys plus, Effects effects)
    {
        _lamport = Math.Max(_lamport, stamp);
        Put(ClusterSettings.Bucket, new PropertyEntry(stamp, default, ClusterSettings.Of(plus)));
        Persist([], effects);
        return true;
    }
}
