namespace Dynamo.Simulation.Tables;

/// <summary>Checks items, indexes, streams and restores, knowing only what clients sent and received.</summary>
internal sealed class TableChecker(TableJournal table)
{
    public const string Definitions = "calls use the current table";
    public const string Items = "items are strictly serializable";
    public const string Indexes = "an index has every item";
    public const string Streams = "a stream has each change exactly once";
    public const string Restores = "a restore has the state of its time";
    public const string Copies = "an accepted backup or restore completes";

    private const long SlowQuery = 400_000;

    private readonly WriteOrder _order = new(table);

    /// <summary>Adds the findings for a finished run to its journal.</summary>
    /// <param name="journal">The journal.</param>
    /// <param name="clockError">The microseconds by which a node's clock can be wrong.</param>
    public static void Check(RunJournal journal, long clockError)
    {
        foreach (var table in journal.Tables)
        {
            var checker = new TableChecker(table);
            Report(Definitions, checker.CheckInherited(journal));
            Report(Items, checker.CheckReads());
            Report(Indexes, table.Queries.SelectMany(checker.CheckQuery));
            Report(Streams, table.Streams.SelectMany(checker.CheckStream));
            Report(Restores, table.Restores.SelectMany(checker.CheckRestore));

            void Report(string name, IEnumerable<string> violations) =>
                journal.Report(name, violations.Select(violation => $"In {table}: {violation}").FirstOrDefault());
        }

        // The search can take very long to prove a violation, so it looks only for those that the others miss.
        foreach (var table in journal.Tables.Where(_ => journal.Verdict.IsClean))
            journal.Report(Items, SerializabilityChecker.Check([.. HistoryOf(table)], clockError));
    }

    // An item may expire only if TTL was enabled after its write began. An index query reads each item on its own.
    private static IEnumerable<MapOperation> HistoryOf(TableJournal table) => table.Operations
        .Select(operation => table.Expiry.Exists(period => period.Ended > operation.Began) ? operation
            : operation with { Accesses = [.. operation.Accesses.Select(static access => access with { Ttl = 0 })] })
        .Concat(table.Queries.SelectMany(
            static query => query.Read.Accesses.Select(item => query.Read with { Accesses = [item] })));

    private IEnumerable<string> CheckInherited(RunJournal journal) =>
        from write in journal.Tables.SelectMany(static earlier => earlier.Operations)
        where table.Inherited.Contains(write.Id) && write.Ended < table.Life.Requested
        select $"A scan returned the item of {write}, which ended before the table was created.";

    private IEnumerable<string> CheckReads() =>
        from read in table.Operations
        where read.IsRead
        from key in read.Range is { } range ? _order.Keys.Where(range.Contains) : read.Accesses.Select(item => item.Key)
        let value = read.Accesses.FirstOrDefault(item => item.Key == key)?.Value ?? 0
        where !_order.Candidates(key, read.Began, read.Ended).Contains(value)
        select $"{key} did not have the value {value} during {read}.";

    private IEnumerable<string> CheckQuery(IndexResult query)
    {
        var (index, group, read) = query;
        List<string> keys = [.. read.Accesses.Select(static item => item.Key)];
        List<string> places = [.. read.Accesses.Select(static item => ItemNames.RankOf(item.Value) + item.Key)];
        if (!places.SequenceEqual(places.Distinct().Order(StringComparer.Ordinal))
            || (!query.IsPaged && keys.Distinct().Count() < keys.Count))
            yield return $"The index query {read} returned items twice or out of order.";
        if (read.Accesses.Any(item => ItemNames.GroupOf(item.Value) != group))
            yield return $"The index query {read} returned an item that is not {group}.";
        foreach (var key in _order.Keys.Except(keys))
        {
            var values = _order.Candidates(key, read.Began, read.Ended).ToList();
            if (values.TrueForAll(value => IsIndexed(_order.AuthorOf(key, value))) && !MayEscape(values))
                yield return $"{key} is {group}, but is missing from the index query {read}.";
        }

        // These are the limits that the manual states for an item whose index sort key changes.
        bool MayEscape(List<long> values) => values.DistinctBy(ItemNames.RankOf).Count() > 1
            && (query.IsPaged || (values.Count > 2 && read.Ended - read.Began >= SlowQuery));

        // Until the upgrade is finalized, a write that times out may take effect behind the backfill.
        bool IsIndexed(KeyWrite? write) => write is not null && ItemNames.GroupOf(write.Value) == group
            && (!index.PrecedesUpgrade || write.Call.Outcome == RegisterOutcome.Ok || write.Call.Began >= index.From
                || write.AppliedBy < index.Requested);
    }

