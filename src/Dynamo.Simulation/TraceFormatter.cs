using Dynamo.Core;
using Dynamo.Core.Consensus;
using Dynamo.Core.Coordination;
using Dynamo.Core.Replication;

namespace Dynamo.Simulation;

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
        ReapRequest { Items.IsEmpty: false } m => $"to reap {string.Join(", ", m.Items.Select(static i => i.Key))}: {m.Stage}? {m.Id}",
        ReapReply { No.IsEmpty: false } m => $"{m.Id}: no",
        ReplicaPut m when m.IntendedFor.IsNone => $"store {m.Key}: {Of(m.Record)} {m.Id}",
        ReplicaPut m => $"keep {m.Key} for {m.IntendedFor}: {Of(m.Record)} {m.Id}",
        ReplicaPutReply { Refusal: not WriteRefusal.None } m => $"{m.Id}: rejected, {m.Refusal}",
        ReplicaPutReply m => $"{m.Id}: {(m.Durable ? "durable" : "applied")}{(m.IntendedFor.IsNone ? "" : $" for {m.IntendedFor}")}",
        ForwardIncrement { Ticket: 0 } m => $"request a ticket to increment {m.Request.Key} {m.Id}",
        ForwardIncrement m => $"add {m.Request.Delta} to {m.Request.Key} {m.Id}",
        IncrementTicket m => $"{m.Id}: ticket granted",
        ForwardReply m => $"{m.Id}: {m.Outcome.Sentence}",
        ConsistentCall m => $"execute {m.Operation.Kind} of {m.Key}{Of(m.Operation.Intent)} {m.Id}",
        ConsistentReply m => $"{m.Id}: {m.Status}{(m.Record.IsEmpty ? "" : $" {Of(m.Record)}")}",
        PublishChanges m => $"publish the changes of {m.Key} up to {new Ballot(m.Version)}",
        RangeCheck m => $"compare a range of {m.Count} rows in epoch {m.Epoch} {m.Id}",
        RangeCheckReply m => $"{m.Id}: {m.Result}, {m.Rows.Length} rows",
        ClearChanges m => $"clear {string.Join(", ", m.Keys.Select(static key => key.Key))} {m.Id}",
        AcceptClears m => "accept the clears of "
            + $"{string.Join(", ", m.Clears.Select(static c => $"{c.Published.Key} at {c.Chosen.Next()}"))} {m.Id}",
        PaxosPrepare m => $"prepare {m.Key} at {m.Ballot} {m.Id}",
        PaxosAccept m => $"accept {m.Key} at {m.Ballot}: {Of(m.Record)} {m.Id}",
        VoteRequests or VoteReplies => string.Join("; ", VoteBatcher.PartsOf(message).Select(Of)),
        PaxosRead m => $"read {m.Key} in epoch {m.Epoch} {m.Id}",
        PaxosReply m => $"{m.Id}: {m.Vote}, promised {m.Promised}, accepted {m.Accepted}",
        TombstoneRemove m => $"remove the tombstones of {string.Join(", ", m.Tombstones.Select(static t => t.Key))}",
        _ => null,
    };

    public static string? Of(Observation observation) => observation switch
    {
        Observation.HealthReported { Component: Healer.Component } healing =>
            $"reports on healing: {string.Join(' ', healing.Findings.Select(static finding => finding.Cause))}",
        Observation.ReachabilityChanged { Reachable: true } seen => $"reaches {seen.Node}",
        Observation.ReachabilityChanged seen => $"cannot reach {seen.Node}",
        Observation.HintStored stored => $"keeps a hint for {stored.Owner}",
        Observation.HintRefused refused => $"rejects a hint for {refused.Owner}: it has too many",
        Observation.HintDelivered delivered => $"delivered a hint to {delivered.Owner}",
        Observation.ReadRepaired repaired => $"repairs {repaired.Key} at {repaired.Replica}",
        Observation.Reaped reaped => $"has reaped {reaped.Keys} keys",
        Observation.ExchangeEnded { Differing: > 0 } ended =>
            $"has compared {ended.Partition} with {ended.Peer}: {ended.Differing} differed, {ended.Repaired} agree now",
        Observation.CorruptRecord corrupt => $"finds {corrupt.Key} corrupt",
        Observation.GenerationBegan began => $"begins generation {began.Generation & 0xFFFF:x4} of {began.Partition}: {began.Reason}",
        Observation.StoreRolledBack rollback => $"learns from {rollback.Witness} that its store was rolled back",
        Observation.StoreFailed failed => $"store: {failed.Reason}",
        _ => null,
    };

    public static string? Of(StoreChange change) => change switch
    {
        StoreChange.PutRecord put when ConsistentRow.Of(put.Stored) is { Exists: true } row =>
            $"writes {put.Key}: promised {row.Promised}, accepted {row.Accepted}: {Of(row.Record)}",
        StoreChange.PutMetadata put when GroupState.Decode(put.Bytes.Span) is { Report: var report } state =>
            $"writes {put.Name}: {report.Role} in {report.Configuration}, floor {state.Floor}",
        StoreChange.PutRecord put => $"writes {put.Key}: {Of(put.Stored.Record)}",
        StoreChange.RemoveRecord remove => $"removes {remove.Key}",
        StoreChange.PutHint { Hint: var hint } => $"writes a hint for {hint.Owner}, {hint.Key}: {Of(hint.Stored.Record)}",
        StoreChange.RemoveHint remove => $"removes the hint for {remove.Owner}, {remove.Key}",
        StoreChange.PutLease put => $"leases {put.Partition} up to {put.Lease.LeasedUpTo}",
        _ => null,
    };

    public static string Of(Record record) => record.Rows is { } rows
        ? $"{rows.Items.Length} rows: {List(rows.Items.Select(static row => $"{NameOf(row.Path)} {Of(row.Record)}"))}"
        : $"[{string.Join("; ", record.Siblings.Select(Of))}] {record.Clock}{Of(record.Intent)}"
            + (record.Changes.IsEmpty ? "" : $", {record.Changes.Length} pending changes");

    private static string Of(Intent? intent) => intent is null ? ""
        : $", intent {new Ballot(intent.Id)} of attempt {intent.Attempt:x16}{(intent.RecordKey is { } key ? $" in {key}" : "")}";

    private static string List(IEnumerable<string> entries) => string.Join(", ", entries.Take(MaxEntries));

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
        $"{seen.Entries.Count} entries: {List(seen.Entries.Select(static entry => $"{entry.Key} {entry.Value}".TrimEnd()))}";

    public static string Of(Outcome? outcome) => outcome switch
    {
        null => "no response: the node is down",
        Found found => $"found {string.Join(", ", found.Siblings.Select(Of))}",
        _ => outcome.Sentence,
    };
}
