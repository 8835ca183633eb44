using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>The keys that a linked cluster may not know the latest of, on their way there.</summary>
/// <remarks>
/// <code>
///   queued --> asked: OutlineGet --> answered --> sent: ForwardMerge --> done
///     ^-------------- resting, after any failure --------------'
/// </code>
/// Nothing but keys waits here. A record is read when it leaves, in the same step: so a reaper need not look for old
/// values here. A key is at one place at a time. One that changes on its way is queued again when that way ends.
/// </remarks>
/// <param name="store">The node's store.</param>
/// <param name="peers">The nodes there.</param>
/// <param name="bytesPerSecond">The rate at which records leave; 0 for any.</param>
/// <param name="nextId">Numbers questions.</param>
internal sealed class LinkSender(INodeStore store, LinkPeers peers, long bytesPerSecond, Func<RequestId> nextId)
{
    private const int KeysAsked = 256, MostQuestions = 8, MostSent = 512, MostKeys = 200_000, FailuresTold = 3, MostPauses = 8;
    private static readonly TimeSpan UntilDurable = TimeSpan.FromMilliseconds(20), AfterRefusal = TimeSpan.FromMinutes(1);

    // Records in flight queue up on the connection, so the failover timeout allows for 250 kB/s.
    private const int MicrosecondsPerByte = 4;
    private readonly Dictionary<Key, Waiting> _keys = [];
    private readonly Queue<Waiting> _queued = new();
    private readonly Dictionary<RequestId, Question> _asked = [];
    private readonly Queue<(Waiting Key, NodeId Owner, Record Theirs)> _answered = new();
    private readonly Dictionary<RequestId, Sent> _sent = [];
    private readonly PriorityQueue<Waiting, Instant> _resting = new();

    // Buckets that did not agree when a key of theirs was to leave.
    private readonly SortedSet<string> _passedOver = new(StringComparer.Ordinal);
    private long _bytesUnderWay;
    private double _credit;
    private Instant _creditAt;
    private Instant _nextTimeout = Instant.Never;

    /// <summary>The latest time at which a key was added.</summary>
    public Instant LastAdded { get; private set; }

    /// <summary>Whether keys were skipped because their bucket's properties differ between the clusters.</summary>
    public bool HasSkippedKeys => _passedOver.Count > 0;

    /// <summary>How many keys wait, wherever they are.</summary>
    public int Count => _keys.Count;

    /// <summary>How many of them the other cluster is still to be asked about.</summary>
    public int Queued => _queued.Count;

    /// <summary>Since when the first of them waits; <see cref="Instant.Never"/> when none does.</summary>
    public Instant Since => _keys.Count == 0 ? Instant.Never : _keys.Values.Min(static key => key.Since);

    /// <summary>What the other cluster has refused of them, or failed to take again and again, and why; "" for nothing.</summary>
    public string Failure => _keys.Values.FirstOrDefault(static key => key.Failures >= FailuresTold || key.IsRefused) is { } failed
        ? $"a key of the bucket {TypedBucket.Show(failed.In.Key.Bucket)}: {failed.Failure}" : "";

    /// <summary>When to call <see cref="GoOn"/> while the link is open.</summary>
    public Instant Deadline => Instant.Min(
        Instant.Min(_nextTimeout, _resting.TryPeek(out _, out var due) ? due : Instant.Never),
        _answered.Count == 0 || HasCredit ? Instant.Never : _creditAt + TimeSpan.FromSeconds(0.001 - (_credit / bytesPerSecond)));

    private bool HasCredit => bytesPerSecond == 0 || _credit > 0;

    /// <summary>A key may have changed; false when too many wait, and the trees will have to find it.</summary>
    /// <param name="key">The key.</param>
    /// <param name="now">The current time.</param>
    /// <param name="unconditionally">Whether to send the record even if the remote owner reports having it.</param>
    public bool TryAdd(KeyIn key, Instant now, bool unconditionally = false)
    {
        if (now > LastAdded) LastAdded = now;
        if (_keys.TryGetValue(key.Key, out var known))
        {
            known.IsUnconditional |= unconditionally;
            known.ChangedAt = Instant.Min(known.ChangedAt, now);
            // It may be acceptable now.
            if (known is { IsRefused: true, IsResting: true }) Queue(known);
            return true;
        }

        if (_keys.Count >= MostKeys) return false;
        _keys.Add(key.Key, known = new Waiting(key) { Since = now, IsUnconditional = unconditionally });
        Queue(known);
        return true;
    }

    /// <summary>Whether a bucket whose keys were passed over agrees now, so that the trees must find them again.</summary>
    public bool TakeAgreed(ClusterView view) => _passedOver.RemoveWhere(bucket => peers.Abroad!.Agrees(view, bucket)) > 0;

