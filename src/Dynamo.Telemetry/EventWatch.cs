using System.Globalization;
using Dynamo.Core;

namespace Dynamo.Telemetry;

/// <summary>Decides which observations become lines of the log, and keeps it quiet.</summary>
/// <remarks>
/// What comes singly is said at once. What may come by the thousand is said once, and while it goes on once a minute with how
/// often it was: refused hints by owner, refused requests, damaged records, mended indexes and keys with many siblings by bucket. Not thread-safe.
/// </remarks>
internal sealed class EventWatch(string node, Action<NodeEvent> say, TimeProvider time)
{
    private const int MaxSubjects = 256;
    private static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);
    private readonly SortedDictionary<(string Event, string Subject), Storm> _storms = [];
    private string? _storeError;

    // A link that has just been made, or a node that has just started, has not heard the other cluster yet.
    private static readonly TimeSpan AwayFor = TimeSpan.FromSeconds(10);
    private long? _awaySince;
    private bool _isAwaySaid;
    private ClusterView? _view;
    private long _lookedAt = time.GetTimestamp();

    /// <summary>Whether an observation may become a line; the many that do not are passed over before anything is locked.</summary>
    public static bool Concerns(Observation observation) => observation switch
    {
        Observation.RequestEnded { Outcome: Overloaded } => true,
        Observation.RequestEnded => false,
        _ => true,
    };

    /// <summary>Something was observed.</summary>
    public void On(Observation observation)
    {
        switch (observation)
        {
            case Observation.ReachabilityChanged { Reachable: true } seen:
                say(new NodeEvent(EventLevel.Info, EventNames.NodeReachable, "dynamo.ring", $"{seen.Node} is reachable.",
                    ("node", node), ("peer", seen.Node)));
                break;
            case Observation.ReachabilityChanged lost:
                say(new NodeEvent(EventLevel.Warning, EventNames.NodeUnreachable, "dynamo.ring", $"{lost.Node} is unreachable.",
                    ("node", node), ("peer", lost.Node)));
                break;
            case Observation.ClockCompared { IsNews: true } clock:
                say(new NodeEvent(
                    clock.IsOff ? EventLevel.Warning : EventLevel.Info, clock.IsOff ? EventNames.ClockOff : EventNames.ClockRight, "dynamo.ring",
                    !clock.IsOff ? $"{clock.Node}'s clock agrees with {node}'s again."
                        : $"{clock.Node}'s clock is {clock.Ahead.Duration().TotalSeconds:0} s {(clock.Ahead > TimeSpan.Zero ? "ahead of" : "behind")} {node}'s, more than clocks may differ.",
                    ("node", node), ("peer", clock.Node), ("ahead_seconds", Math.Round(clock.Ahead.TotalSeconds, 3))));
                break;
            case Observation.RepairEnded repair:
                say(new NodeEvent(
                    repair.Failed == 0 ? EventLevel.Info : EventLevel.Warning, EventNames.RepairEnded, "dynamo.anti-entropy",
                    repair.Failed == 0 ? $"The repair has ended; {repair.KeysRepaired} keys were repaired."
                        : $"The repair has ended; {repair.KeysRepaired} keys were repaired, and {repair.Failed} exchanges failed: ask for it again.",
                    ("node", node), ("pairs", repair.Pairs), ("keys_repaired", repair.KeysRepaired), ("failed", repair.Failed)));
                break;
            case Observation.TransfersLeft { Pairs: 0 }:
                say(new NodeEvent(EventLevel.Info, EventNames.TransfersDone, "dynamo.ring",
                    "This node has copied, or handed over, all that the change of the ring asks of it.", ("node", node)));
                break;
            case Observation.RecordMended mended:
                say(new NodeEvent(EventLevel.Info, EventNames.RecordMended, "dynamo.store",
                    "A sound record has taken the place of a damaged one.", ("node", node), ("partition", mended.Partition.Index)));
                break;
            case Observation.IndexMended mended:
                Count(EventNames.IndexMended, TypedBucket.Show(mended.Key.Bucket));
                break;
            case Observation.CorruptRecord damaged:
                Count(EventNames.RecordDamaged, damaged.Partition.Index.ToString(CultureInfo.InvariantCulture));
                break;
            case Observation.HintRefused refused:
                Count(EventNames.HintsRefused, refused.Owner.Name);
                break;
            case Observation.ManySiblings many:
                Count(EventNames.ManySiblings, TypedBucket.Show(many.Key.Bucket));
                break;
            case Observation.RequestEnded { Outcome: Overloaded } or Observation.Shed { Where: ShedPlace.Door or ShedPlace.Forwarded }:
                Count(EventNames.RequestsRejected, "");
                break;
        }
    }

    /// <summary>The cluster as the node sees it from now on.</summary>
    public void On(ClusterView view)
    {
        var (before, clock) = (_view?.Rings, _view?.Clock ?? ClockVerdict.Trusted);
        _view = view;
        if (view.Clock.IsWrong != clock.IsWrong)
            say(view.Clock.IsWrong
                ? new NodeEvent(EventLevel.Error, EventNames.ClockOff, "dynamo.ring",
                    $"{view.Clock.Doubt} It takes no requests and lets go of nothing: set its clock right, and start it again.", ("node", node), ("peer", node))
                : new NodeEvent(EventLevel.Info, EventNames.ClockRight, "dynamo.ring", $"{node}'s clock agrees with most members' again.", ("node", node), ("peer", node)));
        if (before is null || view.Rings is not { } now) return;
        if (now.Next is { } next && before.Next?.Digest != next.Digest && before.Settled.Digest != next.Digest)
            say(new NodeEvent(EventLevel.Info, EventNames.ChangeCommitted, "dynamo.ring",
                $"A change of the membership is under way, to ring {next.Number} of {next.Members.Length} nodes.",
                ("node", node), ("ring", next.Number), ("members", next.Members.Length)));
        if (now.Settled.Digest != before.Settled.Digest)
            say(new NodeEvent(EventLevel.Info, EventNames.ChangeSettled, "dynamo.ring",
                $"Ring {now.Settled.Number} of {now.Settled.Members.Length} nodes is settled: every node works by it.",
                ("node", node), ("ring", now.Settled.Number), ("members", now.Settled.Members.Length)));
        if (now.FormatLevel > before.FormatLevel)
            say(new NodeEvent(EventLevel.Info, EventNames.FormatBegun, "dynamo.ring",
                $"Every member knows the formats of level {now.FormatLevel}: they are in use, and no older version can serve here any more.",
                ("node", node), ("level", now.FormatLevel)));
        foreach (var silent in now.Unsaid.Intersect(now.Newcomers).Except(before.Unsaid))
            say(new NodeEvent(EventLevel.Warning, EventNames.NotLetIn, "dynamo.ring",
                $"{silent} is to join and has not said that it knows the formats of level {now.FormatLevel}, which are in use: "
                + "it is not running, or its version is older than this cluster's.",
                ("node", node), ("peer", silent), ("level", now.FormatLevel)));
    }

    /// <summary>How the link with another cluster stands; null when there is none. It is told about once a second.</summary>
    public void On(LinkProgress? link)
    {
        if (link is not { Problem.Length: > 0 })
        {
            if (_isAwaySaid && link is not null)
                say(new NodeEvent(EventLevel.Info, EventNames.LinkedClusterBack, "dynamo.link", $"What is written here goes on to {link.Name} again.",
                    ("node", node), ("linked", link.Name)));
            (_awaySince, _isAwaySaid) = (null, false);
            return;
        }

        _awaySince ??= time.GetTimestamp();
        if (_isAwaySaid || time.GetElapsedTime(_awaySince.Value) < AwayFor) return;
        _isAwaySaid = true;
        say(new NodeEvent(EventLevel.Warning, EventNames.LinkedClusterAway, "dynamo.link", $"Writes wait for {link.Name}. {link.Problem}",
            ("node", node), ("linked", link.Name)));
    }

    /// <summary>Looks, at most once a second, whether the store has failed or recovered and which storms have gone on.</summary>
    /// <param name="storeError">null while the store works, else one sentence.</param>
    public void Check(string? storeError)
    {
        if (storeError != _storeError)
        {
            _storeError = storeError;
            say(storeError is null
                ? new NodeEvent(EventLevel.Info, EventNames.StoreRecovered, "dynamo.store", "The store works again.", ("node", node))
                : new NodeEvent(EventLevel.Error, EventNames.StoreFailed, "dynamo.store", storeError, ("node", node)));
        }

        if (_storms.Count == 0 || time.GetElapsedTime(_lookedAt) < TimeSpan.FromSeconds(1)) return;
        _lookedAt = time.GetTimestamp();
        foreach (var (key, storm) in _storms.ToArray())
        {
            if (time.GetElapsedTime(storm.SaidAt) < Pause) continue;
            if (storm.Times == 0) _storms.Remove(key);
            else Report(key.Event, key.Subject, storm);
        }
    }

    private void Count(string name, string subject)
    {
        if (!_storms.TryGetValue((name, subject), out var storm))
        {
            if (_storms.Count >= MaxSubjects) return;
            _storms.Add((name, subject), storm = new Storm { Times = 1 });
            Report(name, subject, storm);
            return;
        }

        storm.Times++;
    }

    private void Report(string name, string subject, Storm storm)
    {
        var times = storm.Times;
        storm.Times = 0;
        storm.SaidAt = time.GetTimestamp();
        say(name switch
        {
            EventNames.HintsRefused => new NodeEvent(EventLevel.Warning, name, "dynamo.handoff",
                $"Hints for {subject} are refused: this node holds as many as it may.", ("node", node), ("owner", subject), ("times", times)),
            EventNames.RecordDamaged => new NodeEvent(EventLevel.Error, name, "dynamo.store",
                $"Records of partition {subject} failed their checksum: they are not served, and repaired from the other owners.",
                ("node", node), ("partition", subject), ("times", times)),
            EventNames.IndexMended => new NodeEvent(EventLevel.Warning, name, "dynamo.store",
                $"The index did not agree with records of bucket {subject}, and does now.", ("node", node), ("bucket", subject), ("times", times)),
            EventNames.ManySiblings => new NodeEvent(EventLevel.Warning, name, "dynamo.requests",
                $"Keys of bucket {subject} have more siblings than is good: an application writes without reading first.",
                ("node", node), ("bucket", subject), ("times", times)),
            _ => new NodeEvent(EventLevel.Warning, name, "dynamo.requests",
                "Requests are refused: more come than the node can answer in time.", ("node", node), ("times", times)),
        });
    }

    private sealed class Storm
    {
        public long SaidAt { get; set; }
        public long Times { get; set; }
    }
}
