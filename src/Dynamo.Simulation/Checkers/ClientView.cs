using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>A black-box view of one key: the clients' requests, responses and contexts.</summary>
/// <remarks>
/// Contexts are opaque bytes: a client that sends one has seen the values of the response that carried it. Dots, vector
/// clocks and disks are ignored, so a bug in them cannot hide itself. Of faults, only lost copies are known.
/// </remarks>
internal sealed class ClientView
{
    private readonly KeyHistory _key;
    private readonly Dictionary<string, SortedSet<int>> _seen = new(StringComparer.Ordinal);
    private readonly long _lastClock;

    public ClientView(KeyHistory key)
    {
        _key = key;
        foreach (var operation in key.Operations.Where(static o => o.Ended is not null).OrderBy(static o => o.Ended)) RecordContext(operation);
        foreach (var last in key.Operations)
        {
            if (last is not { AtTheEnd: true, Outcome: Found or NotFound }) continue;
            FinalPuts ??= [];
            foreach (var shown in last.Shown) FinalPuts.Add(Operation.IdOf(shown.Value));
            _lastClock = Math.Max(_lastClock, last.FastestClock);
        }
    }

    /// <summary>The ids of the puts whose values are visible after healing, or null if the final read failed.</summary>
    public SortedSet<int>? FinalPuts { get; }

    /// <summary>Returns the puts whose values a client had read or written when it received this context.</summary>
    public IReadOnlyCollection<int> Seen(ReadOnlyMemory<byte> context) =>
        context.IsEmpty ? [] : _seen.GetValueOrDefault(NameOf(context)) ?? [];

    /// <summary>Returns whether a copy of a write must have survived the faults, if it was ever stored.</summary>
    /// <remarks>With write buffers, a write that no disk acknowledged may be lost at any time.</remarks>
    public bool MustSurviveFaults(Operation write) =>
        _key.KeepsWhat(write.IsAcknowledgedWrite ? write.Needed : _key.IsBuffered ? 0 : 1, write.Began);

    /// <summary>Returns the puts whose values may be absent at the end: replaced, destroyed or expired.</summary>
    public SortedSet<int> MayBeGone()
    {
        var gone = new SortedSet<int>();
        // A write starts after the values that it replaces, so iterate from newest to oldest.
        for (var i = _key.Operations.Count - 1; i >= 0; i--)
        {
            var write = _key.Operations[i];
            if (write.Kind is OperationKind.Get or OperationKind.Increment) continue;
            if (write.Kind == OperationKind.Put)
            {
                if (!MustSurviveFaults(write) || HasExpired(write)) gone.Add(write.Id);
                // A put that is neither present nor accounted for never took effect, so it replaced nothing.
                if (FinalPuts?.Contains(write.Id) != true && !gone.Contains(write.Id)) continue;
            }

            gone.UnionWith(Seen(write.GivenToken));
            foreach (var put in _key.Operations)
                if (put.Kind == OperationKind.Put && put != write && MayReplaceUnseen(write, put)) gone.Add(put.Id);
        }

        return gone;
    }

    // A blind delete removes whatever its node finds. Under last-write-wins a later write replaces all others.
    private bool MayReplaceUnseen(Operation write, Operation put) =>
        (write.Kind == OperationKind.BlindDelete && !(write.IsAcknowledgedWrite && write.Ended < put.Began))
        || (_key.LastWriteWins && !IsSurelyLater(put, write));

    /// <summary>Returns whether, by every clock, a write began after another was acknowledged.</summary>
    public static bool IsSurelyLater(Operation write, Operation than) => than.IsAcknowledgedWrite && write.SlowestClock > than.FastestClock;

    private bool HasExpired(Operation put) =>
        put.Ttl is { } ttl && put.SlowestClock + (ttl.Ticks / TimeSpan.TicksPerMicrosecond) <= _lastClock;

    private void RecordContext(Operation operation)
    {
        var token = WorkloadClient.TokenOf(operation.Outcome);
        if (token.IsEmpty) return;
        var name = NameOf(token);
        if (!_seen.TryGetValue(name, out var seen)) _seen.Add(name, seen = []);
        foreach (var shown in operation.Shown) seen.Add(Operation.IdOf(shown.Value));
        if (!operation.IsAcknowledgedWrite) return;
        // A write's returned context covers the context that was sent, and the write itself.
        seen.UnionWith(Seen(operation.GivenToken));
        if (operation.Kind == OperationKind.Put) seen.Add(operation.Id);
    }

    private static string NameOf(ReadOnlyMemory<byte> context) => Convert.ToBase64String(context.Span);
}
