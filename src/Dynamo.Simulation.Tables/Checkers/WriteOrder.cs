namespace Dynamo.Simulation.Tables;

/// <summary>The order of a table's writes, as far as the times of calls and responses prove it.</summary>
internal sealed class WriteOrder
{
    private readonly ILookup<string, KeyWrite> _writes;

    public WriteOrder(TableJournal table)
    {
        var seen = table.Operations.Where(static operation => operation.IsRead)
            .SelectMany(static read => read.Accesses.Select(access => (access.Value, read.Ended)))
            .Concat(table.Streams.SelectMany(static stream => stream.Records)
                .Select(static record => (Value: record.New, Ended: record.ReceivedAt)))
            .ToLookup(static read => read.Value, static read => read.Ended);
        _writes = (
            from write in table.Operations
            where write.Outcome is RegisterOutcome.Ok or RegisterOutcome.Unknown
            let appliedBy = seen[write.Id].Append(write.Outcome == RegisterOutcome.Ok ? write.Ended : long.MaxValue)
                .Min()
            from access in write.Accesses
            where access.Kind is AccessKind.Put or AccessKind.Delete
            select new KeyWrite(write, access, appliedBy)).ToLookup(static write => write.Access.Key);
    }

    public IEnumerable<string> Keys => _writes.Select(static key => key.Key);

    /// <summary>Returns the writes of a key that may have taken effect.</summary>
    public IEnumerable<KeyWrite> Of(string key) => _writes[key];

    /// <summary>Returns the put that has stored a value, or null if none can have.</summary>
    public KeyWrite? AuthorOf(string key, long value) =>
        value == 0 ? null : Of(key).FirstOrDefault(write => write.Value == value);

    /// <summary>Returns the values that a key may have had at some time in a period.</summary>
    /// <param name="key">The key.</param>
    /// <param name="from">The start of the period.</param>
    /// <param name="until">Its end.</param>
    /// <param name="applied">The ids of further writes that are known to have taken effect, or null.</param>
    public IEnumerable<long> Candidates(string key, long from, long until, IReadOnlySet<long>? applied = null)
    {
        var replacedBefore = Of(key).Where(write => write.AppliedBy < from || applied?.Contains(write.Call.Id) == true)
            .Max(static write => (long?)write.Call.Began);
        if (replacedBefore is null) yield return 0;
        foreach (var write in Of(key).Where(write => write.Call.Began <= until && !(write.AppliedBy < replacedBefore)))
        {
            yield return write.Value;
            if (write.Access.Ttl > 0) yield return 0;
        }
    }
}

/// <summary>A put or delete of one key.</summary>
/// <param name="Call">The write or transaction.</param>
/// <param name="Access">Its part for the key.</param>
/// <param name="AppliedBy">The time at which it was first acknowledged or read; unlimited if it never was.</param>
internal sealed record KeyWrite(MapOperation Call, KeyAccess Access, long AppliedBy)
{
    public long Value => Access.Kind == AccessKind.Put ? Call.Id : 0;
}
