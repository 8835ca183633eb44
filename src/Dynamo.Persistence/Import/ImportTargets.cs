using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Dynamo.Persistence;

/// <summary>The plugin IDs that an import writes. The snapshot store is null if the source has none.</summary>
internal sealed record ImportTargets(string Journal, string? SnapshotStore)
{
    /// <summary>Checks the targets that the caller has named, and selects the others if that is unambiguous.</summary>
    /// <remarks>A wrong guess would pass verification, and leave the application without its data.</remarks>
    /// <exception cref="ConfigurationException">A target is ambiguous, or is not a Dynamo plugin.</exception>
    public static ImportTargets Of(Config config, JournalImport import, string? journal, string? snapshotStore)
    {
        var defaultJournal = config.GetString("akka.persistence.journal.plugin", "");
        var defaultStore = config.GetString("akka.persistence.snapshot-store.plugin", "");
        // Entities that name one of their plugins may or may not name the other.
        var usesDefaults = (journal ?? defaultJournal, snapshotStore ?? defaultStore) == (defaultJournal, defaultStore);
        journal = Select<DynamoJournal>(nameof(import.TargetJournal), journal, defaultJournal, import.SourceJournal);
        return new ImportTargets(journal, import.SourceSnapshotStore is { } sourceStore
            ? Select<DynamoSnapshotStore>(nameof(import.TargetSnapshotStore), snapshotStore, defaultStore, sourceStore)
            : null);

        string Select<TPlugin>(string property, string? named, string systemDefault, string source)
        {
            var plugins = SectionsOf<TPlugin>(config.Root.GetObject(), "").Order(StringComparer.Ordinal).ToList();
            if (named is not null)
                return plugins.Contains(named) ? named : throw new ConfigurationException(
                    $"The import's target '{named}' must be a {typeof(TPlugin).Name}.");
            if (usesDefaults && systemDefault != source && plugins.Contains(systemDefault)) return systemDefault;
            return plugins is [var only] ? only : throw new ConfigurationException(plugins.Count == 0
                ? $"The configuration has no {typeof(TPlugin).Name}. Add DynamoPersistence.DefaultConfig() to it."
                : $"Set the import's {property} to the plugin from which the entities will recover: "
                    + $"{string.Join(" or ", plugins)}.");
        }
    }

    private static IEnumerable<string> SectionsOf<TPlugin>(HoconObject parent, string prefix)
    {
        foreach (var (name, value) in parent.Items)
        {
            if (value.GetObject() is not { } section) continue;
            if (name.StartsWith(PluginReader.UnadaptedPrefix, StringComparison.Ordinal)) continue;
            if (section.GetKey("class")?.GetString()?.Split(',')[0].Trim() == typeof(TPlugin).FullName)
                yield return prefix + name;
            foreach (var nested in SectionsOf<TPlugin>(section, $"{prefix}{name}.")) yield return nested;
        }
    }
}
