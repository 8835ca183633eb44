using System.Collections.Immutable;
using Dynamo.DynamoDb;

namespace Dynamo.Simulation.Tables;

/// <summary>A planted bug of off-site backups, which alters requests to a node or to the storage.</summary>
internal abstract class OffsiteMutant : TableMutant
{
    public static readonly ImmutableArray<PlantedBug> Bugs =
    [
        Of<CloseEachTable>("close-each-table", "a restore keeps transactions whole only within each table"),
        Of<EndsAfterScan>("ends-after-scan", "the writes during a base's scan are not replayed"),
        Of<SharedPrefix>("shared-prefix", "a rebuilt cluster expires the rounds of its predecessor with its own"),
        Of<ExpireByAge>("expire-by-age", "objects are deleted by their age"),
        Of<EmptyBase>("empty-base-after-restore", "a restored table gets an empty base"),
    ];

    public override Task<Outcome> Execute(TableProcess process, ClientRequest request) => process.Execute(request);

    public virtual void OnRequest(SimulatedBucket bucket, long now)
    {
    }

    public virtual void OnDelete(SimulatedBucket bucket, string key)
    {
    }

    private static PlantedBug Of<T>(string name, string description)
        where T : OffsiteMutant, new() => new(name, Simulations.Offsite, description, static _ => new T());

    private static Outcome Alter(Outcome outcome, Func<CapturedChange, CapturedChange> alter) =>
        outcome is not LogSlice slice ? outcome : slice with
        {
            Pages = [.. slice.Pages.Select(page => new LogPage(
                page.Time, [.. page.Entries.Select(entry => entry with { Change = alter(entry.Change) })]))],
        };

    private static void Remove(SimulatedBucket bucket, Func<string, bool> selects)
    {
        foreach (var key in bucket.Objects.Keys.Where(selects).ToList()) bucket.Objects.Remove(key);
    }

    private sealed class CloseEachTable : OffsiteMutant
    {
        public override async Task<Outcome> Execute(TableProcess process, ClientRequest request) => Alter(
            await process.Execute(request),
            static change => change.Attempt == 0
                ? change : change with { Attempt = change.Attempt ^ change.Log.Value });
    }

    private sealed class EndsAfterScan : OffsiteMutant
    {
        private readonly Dictionary<string, (long From, long Until)> _scans = [];

        public override async Task<Outcome> Execute(TableProcess process, ClientRequest request)
        {
            var outcome = await process.Execute(request);
            var now = process.Service.Time.GetUtcNow().ToUnixTimeMilliseconds() * 1000;
            if (request is ScanRequest { AbortsUncaptured: true } scan)
                _scans[scan.Bucket] = (scan.From.Partition.Index == 0 ? now : _scans[scan.Bucket].From, now);
            return request is ReadLogRequest read && _scans.TryGetValue(read.Bucket, out var last)
                ? Alter(outcome, change => change.Time > last.From && change.Time < last.Until
                    ? change with { Old = null, New = null }
                    : change)
                : outcome;
        }
    }

    private sealed class SharedPrefix : OffsiteMutant
    {
        public override void OnDelete(SimulatedBucket bucket, string key)
        {
            var round = key[16..].Split('-')[0];
            Remove(bucket, other => other[..16] != key[..16] && other[16..].Split('-')[0] == round);
        }
    }

    private sealed class ExpireByAge : OffsiteMutant
    {
        public override void OnRequest(SimulatedBucket bucket, long now) => Remove(bucket, key =>
            key.Contains("/data/", StringComparison.Ordinal)
            && now - bucket.Objects[key].At
                > (bucket.Settings.Retention + bucket.Settings.BaseEvery)?.TotalMicroseconds);
    }

    private sealed class EmptyBase : OffsiteMutant
    {
        private readonly HashSet<string> _restored = [];

        public override Task<Outcome> Execute(TableProcess process, ClientRequest request)
        {
            if (request is ConsistentWriteRequest { Value: { } value } write
                && write.Key.Bucket == TableType.CatalogBucket
                && TableCodec.Decode(value) is { Filling: not null } table) _restored.Add(table.Bucket);
            return process.Execute(request is ScanRequest { AbortsUncaptured: true } scan
                && _restored.Contains(scan.Bucket)
                ? scan with { Bucket = TableType.BucketOf("empty") }
                : request);
        }
    }
}