    private IEnumerable<string> CheckStream(StreamJournal stream)
    {
        var records = stream.Records.ToLookup(static record => record.Key);
        return _order.Keys.Union(records.Select(static key => key.Key))
            .SelectMany(key => CheckRecords(stream.Life, key, [.. records[key]]))
            .Select(violation => $"{stream.Arn} {violation}");
    }

    private IEnumerable<string> CheckRecords(Lifetime stream, string key, List<ChangeRecord> records)
    {
        List<KeyWrite> published = [];
        foreach (var record in records.Where(static record => record.New != 0))
        {
            if (_order.AuthorOf(key, record.New) is not { } write) yield return $"has {record}, which was not written.";
            else if (published.Contains(write)) yield return $"has {record} twice.";
            else if (write.AppliedBy < stream.Requested) yield return $"has {record}, which is older than the stream.";
            else if (published.Exists(other => write.AppliedBy < other.Call.Began)) yield return $"has {record} late.";
            else published.Add(write);
        }

        foreach (var write in _order.Of(key).Where(write => write.Value != 0 && IsDue(write)).Except(published))
            yield return $"lacks the change of {key} by {write.Call}.";
        foreach (var (earlier, later) in records.Zip(records.Skip(1)))
            if (earlier.New != later.Old && !MayEscape(later.Old)) yield return $"has {later} after {earlier}.";
        foreach (var record in records.Where(static record => record.New == 0))
        {
            var isExplained = _order.AuthorOf(key, record.Old) is { } put && (record.IsExpiry
                ? put.Access.Ttl > 0
                : _order.Of(key).Any(delete => delete.Value == 0 && delete.AppliedBy >= put.Call.Began));
            if (!isExplained) yield return $"has {record}, which no client has caused.";
        }

        // No later record would show that the last delete is missing.
        if (records is [.., { New: not 0 } last] && published is [.., var final] && !MayEscape(0)
            && _order.Of(key).Any(write => IsDue(write) && write.Call.Began > final.AppliedBy))
            yield return $"lacks the delete after {last}.";

        bool IsDue(KeyWrite write) => stream.Covers(write.Call) && write.AppliedBy < stream.Until;

        // A write that overlaps the start or the end of the stream need not be captured.
        bool MayEscape(long value) => _order.Of(key).Any(write => (value == 0 && write.Access.Ttl > 0)
            || (write.Value == value && !stream.Covers(write.Call) && write.AppliedBy >= stream.Requested
                && write.Call.Began <= stream.Ended));
    }

    private IEnumerable<string> CheckRestore(RestoreResult restore)
    {
        var included = restore.Items.Values.ToHashSet();
        foreach (var key in _order.Keys.Union(restore.Items.Keys))
        {
            var value = restore.Items.GetValueOrDefault(key);
            var allowed = _order.Candidates(key, restore.From, restore.Until).ToList();
            if (!allowed.Contains(value))
                yield return $"{restore} has {key}={value} instead of {string.Join(" or ", allowed.Distinct())}.";
            else if (!_order.Candidates(key, restore.From, restore.Until, included).Contains(value))
                yield return $"{restore} has {key}={value}, but also a part of a transaction that replaced it.";
        }
    }
}
