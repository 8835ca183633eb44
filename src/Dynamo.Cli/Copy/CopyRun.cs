using System.Globalization;
using Dynamo.Cli.Copy.Tables;
using Dynamo.Core;
using Dynamo.Storage;

namespace Dynamo.Cli.Copy;

/// <summary>One run of a copy: bucket types, then each bucket's properties, keys and deletes, then tables.</summary>
internal sealed class CopyRun
{
    private const int BatchKeys = 256;

    private readonly ICopySource _source;
    private readonly CopyTarget _target;
    private readonly CopyNotes _checkpoint;
    private readonly CopyOptions _options;
    private readonly CopyReport _report;
    private readonly SourceLister _lister;
    private readonly PropertyCopier _properties;
    private readonly KeyCopier _keys;
    private readonly ILookup<CopyBucket, Key> _checkpointed;
    private readonly long _run;

    public CopyRun(ICopySource source, CopyTarget target, CopyNotes checkpoint, CopyOptions options, CopyReport report)
    {
        (_source, _checkpoint, _options, _report) = (source, checkpoint, options, report);
        _target = target;
        _run = NextNumber(checkpoint);
        _checkpointed = checkpoint.Buckets().ToLookup(CopyBucket.Of);
        _lister = new SourceLister(source);
        _properties = new PropertyCopier(source, target, checkpoint, options, report);
        _keys = new KeyCopier(source, target, checkpoint, options, report, _run);
    }

    /// <summary>Records the start of a run, and returns its number.</summary>
    public static long NextNumber(CopyNotes checkpoint)
    {
        // The time keeps run numbers increasing even if the checkpoint is lost.
        var last = long.Parse(checkpoint.GetSetting("run") ?? "0", CultureInfo.InvariantCulture);
        var number = Math.Max(last + 1, CopyClock.Now.Microseconds);
        checkpoint.Keep("run", number.ToString(CultureInfo.InvariantCulture));
        return number;
    }

    /// <summary>Copies everything that the options select.</summary>
    /// <exception cref="CommandFailure">The source or the target has become unreachable.</exception>
    public async Task Run(CancellationToken cancel)
    {
        var selection = new BucketSelection(_source, _options, _report);
        foreach (var type in await selection.Types(cancel))
        {
            if (!await _properties.Copy(type, cancel) || !type.IsActive) continue;

            // A running cluster cannot list a type that lacks a majority, and retrying the listing would take minutes.
            if (_source is DynamoSource && !await CheckGroups(type, cancel)) continue;

            // Before the keys, so that their copies get higher versions. Afterwards, because the source may move on.
            var areVersionsRaised = await RaiseVersions(type, cancel);
            await CopyBuckets(type, selection, cancel);
            if (areVersionsRaised) await RaiseVersions(type, cancel);
            await CheckGroups(type, cancel);
        }

        if (_options.IncludesTables && _source is not RiakSource)
            await new TableCopier(new StoredTables(_source), new(_target, _checkpoint, _options, _report), _run)
                .Run(cancel);
        selection.ReportUnmatched();
    }

    // Returns false after reporting that keys may be missing.
    private async Task<bool> CheckGroups(CopyType type, CancellationToken cancel)
    {
        if (!type.HasGroups || await _source.CheckGroups(type.Name, cancel) is not { } gap) return true;
        _report.Fail(type.Name, gap.Message);
        return false;
    }

    // Versions are fencing tokens, also for keys that the source has deleted and that are therefore never copied.
    // Returns false if there is nothing to raise, or after reporting an error.
    private async Task<bool> RaiseVersions(CopyType type, CancellationToken cancel)
    {
        if (!type.HasGroups || _options.IsDryRun || _options.IsOwnBackup) return false;
        if (await _source.VersionLimit(type.Name, cancel) is not (> 0 and var limit)) return false;
        if (await _target.RaiseVersions(type.Name, limit, cancel) is not { } error) return true;
        _report.Fail(type.Name, $"Versions and fencing tokens may be lower than in the source. {error}");
        return false;
    }

    private async Task CopyBuckets(CopyType type, BucketSelection selection, CancellationToken cancel)
    {
        var checkpointed = _checkpointed.Where(bucket => bucket.Key.Type == type.Name).Select(static bucket => bucket.Key.Name);
        foreach (var bucket in await selection.Buckets(type, _lister, checkpointed, cancel))
        {
            using var keys = new KeySpool();
            var tally = new CopyTally(bucket);
            tally.Fail(await _lister.Keys(bucket, keys, cancel));
            tally.Fail(_source.CheckCompleteness(bucket.Type, bucket.Name));
            if (keys.IsEmpty && tally.IsComplete && !Checkpointed(bucket).Any() && _options.Buckets.Count > 0
                && !await _lister.IsConfigured(type, bucket.Name, cancel)) continue;
            selection.Found(bucket);
            await Copy(type, bucket, keys, tally, cancel);
        }
    }

    private async Task Copy(CopyType type, CopyBucket bucket, KeySpool keys, CopyTally tally, CancellationToken cancel)
    {
        _report.Begin(tally);
        await _properties.Copy(type, bucket, tally, cancel);
        using var missing = new KeySpool();
        await SourceLister.ForEachBatch(keys, (names, token) =>
        {
            tally.Listed(names.Count);
            return _keys.CopyListed(bucket, names, missing, tally, token);
        }, cancel);
        if (!missing.IsEmpty) await Recheck(bucket, missing, tally, cancel);

        // If the source is incomplete, a key that it lacks has not necessarily been deleted.
        if (tally.IsComplete)
        {
            if (_options.Deletes)
            {
                await Parallel.ForEachAsync(
                    Checkpointed(bucket).SelectMany(Unlisted),
                    new ParallelOptions { MaxDegreeOfParallelism = 4, CancellationToken = cancel },
                    (batch, token) => new ValueTask(_keys.CopyUnlisted(bucket, batch, tally, token)));
            }

            tally.Gone = Checkpointed(bucket).Sum(part => _checkpoint.CountUnseen(part, _run));
        }

        _report.End(tally);
    }

    // A listed key that is not found may have been deleted since. A second listing tells it from a lost key.
    private async Task Recheck(CopyBucket bucket, KeySpool missing, CopyTally tally, CancellationToken cancel)
    {
        using var listed = new KeySpool();
        var isComplete = await _lister.Keys(bucket, listed, cancel) is null;
        await SourceLister.ForEachBatch(missing, (names, token) =>
        {
            var deleted = names.RemoveAll(name => isComplete && !listed.Contains(name));
            tally.Count(KeyResult.Vanished, deleted);
            return _keys.CopyListed(bucket, names, null, tally, token);
        }, cancel);
    }

    // One key for the bucket's values and one for its data types, if earlier runs have copied any.
    private IEnumerable<Key> Checkpointed(CopyBucket bucket) => _checkpointed[bucket with { DataType = null }];

    private IEnumerable<IReadOnlyList<Key>> Unlisted(Key part)
    {
        for (Key? after = null; _checkpoint.Unseen(part, after, _run, BatchKeys) is { Count: > 0 } keys; after = keys[^1])
            yield return keys;
    }
}
