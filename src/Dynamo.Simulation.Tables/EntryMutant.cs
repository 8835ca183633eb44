using System.Collections.Immutable;
using Dynamo.DynamoDb;

namespace Dynamo.Simulation.Tables;

/// <summary>A planted bug in the entries of partitioned indexes.</summary>
/// <remarks>
/// Most need a writer that pauses between its entry and its item, so they also cause such pauses, and run the sweep's
/// collection during them. This class does only that, which must be harmless.
/// </remarks>
internal class EntryMutant(Prng random) : TableMutant
{
    public static readonly ImmutableArray<PlantedBug> Bugs =
    [
        new("collect-without-fence", Simulations.Tables, "an index entry is deleted while its write can still arrive",
            static random => new CollectWithoutFence(random)),
        new("entry-without-base", Simulations.Tables, "the name of an index entry lacks its base version",
            static random => new EntryWithoutBase(random)),
        new("insert-if-absent", Simulations.Tables, "an indexed insert requires absence, not its tombstone's version",
            static random => new InsertIfAbsent(random)),
        new("missing-row-as-fence", Simulations.Tables, "an index entry is deleted because a read finds no item",
            static random => new MissingRowAsFence(random)),
        new("delete-entry-on-failure", Simulations.Tables, "a write deletes its entry after a conflict or a timeout",
            static random => new DeleteEntryOnFailure(random)),
        new("blind-indexed-put", Simulations.Tables, "a put to a table with entries has no condition",
            static random => new BlindIndexedPut(random)),
        new("trust-term", Simulations.Tables, "an item that has its term gets no index entry",
            static random => new TrustTerm(random)),
    ];

    // The latest definition that had a build, by the buckets of its items and entries.
    private readonly Dictionary<string, TableDefinition> _tables = [];
    private readonly Dictionary<(TableProcess Process, Key Item), IndexEntry> _pending = [];
    private readonly AsyncLocal<bool> _isCollecting = new();

    protected Prng Random => random;

    public sealed override async Task<Outcome> Execute(TableProcess process, ClientRequest request)
    {
        if (request is not ConsistentWriteRequest write || !_tables.TryGetValue(write.Key.Bucket, out var table))
        {
            var outcome = await process.Execute(request);
            if (request is GetRequest get && get.Key.Bucket == TableType.CatalogBucket && outcome is Found found
                && TableCodec.Decode(found.Siblings[0].Value!) is { HasBuilds: true } read)
                foreach (var id in read.BucketIds) _tables[TableType.BucketOf(id)] = read;
            return outcome;
        }

        if (write.Key.Bucket != table.Bucket)
        {
            var put = write.Value is null ? null : IndexEntry.Decode(table.Indexes[0], write.Value);
            if (put is not null) _pending[(process, Candidates.KeyOf(table, put.Place))] = put;
            return await WriteEntry(new Step(process, table, write, put));
        }

        if (_isCollecting.Value) return await process.Execute(write);
        _pending.Remove((process, write.Key), out var entry);
        return await (Operation is null ? process.Execute(write) : WriteItem(new Step(process, table, write, entry)));
    }

    protected virtual Task<Outcome> WriteEntry(Step step) => step.Execute();

    protected virtual async Task<Outcome> WriteItem(Step step)
    {
        if (step.Entry is not null && random.Chance(0.5)) await Collect(step);
        return await step.Execute();
    }

    protected virtual async Task Collect(Step step)
    {
        _isCollecting.Value = true;
        await StaleEntries.Collect(step.Process.Service.Store, step.Table, step.Entry!, fences: true)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>A write of an item or an entry, with the new entry if there is one.</summary>
    protected sealed record Step(
        TableProcess Process, TableDefinition Table, ConsistentWriteRequest Write, IndexEntry? Entry)
    {
        public Task<Outcome> Execute() => Process.Execute(Write);

        public Task<Outcome> ReadItem() =>
            Process.Execute(new GetRequest(Candidates.KeyOf(Table, Entry!.Place), GetOptions.None));

        public Task<Outcome> DeleteEntry() => Process.Execute(Entry!.Request(isPut: false, TableStore.Timeout));

        public Task Pause(long microseconds) =>
            Task.Delay(TimeSpan.FromMicroseconds(microseconds), Process.Service.Time);
    }

    private sealed class CollectWithoutFence(Prng random) : EntryMutant(random)
    {
        protected override async Task Collect(Step step)
        {
            if (await step.ReadItem() is Found found && ItemRow.Of(found).Version == step.Entry!.Base)
                await step.DeleteEntry();
        }
    }

    private sealed class EntryWithoutBase(Prng random) : EntryMutant(random)
    {
        protected override async Task<Outcome> WriteEntry(Step step)
        {
            if (step.Entry is null && Operation is not null) await step.Pause(Random.Jitter(8 * Second));
            var key = step.Write.Key;
            return await step.Process.Execute(step.Write with { Key = key.WithSortKey(key.SortKey[..^sizeof(long)]) });
        }

        protected override Task Collect(Step step) => Task.CompletedTask;
    }

    private sealed class InsertIfAbsent(Prng random) : EntryMutant(random)
    {
        protected override async Task<Outcome> WriteItem(Step step) => await base.WriteItem(
            step.Entry is not null && await step.ReadItem() is NotFound
                ? step with { Write = step.Write with { Context = default } }
                : step);
    }

    // A plain read cannot tell a reaped row from a base tombstone that some voter still has.
    private sealed class MissingRowAsFence(Prng random) : EntryMutant(random)
    {
        protected override async Task Collect(Step step) =>
            await (await step.ReadItem() is NotFound ? step.DeleteEntry() : base.Collect(step));
    }

    private sealed class DeleteEntryOnFailure(Prng random) : EntryMutant(random)
    {
        protected override async Task<Outcome> WriteItem(Step step)
        {
            var outcome = await step.Execute();
            if (step.Entry is null) return outcome;
            if (Random.Chance(0.3)) outcome = new TimedOut(QuorumKind.PW, 2, 1, MayTakeEffect: true);
            if (outcome is not Stored) await step.DeleteEntry();
            return outcome;
        }
    }

    private sealed class BlindIndexedPut(Prng random) : EntryMutant(random)
    {
        protected override async Task<Outcome> WriteItem(Step step)
        {
            if (step.Write.Value is null) return await step.Execute();

            // Meanwhile, another write may delete the entry that the put keeps, or a collector the one that it adds.
            await (step.Entry is null ? step.Pause(Random.Jitter(8 * Second)) : Collect(step));
            return await step.Process.Execute(step.Write with { Condition = WriteCondition.None, Context = default });
        }
    }

    private sealed class TrustTerm(Prng random) : EntryMutant(random)
    {
        protected override async Task<Outcome> WriteEntry(Step step) =>
            step.Entry is { } entry && await step.ReadItem() is Found { Siblings: [{ Value: { } value }] }
            && IndexedValue.Has(value, entry.Place.Term.Span)
                ? new Stored(default, [])
                : await step.Execute();

        protected override Task Collect(Step step) => Task.CompletedTask;
    }
}
