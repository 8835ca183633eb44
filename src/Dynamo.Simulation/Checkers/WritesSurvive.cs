using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>
/// An acknowledged write is there at the end, or somebody who had read it has replaced it; so is every version that a client was shown.
/// </summary>
/// <remarks>
/// Excused is what faults destroyed: the last durable copy of it, on a wiped disk or in a damaged row. Where nodes have buffers, so is
/// what never was durable, unless its client asked for a durable copy.
/// In buckets that resolve by time a later version counts as a replacement, which is what such buckets lose; it may come while the
/// version that it replaces is on its way to the disks, where that is then never seen.
/// </remarks>
public sealed class AcknowledgedWritesSurvive : Checker
{
    /// <inheritdoc/>
    public override string Name => "acknowledged writes survive";

    /// <inheritdoc/>
    public override void Check(RunHistory history, Verdict verdict)
    {
        foreach (var key in history.Keys)
        {
            var model = new CausalModel(key);
            foreach (var write in key.Operations)
            {
                if (!write.IsAcknowledgedWrite) continue;
                var own = model.Own(write);
                if (own.Any(model.Survives)) continue;
                if (own.Count == 0 && key.LastWriteWins && write.DurableAt > 0) continue;
                if (history.IsBuffered && write.Needed == 0 && !own.Any(static version => version.WasDurable)) continue;
                verdict.Lost++;
                verdict.Add(this, own.Count == 0
                    ? $"{write} was acknowledged and never durable."
                    : $"{write}, {own[0]}, was acknowledged and is neither there nor replaced.");
            }

            foreach (var version in key.Versions)
            {
                if (!version.WasShown || model.Survives(version) || (history.IsBuffered && !version.WasDurable)) continue;
                verdict.Lost++;
                verdict.Add(this, $"{version} of {key.Key} was shown to a client and is neither there nor replaced.");
            }
        }
    }
}

/// <summary>An acknowledged put or delete was durable at as many nodes as it asked for when its client was told, fallbacks included.</summary>
public sealed class AcknowledgedWritesAreDurable : Checker
{
    /// <inheritdoc/>
    public override string Name => "acknowledged writes are durable";

    /// <inheritdoc/>
    public override void Check(RunHistory history, Verdict verdict)
    {
        foreach (var write in history.Operations)
            if (write is { IsAcknowledgedWrite: true, Kind: not OperationKind.Increment } && write.DurableAt < write.Needed)
                verdict.Add(this, $"{write} asked for {write.Needed} nodes and was durable at {write.DurableAt} when it was acknowledged.");
    }
}

/// <summary>
/// The value of an acknowledged put is there at the end, unless somebody who had seen it has replaced it, its time is over, or faults
/// took as many copies as it was acknowledged by.
/// </summary>
/// <remarks>Judged by what clients sent, saw and were told, and nothing else (<see cref="ClientsView"/>).</remarks>
public sealed class AcknowledgedValuesStay : Checker
{
    /// <inheritdoc/>
    public override string Name => "acknowledged values stay";

    /// <inheritdoc/>
    public override void Check(RunHistory history, Verdict verdict)
    {
        foreach (var key in history.Keys)
        {
            var view = new ClientsView(key);
            if (view.AtTheEnd is not { } end) continue;
            var mayBeGone = view.MayBeGone();
            foreach (var put in key.Operations)
            {
                if (put.Kind != OperationKind.Put || !put.IsAcknowledgedWrite || end.Contains(put.Id) || mayBeGone.Contains(put.Id)) continue;
                verdict.Lost++;
                verdict.Add(this, $"{put} was acknowledged, and its value is gone though nobody who had seen it has replaced it.");
            }
        }
    }
}

/// <summary>
/// Where time decides, a write that was acknowledged before another one began never outlives that one, if it was acknowledged, too.
/// </summary>
/// <remarks>Before means for every clock of the cluster, however wrong they stand.</remarks>
public sealed class LatestWriteWins : Checker
{
    /// <inheritdoc/>
    public override string Name => "the latest write wins";

    /// <inheritdoc/>
    public override void Check(RunHistory history, Verdict verdict)
    {
        foreach (var key in history.Keys)
        {
            if (!key.LastWriteWins) continue;
            var view = new ClientsView(key);
            foreach (var put in key.Operations)
            {
                if (put.Kind != OperationKind.Put || view.AtTheEnd?.Contains(put.Id) != true) continue;
                if (key.Operations.Find(write => write.IsAcknowledgedWrite && ClientsView.IsSurelyLater(write, put) && view.IsKept(write))
                    is not { } later) continue;
                verdict.Resurrected++;
                verdict.Add(this, $"The value of {put} is there, though {later} came after it.");
            }
        }
    }
}

