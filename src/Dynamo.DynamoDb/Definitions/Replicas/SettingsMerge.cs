using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>Merges the shared settings of two replicas: for each setting, the later change wins.</summary>
/// <remarks>
/// The version of the whole decides between equal versions of a setting, and decides alone if any replica is below
/// <see cref="ReplicaSet.MergeLevel"/>. A result that differs from that winner gets a new version of the whole, so that
/// such replicas adopt it too.
/// </remarks>
internal sealed class SettingsMerge
{
    private const string Billing = "billing", Expiry = "ttl", Stream = "stream";
    private const string Index = "index:", Capacity = "capacity:";

    private static readonly ImmutableSortedDictionary<string, Stamp> NoVersions =
        ImmutableSortedDictionary.Create<string, Stamp>(StringComparer.Ordinal);

    private readonly Side _winner, _loser;
    private readonly bool _isBySetting;

    private SettingsMerge(ReplicaSettings own, ReplicaSettings remote)
    {
        (_winner, _loser) = remote.Replicas.SettingsVersion.Beats(own.Replicas.SettingsVersion)
            ? (new Side(remote), new Side(own))
            : (new Side(own), new Side(remote));
        _isBySetting = own.Replicas.MergesBySetting();
    }

    /// <summary>Returns the local settings and versions after a merge, or null if nothing changes.</summary>
    public static ReplicaSettings? Of(TableDefinition local, ReplicaSettings remote)
    {
        var set = local.Replicas!;
        var newer = VersionsOf(remote.Replicas).Where(pair => set.MergesBySetting()
            && pair.Value.Beats(VersionsOf(set).GetValueOrDefault(pair.Key))).ToList();
        if (!set.Follows(remote.Replicas.Self)
            || (newer.Count == 0 && !remote.Replicas.SettingsVersion.Beats(set.SettingsVersion))) return null;

        var merge = new SettingsMerge(new(set, SharedSettings.Of(local)), remote);
        var (settings, winner) = (merge.Settings(), merge._winner.Report);
        var whole = winner.Replicas.SettingsVersion;
        set = set with
        {
            SettingsVersion = Differences(settings, winner.Settings).Any() ? new(whole.Time + 1, set.Self) : whole,
            Versions = newer.Count == 0 ? set.Versions : VersionsOf(set).SetItems(newer),
        };
        return new ReplicaSettings(set, settings);
    }

    /// <summary>Returns the set with new versions for the settings that a client has changed.</summary>
    public static ReplicaSet AfterChange(ReplicaSet set, SharedSettings from, SharedSettings to, DateTimeOffset now)
    {
        if (from == to) return set;
        set = set with { SettingsVersion = new Stamp(set.SettingsVersion.Time + 1, set.Self) };
        if (!set.MergesBySetting()) return set;
        var versions = VersionsOf(set);
        foreach (var name in Differences(from, to))
            versions = versions.SetItem(name, versions.GetValueOrDefault(name).Next(now, set.Self));
        return set with { Versions = versions };
    }

    private static ImmutableSortedDictionary<string, Stamp> VersionsOf(ReplicaSet set) => set.Versions ?? NoVersions;

    private static IEnumerable<string> Differences(SharedSettings one, SharedSettings other)
    {
        var (a, b) = (one.Decode(), other.Decode());
        if (a.Settings != b.Settings) yield return Billing;
        if (a.TimeToLive != b.TimeToLive) yield return Expiry;
        if (one.ViewType != other.ViewType) yield return Stream;
        foreach (var name in IndexNames(a, b))
        {
            // The capacity is a setting of its own, so that changing it does not bring a deleted index back.
            var (x, y) = (a.FindIndex(name), b.FindIndex(name));
            if (x is null || y is null || !x.HasSchemaOf(y)) yield return Index + name;
            if (x?.Throughput != y?.Throughput) yield return Capacity + name;
        }
    }

    private static IEnumerable<string> IndexNames(TableDefinition one, TableDefinition other) =>
        one.Indexes.Concat(other.Indexes).Select(static index => index.Name).Distinct();

    private Side Newer(string setting) =>
        _isBySetting && _loser.VersionOf(setting).Beats(_winner.VersionOf(setting)) ? _loser : _winner;

    private SharedSettings Settings()
    {
        if (!_isBySetting) return _winner.Report.Settings;
        var table = _winner.Table with
        {
            Settings = Newer(Billing).Table.Settings,
            TimeToLive = Newer(Expiry).Table.TimeToLive,
            Indexes = [],
        };

        // Two new indexes can give one attribute different types, or exceed the limit. The earlier one then stays.
        foreach (var name in IndexNames(_winner.Table, _loser.Table)
            .OrderBy(name => Newer(Index + name).VersionOf(Index + name).Time))
        {
            if (Newer(Index + name).Table.FindIndex(name) is not { } index) continue;
            var added = table with { Indexes = table.Indexes.Add(WithCapacity(index, table.Settings)) };
            if (added.Attributes.CountBy(static attribute => attribute.Name).All(static types => types.Value == 1)
                && VectorDefinition.ConflictIn(added) is null
                && added.Indexes.Count(static other => other.IsGlobal) <= IndexRequest.MaxGlobalIndexes) table = added;
        }

        return SharedSettings.Of(table) with { ViewType = Newer(Stream).Report.Settings.ViewType };
    }

    // The index may have been created under the other billing mode.
    private IndexDefinition WithCapacity(IndexDefinition index, TableSettings billing)
    {
        if (!index.IsGlobal) return index;
        var own = (Newer(Capacity + index.Name).Table.FindIndex(index.Name) ?? index).Throughput;
        var provisioned = new Throughput(own.Provisioned ?? billing.Throughput.Provisioned);
        return index with { Throughput = own.Apply(provisioned, billing.IsOnDemand) };
    }

    private sealed record Side(ReplicaSettings Report)
    {
        public TableDefinition Table { get; } = Report.Settings.Decode();

        public Stamp VersionOf(string setting) => VersionsOf(Report.Replicas).GetValueOrDefault(setting);
    }
}

/// <summary>The settings of a replica, and the set that has their versions.</summary>
internal record ReplicaSettings(ReplicaSet Replicas, SharedSettings Settings);
