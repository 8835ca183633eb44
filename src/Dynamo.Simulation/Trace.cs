using System.Globalization;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>The events of a run, combined into one hash and optionally written as text.</summary>
/// <remarks>The hash uses only values that are the same in every process, and never the trace text.</remarks>
public sealed class Trace
{
    private readonly TextWriter? _output;
    private ulong _hash = 0x9E3779B97F4A7C15;

    /// <summary>Creates an empty trace.</summary>
    /// <param name="story">Receives a line for each notable event; null for no text output.</param>
    public Trace(TextWriter? story) => _output = story;

    /// <summary>The hash of the run so far, as 16 hexadecimal digits.</summary>
    public string Hash => _hash.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>Whether text output is enabled. Check it before formatting a line.</summary>
    public bool Tells => _output is not null;

    /// <summary>Adds an event to the hash.</summary>
    internal void Fold(long at, EventKind kind, int node, ulong detail)
    {
        _hash = Mix(_hash ^ (ulong)at);
        _hash = Mix(_hash ^ (((ulong)kind << 32) + (uint)node) ^ (detail * 0xBF58476D1CE4E5B9));
    }

    /// <summary>
    /// Writes a line of text. <paramref name="source"/> is a node, a client, or empty for a global event.
    /// </summary>
    internal void WriteLine(long at, string source, string text) => _output?.WriteLine($"{at / 1e6,12:F6}  {source,-6}  {text}");

    /// <summary>Returns a digest of a message. For types not listed here, the type name feeds the hash.</summary>
    internal static ulong Digest(Message message) => message switch
    {
        ReplicaGet m => Number(1, m.Id.Value, 0),
        ReplicaGetReply m => Number(2, m.Id.Value, Of(m.Record) + (ulong)m.Status),
        ReplicaDigest m => Number(16, m.Id.Value, 0),
        ReplicaDigestReply m => Number(17, m.Id.Value, m.Digest + (ulong)m.Status),
        ReplicaPut m => Number(3, m.Id.Value, Of(m.Record) + (ulong)m.Reason),
        ReplicaPutReply m => Number(4, m.Id.Value, (ulong)m.Refusal * 2 + (m.Durable ? 1UL : 0)),
        ForwardPut m => Number(5, m.Id.Value, 0),
        ForwardAccepted m => Number(6, m.Id.Value, 0),
        ForwardReply m => Number(7, m.Id.Value, Of(m.Outcome)),
        Ping m => Number(8, m.Number, 0),
        Pong m => Number(9, m.Number, 0),
        GossipDigest m => Number(10, m.Digest, 0),
        GossipState m => Number(11, (ulong)m.Properties.Count, m.WantsReply ? 1UL : 0),
        PropertyDigests m => Number(18, m.Digests.Aggregate(0UL, static (all, digest) => all ^ digest), (ulong)m.Digests.Length),
        ForwardIncrement m => Number(14, m.Id.Value, m.Ticket),
        IncrementTicket m => Number(15, m.Id.Value, m.Ticket),
        _ => Number(12, StableHash.Of(message.GetType().Name), 0),
    };

    /// <summary>Returns a digest of an outcome. For errors, the message text feeds the hash.</summary>
    internal static ulong Of(Outcome? outcome) => outcome switch
    {
        null => 1,
        Found found => 2 + (ulong)found.Siblings.Length + StableHash.Of(found.Context.Span),
        NotFound missing => 3 + StableHash.Of(missing.Context.Span),
        Stored stored => 4 + StableHash.Of(stored.Context.Span),
        _ => StableHash.Of(OutcomeNames.Of(outcome)),
    };

    private static ulong Of(Record record) =>
        ((ulong)(uint)record.Clock.GetHashCode() << 8) + (ulong)record.Siblings.Length;

    private static ulong Number(ulong kind, ulong id, ulong detail) => Mix((kind * 0x94D049BB133111EB) ^ id ^ (detail << 1));

    private static ulong Mix(ulong z)
    {
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        return z ^ (z >> 31);
    }
}

/// <summary>Formats events for <c>--trace</c>. Routine events, such as pings, are formatted as null.</summary>
internal static class TraceFormatter
{
    private const int MaxEntries = 20;