    /// <summary>What an owner there knows of the keys that it was asked about, or of the first of them.</summary>
    public void OnOutlines(OutlineGetReply reply, Instant now)
    {
        if (!_asked.Remove(reply.Id, out var question)) return;
        if (reply.Failed) peers.OnSilent(question.Owner, now);
        for (var i = 0; i < question.Keys.Count; i++)
        {
            if (reply.Failed) Failed(question.Keys[i], $"{question.Owner} cannot read its store.", isRefused: false, now);
            else if (i < reply.Outlines.Length) _answered.Enqueue((question.Keys[i], question.Owner, reply.Outlines[i]));
            else Queue(question.Keys[i]);
        }
    }

    /// <summary>What became of a record there.</summary>
    public void OnMerged(ForwardReply reply, Instant now)
    {
        if (!_sent.Remove(reply.Id, out var sent)) return;
        _bytesUnderWay -= sent.Bytes;
        if (reply.Outcome.IsSuccess) Done(sent.Key);
        else Failed(sent.Key, reply.Outcome.Sentence, reply.Outcome is TooLarge or BadRequest, now);
    }

    /// <summary>Requeues the keys of requests that timed out or whose destination is unreachable.</summary>
    public void RetryTimedOut(Instant now)
    {
        var questions = _asked.Where(pair => now >= TimeoutOf(pair.Value) || peers.IsAway(pair.Value.Owner)).ToList();
        var records = _sent.Where(pair => now >= TimeoutOf(pair.Value) || peers.IsAway(pair.Value.Owner)).ToList();
        foreach (var (id, question) in questions)
        {
            _asked.Remove(id);
            peers.OnSilent(question.Owner, now);
            question.Keys.ForEach(Queue);
        }

        foreach (var (id, sent) in records)
        {
            _sent.Remove(id);
            _bytesUnderWay -= sent.Bytes;
            peers.OnSilent(sent.Owner, now);
            Queue(sent.Key);
        }

        var timeouts = _asked.Values.Select(TimeoutOf).Concat(_sent.Values.Select(TimeoutOf));
        _nextTimeout = timeouts.DefaultIfEmpty(Instant.Never).Min();
    }

    /// <summary>Sends and asks as much as there is room for; the link is open.</summary>
    public void GoOn(ClusterView view, Instant now, Effects effects)
    {
        if (now >= _nextTimeout) RetryTimedOut(now);
        while (_resting.TryPeek(out var rested, out var due) && due <= now)
        {
            _resting.Dequeue();
            if (rested.IsResting) Queue(rested);
        }

        Refill(now);
        while (_sent.Count < MostSent && _bytesUnderWay < NodeSettings.BackgroundBytes && HasCredit && _answered.TryDequeue(out var next))
            Give(next.Key, next.Owner, next.Theirs, view, now, effects);
        while (_queued.Count > 0 && _asked.Count < MostQuestions && _answered.Count < KeysAsked) Ask(view, now, effects);
    }

    private Instant TimeoutOf(Question question) => TimeoutOf(question.At, question.CanFailOver);

    private Instant TimeoutOf(Sent sent) => TimeoutOf(sent.At, sent.CanFailOver);

    // A request goes to an unresponsive owner only if no other is left. It then gets the full timeout, so that a slow
    // connection still makes progress.
    private Instant TimeoutOf(Instant sentAt, bool canFailOver)
    {
        var latest = sentAt + LinkPeers.Timeout;
        var transfer = TimeSpan.FromMicroseconds(_bytesUnderWay * MicrosecondsPerByte);
        return canFailOver ? Instant.Min(latest, sentAt + peers.FailoverTimeout + transfer) : latest;
    }

    private void Queue(Waiting key)
    {
        key.IsResting = false;
        _queued.Enqueue(key);
    }

    private void Rest(Waiting key, Instant until)
    {
        key.IsResting = true;
        _resting.Enqueue(key, until);
    }

    // Each try sends the record again, so the pauses grow.
    private void Failed(Waiting key, string why, bool isRefused, Instant now)
    {
        (key.Failure, key.IsRefused) = (why, isRefused);
        var pause = LinkPeers.Again * Math.Min(++key.Failures, MostPauses);
        Rest(key, now + (isRefused && key.ChangedAt == Instant.Never ? AfterRefusal : pause));
    }

    private void Done(Waiting key)
    {
        if (key.ChangedAt == Instant.Never)
        {
            _keys.Remove(key.In.Key);
            return;
        }

        (key.Since, key.Failures, key.IsRefused) = (key.ChangedAt, 0, false);
        Queue(key);
    }

