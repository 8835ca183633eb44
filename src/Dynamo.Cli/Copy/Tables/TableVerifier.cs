using Dynamo.Core;
using Dynamo.DynamoDb;
using Dynamo.Storage;

namespace Dynamo.Cli.Copy.Tables;

/// <summary>Compares the definitions and items of tables in both directions, without writing.</summary>
internal sealed class TableVerifier(ITableSource source, CopyTarget target, CopyOptions options, CopyReport report)
{
    private readonly StoredTables _target = new(target.Reader);
    private readonly KeyRateLimit _rate = new(options.Rate);
    private long _items;

    /// <summary>Reports each difference, and returns the number of items compared.</summary>
    /// <exception cref="CommandFailure">The source or the target has become unreachable.</exception>
    public async Task<long> Run(CancellationToken cancel)
    {
        var selection = new TableSelection(source, options, report);
        var names = await selection.ForEach(table => Compare(table, cancel), cancel);
        await selection.Try("tables", async () =>
        {
            // The listing also checks that every partition of the target has a majority.
            var inTarget = await _target.Tables(cancel);

            // A cluster may import from several endpoints.
            if (names is null || options.Tables.Count > 0 || source is DynamoDbSource) return;
            foreach (var name in inTarget.Except(names))
                if (await _target.Describe(name, cancel) is not null)
                    report.Fail(TableSelection.Subject(name), "the table exists only in the target.");
        });
        return _items;
    }

    private async Task Compare(TableDefinition table, CancellationToken cancel)
    {
        var name = options.Renaming?.Name ?? table.Name;
        var (subject, failures, items) = (TableSelection.Subject(name), report.Failures, _items);
        var copy = await _target.Describe(name, cancel)
            ?? throw new CommandFailure(ExitCode.Failure, "the table is missing in the target.");
        foreach (var difference in CopiedSettings.Differences(table, copy)) report.Fail(subject, difference);
        foreach (var difference in CopiedHistory.Differences(table, copy)) report.Fail(subject, difference);
        if (!table.Keys.SequenceEqual(copy.Keys)) return;

        var bucket = TableSelection.BucketOf(name);
        var progress = new CopyTally(bucket) { IsVerification = true };
        report.Begin(progress);
        using var inSource = new KeySpool();
        await foreach (var page in source.Scan(table, position: null, cancel))
        {
            foreach (var error in page.Errors) report.Fail(subject, error);
            List<Key> keys = [.. page.Items.Select(item => TableItems.KeyOf(copy, item))];
            foreach (var key in keys) inSource.Add(key.Name.ToArray());
            await CompareItems(copy, keys, page.Items, cancel);
            progress.Listed(keys.Count);
            report.Refresh();
        }

        await foreach (var keys in _target.Keys(StoredTables.BucketOf(copy), cancel))
        {
            keys.RemoveAll(key => inSource.Contains(key.Name.ToArray()));
            await CompareItems(copy, keys, new Item?[keys.Count], cancel);
        }

        report.Verified(new VerifiedBucket(bucket.Type, bucket.Name, _items - items, report.Failures - failures));
    }

    private async Task CompareItems(
        TableDefinition copy, List<Key> keys, IReadOnlyList<Item?> inSource, CancellationToken cancel)
    {
        _items += keys.Count;
        await _rate.Wait(keys.Count, cancel);
        var responses = new List<ReadResponse>();
        foreach (var part in keys.Chunk(StoredTables.PageKeys)) responses.AddRange(await _target.Read(part, cancel));
        foreach (var (expected, response) in inSource.Zip(responses))
        {
            var actual = StoredTables.ItemOf(response);
            var item = expected ?? actual;
            var difference = response.IsError ? $"cannot be read in the target. {response.Error}"
                : Equals(expected, actual) ? null
                : expected is not null && actual is not null ? "items differ."
                // Each side deletes expired items in its own time.
                : IsExpired(copy, item!) ? null
                : actual is null ? "missing in the target." : "only in the target.";
            if (difference is null) continue;
            report.Fail(item is null ? TableSelection.Subject(copy.Name) : TableItems.Format(copy, item), difference);
        }
    }

    // TTL ignores a time that is more than five years old.
    /// <summary>Returns whether an item's TTL has passed, so that its table may have deleted it.</summary>
    public static bool IsExpired(TableDefinition table, Item item) =>
        table.TimeToLive is { } ttl && IndexTerms.ExpiryOf(ttl, item) is { } expiry
        && expiry <= DateTimeOffset.UtcNow.ToUnixTimeSeconds()
        && expiry >= DateTimeOffset.UtcNow.AddYears(-5).ToUnixTimeSeconds();
}