    public static string? Of(Message message) => message switch
    {
        ReplicaGet m => $"get {m.Key} {m.Id}",
        ReplicaGetReply { Status: StoreReadStatus.Found } m => $"{m.Id}: {Of(m.Record)}",
        ReplicaGetReply m => $"{m.Id}: {m.Status.ToString().ToLowerInvariant()}",
        ReplicaDigest m => $"get the digest of {m.Key} {m.Id}",
        ReplicaDigestReply { Status: StoreReadStatus.Found } m => $"{m.Id}: digest {m.Digest:x16}",
        ReplicaDigestReply m => $"{m.Id}: {m.Status.ToString().ToLowerInvariant()}",
        ReplicaPut { Reason: PutReason.Handoff } m => $"hinted handoff of {m.Key}: {Of(m.Record)}",
        ReplicaPut { Reason: PutReason.ReadRepair } m => $"read repair of {m.Key}: {Of(m.Record)}",
        ReplicaPut { Reason: PutReason.AntiEntropy } m => $"anti-entropy repair of {m.Key}: {Of(m.Record)}",
        LeafGet m => $"get the keys in {m.Leaves.Length} leaves of {m.Partition} {m.Id}",
        LeafGetReply m => $"{m.Id}: {m.Entries.Length} keys",
        ReapAsk { Items.IsEmpty: false } m => $"to reap {string.Join(", ", m.Items.Select(static i => i.Key))}: {m.Stage}? {m.Id}",
        ReapReply { No.IsEmpty: false } m => $"{m.Id}: no",
        ReplicaPut m when m.IntendedFor.IsNone => $"store {m.Key}: {Of(m.Record)} {m.Id}",
        ReplicaPut m => $"keep {m.Key} for {m.IntendedFor}: {Of(m.Record)} {m.Id}",
        ReplicaPutReply { Refusal: not WriteRefusal.None } m => $"{m.Id}: rejected, {m.Refusal}",
        ReplicaPutReply m => $"{m.Id}: {(m.Durable ? "durable" : "applied")}{(m.IntendedFor.IsNone ? "" : $" for {m.IntendedFor}")}",
        ForwardPut m => $"coordinate a write of {m.Request.Key} {m.Id}",
        ForwardIncrement { Ticket: 0 } m => $"request a ticket to increment {m.Request.Key} {m.Id}",
        ForwardIncrement m => $"add {m.Request.Delta} to {m.Request.Key} {m.Id}",
        IncrementTicket m => $"{m.Id}: ticket granted",
        ForwardAccepted m => $"{m.Id}: accepted",
        ForwardReply m => $"{m.Id}: {m.Outcome.Sentence}",
        _ => null,
    };

    public static string? Of(Observation observation) => observation switch
    {
        Observation.ReachabilityChanged { Reachable: true } seen => $"reaches {seen.Node}",
        Observation.ReachabilityChanged seen => $"cannot reach {seen.Node}",
        Observation.HintStored stored => $"keeps a hint for {stored.Owner}",
        Observation.HintRefused refused => $"rejects a hint for {refused.Owner}: it has too many",
        Observation.HintDelivered delivered => $"delivered a hint to {delivered.Owner}",
        Observation.ReadRepaired repaired => $"repairs {repaired.Key} at {repaired.Replica}",
        Observation.Reaped reaped => $"has reaped {reaped.Keys} keys",
        Observation.ExchangeEnded { Differing: > 0 } ended =>
            $"has compared {ended.Partition} with {ended.Peer}: {ended.Differing} differed, {ended.Repaired} agree now",
        Observation.CorruptRecord corrupt => $"finds {corrupt.Key} damaged",
        Observation.GenerationBegan began => $"begins generation {began.Generation & 0xFFFF:x4} of {began.Partition}: {began.Reason}",
        Observation.StoreFailed failed => $"store: {failed.Reason}",
        _ => null,
    };

    public static string? Of(StoreChange change) => change switch
    {
        StoreChange.PutRecord put => $"writes {put.Key}: {Of(put.Stored.Record)}",
        StoreChange.RemoveRecord remove => $"removes {remove.Key}",
        StoreChange.PutHint { Hint: var hint } => $"writes a hint for {hint.Owner}, {hint.Key}: {Of(hint.Stored.Record)}",
        StoreChange.RemoveHint remove => $"removes the hint for {remove.Owner}, {remove.Key}",
        StoreChange.PutLease put => $"leases {put.Partition} up to {put.Lease.LeasedUpTo}",
        _ => null,
    };

    public static string Of(Record record) => record.Rows is { } rows
        ? $"{rows.Items.Length} rows: {List(rows.Items.Select(static row => $"{NameOf(row.Path)} {Of(row.Record)}"))}"
        : $"[{string.Join("; ", record.Siblings.Select(Of))}] {record.Clock}";

    private static string List(IEnumerable<string> places) => string.Join(", ", places.Take(MaxEntries));

    private static string NameOf(byte[] path) =>
        DataPath.TryRead(path, out var known) ? known.ToString() : Convert.ToHexString(path);

    public static string Of(Sibling sibling) =>
        sibling.IsTombstone ? $"deleted {sibling.Dot}"
        : CounterEntry.TryRead(sibling.Value, out var entry) ? $"count {entry} {sibling.Dot}"
        : $"value {Operation.IdOf(sibling.Value)} {sibling.Dot}";

    public static string Of(DataOperation operation) => operation.Steps.IsEmpty ? "get"
        : List(operation.Steps.Select(static step =>
            $"{(step.IsRemove ? "remove" : "put")} {step.Path}{(step.Delta == 0 ? "" : $" {step.Delta}")} {step.Text}".TrimEnd()))
            + (operation.Given is { } seen ? $", having seen what was there at {seen.From / 1e6:F3}" : "");

    public static string Of(ObservedData seen) =>
        $"{seen.Entries.Count} places: {List(seen.Entries.Select(static place => $"{place.Key} {place.Value}".TrimEnd()))}";

    public static string Of(Outcome? outcome) => outcome switch
    {
        null => "no response: the node is down",
        Found found => $"found {string.Join(", ", found.Siblings.Select(Of))}",
        _ => outcome.Sentence,
    };
}