    private void Ask(ClusterView view, Instant now, Effects effects)
    {
        var groups = new SortedDictionary<NodeId, List<Waiting>>();
        for (var taken = 0; taken < KeysAsked && _queued.TryDequeue(out var key); taken++)
        {
            if (IsPassedOver(key, view)) continue;
            var owner = peers.Owner(key.In.Partition, view.PropertiesOf(key.In.Key.Bucket).NVal, now);
            if (owner.IsNone) Rest(key, now + LinkPeers.Again);
            else if (!groups.TryAdd(owner, [key])) groups[owner].Add(key);
        }

        foreach (var (owner, keys) in groups)
        {
            var id = nextId();
            var question = new Question(owner, keys, now, CanFailOver: !peers.IsSilent(owner, now));
            _asked.Add(id, question);
            _nextTimeout = Instant.Min(_nextTimeout, TimeoutOf(question));
            effects.Send(owner, new OutlineGet(id, keys.Select(static key => key.In).ToImmutableArray()));
        }
    }

    private bool IsPassedOver(Waiting key, ClusterView view)
    {
        var bucket = key.In.Key.Bucket;
        var isHome = !view.PropertiesOf(bucket).Replicate;
        if (!isHome && peers.Abroad!.Agrees(view, bucket)) return false;
        if (!isHome) _passedOver.Add(bucket);
        return _keys.Remove(key.In.Key);
    }

    // Read and sent in one step.
    private void Give(Waiting key, NodeId to, Record theirs, ClusterView view, Instant now, Effects effects)
    {
        if (IsPassedOver(key, view)) return;
        key.ChangedAt = Instant.Never;
        var read = Read(key.In, key.IsUnconditional ? Record.Empty : theirs, out var isKnown);
        if (isKnown) Done(key);
        else if (read.Stored is not { Record: var record }) Rest(key, now + LinkPeers.Again);
        // What is not durable may yet vanish, and its dot be issued again.
        else if (read.Queued) Rest(key, now + UntilDurable);
        else Send(key, Destination(key, to, view, now), record, now, effects);
    }

    // The owner that returned the outline may have failed since.
    private NodeId Destination(Waiting key, NodeId owner, ClusterView view, Instant now)
    {
        if (!peers.IsSilent(owner, now)) return owner;
        var other = peers.Owner(key.In.Partition, view.PropertiesOf(key.In.Key.Bucket).NVal, now);
        return other.IsNone ? owner : other;
    }

    // A long value is read only when the other side lacks it. A store that fails must not end the step: what is noted
    // here of other keys would stand, and what was said for them be lost.
    private StoreRead Read(KeyIn key, Record theirs, out bool isKnown)
    {
        isKnown = false;
        try
        {
            var read = store.ReadOutline(key.Partition, key.Key);
            isKnown = read.Status == StoreReadStatus.Missing || (read.Stored is { Record: var mine } && theirs.Merge(mine).HasSameVersions(theirs));
            return read.IsOutline && !isKnown ? store.Read(key.Partition, key.Key) : read;
        }
        catch (StoreFailedException)
        {
            return default;
        }
    }

    private void Send(Waiting key, NodeId to, Record record, Instant now, Effects effects)
    {
        var whole = key.In.Key;
        if (whole.IsData)
        {
            record = Record.Of(DataRows.Of([new DataRow(whole.Path.ToArray(), record)]));
            whole = whole.Row([]);
        }

        var id = nextId();
        var sent = new Sent(key, to, record.Weight, now, CanFailOver: !peers.IsSilent(to, now));
        _sent.Add(id, sent);
        _bytesUnderWay += sent.Bytes;
        _nextTimeout = Instant.Min(_nextTimeout, TimeoutOf(sent));
        _credit -= sent.Bytes;
        effects.Send(to, new ForwardMerge(id, whole, record));
    }

    // A second's worth at most is caught up.
    private void Refill(Instant now)
    {
        if (now <= _creditAt) return;
        _credit = Math.Min(bytesPerSecond, _credit + ((now - _creditAt).TotalSeconds * bytesPerSecond));
        _creditAt = now;
    }

    private readonly record struct Question(NodeId Owner, List<Waiting> Keys, Instant At, bool CanFailOver);

    private readonly record struct Sent(Waiting Key, NodeId Owner, long Bytes, Instant At, bool CanFailOver);

    private sealed class Waiting(KeyIn key)
    {
        public KeyIn In { get; } = key;

        /// <summary>When the first change was that the other cluster may lack.</summary>
        public Instant Since { get; set; }

        /// <summary>When it first changed after its record was last read; <see cref="Instant.Never"/> when it has not.</summary>
        public Instant ChangedAt { get; set; } = Instant.Never;

        /// <summary>How often in a row the other cluster has not taken it.</summary>
        public int Failures { get; set; }

        /// <summary>Why not, the last time.</summary>
        public string Failure { get; set; } = "";

        /// <summary>Whether it would not again, as long as the record and its settings are the same.</summary>
        public bool IsRefused { get; set; }

        public bool IsResting { get; set; }

        /// <summary>Whether the record is sent even if the remote owner reports having it.</summary>
        public bool IsUnconditional { get; set; }
    }
}