/// <summary>A dot stands for one version, everywhere and for ever; and one put makes no more versions than it was tried times.</summary>
public sealed class DotsAreIssuedOnce : Checker
{
    /// <inheritdoc/>
    public override string Name => "dots are issued once";

    /// <inheritdoc/>
    public override void Check(RunHistory history, Verdict verdict)
    {
        foreach (var key in history.AllKeys)
        {
            foreach (var (first, second) in key.Disputes)
                verdict.Add(this, $"{first.Dot} of {key.Key} stands for value {Operation.IdOf(first.Value)} "
                    + $"and for value {Operation.IdOf(second.Value)}.");
            // A disk that failed may hold what it said it does not, so that a second try elsewhere doubles it.
            if (history.WritesFailed) continue;
            var versions = key.Versions.Where(static v => v.Put > 0).ToLookup(static v => v.Put);
            foreach (var put in key.Operations.Where(static o => o.Kind == OperationKind.Put))
                if (versions[put.Id].Count() > 1 + put.Forwards)
                    verdict.Add(this, $"{put} was handed on {put.Forwards} times and was written {versions[put.Id].Count()} times.");
        }
    }
}

/// <summary>The history of the membership at the end holds what administrators have committed, each change once, and nothing else.</summary>
/// <remarks>
/// A change may be missing that was committed at a node which died for good before it had told anybody. Whether every change that
/// is there has come to its end shows in the rings, and a run in which it has not is no run that ends.
/// </remarks>
public sealed class ChangesCountOnce : Checker
{
    /// <inheritdoc/>
    public override string Name => "changes count once";

    /// <inheritdoc/>
    public override void Check(RunHistory history, Verdict verdict)
    {
        var committed = new List<MembershipChange>(history.ChangesCommitted);
        foreach (var change in history.ChangesAtTheEnd)
            if (!committed.Remove(change))
                verdict.Add(this, history.ChangesCommitted.Contains(change)
                    ? $"\"{change}\" counts more often than it was committed."
                    : $"\"{change}\" counts, and nobody has committed it.");
    }
}

/// <summary>An acknowledged increment is counted once, one that may have taken effect once or not at all, any other never.</summary>
/// <remarks>
/// The increments of a key are +1 or -1 times 1, 8, 64, ... in the order in which they began, so that a value tells of each
/// how often it is in it. What readers saw on the way need not have everything yet, but nothing twice.
/// Excused are counters of which faults destroyed the last copy of some entry, and increments that asked for no durable copy where
/// nodes have buffers.
/// </remarks>
public sealed class CountersCountOnce : Checker
{
    /// <inheritdoc/>
    public override string Name => "counters count once";

    /// <inheritdoc/>
    public override void Check(RunHistory history, Verdict verdict)
    {
        foreach (var key in history.AllKeys)
        {
            if (!key.IsCounter || key.Versions.Any(static version => version.WasDestroyed)) continue;
            ImmutableArray<Operation> increments = [.. key.Operations.Where(static o => o.Kind == OperationKind.Increment)];
            if (key.AtTheEnd.Count > 0)
                Check($"{key.Key} at the end", key.Merged.Siblings, increments, isTheEnd: true, verdict, history.IsBuffered);
            foreach (var operation in key.Operations)
                if (!operation.Shown.IsEmpty)
                    Check($"{key.Key} shown to {operation}", operation.Shown, increments, isTheEnd: false, verdict);
        }
    }

    internal void Check(
        string where, ImmutableArray<Sibling> siblings, ImmutableArray<Operation> increments, bool isTheEnd, Verdict verdict,
        bool isBuffered = false)
    {
        var value = Counter.ValueOf(siblings) ?? 0;
        var (counted, rest) = Digits.Read(value, [.. increments.Select(static o => o.Delta)]);
        foreach (var (increment, times) in increments.Zip(counted))
        {
            var least = isTheEnd && increment.Outcome is Stored && !(isBuffered && increment.Needed == 0) ? 1 : 0;
            var most = CannotTakeEffect(increment.Outcome) ? 0 : 1;
            if (times >= least && times <= most) continue;
            if (times < least) verdict.Lost++;
            verdict.Add(this, $"{where}: {increment} of {increment.Delta}, which ended with "
                + $"\"{increment.Outcome?.Sentence ?? "no answer"}\", is counted {times} times in {value}.");
        }

        if (rest != 0) verdict.Add(this, $"{where}: {value} is no sum of increments.");
    }

    /// <summary>Whether an increment that ended so is counted nowhere.</summary>
    internal static bool CannotTakeEffect(Outcome? outcome) => outcome switch
    {
        null or Stored => false,
        Unavailable unavailable => !unavailable.MayTakeEffect,
        TimedOut late => !late.MayTakeEffect,
        _ => true,
    };
}
