using System.Text;
using Akka.Persistence.Hosting;
using Dynamo.Persistence;

namespace Dynamo.Hosting;

/// <summary>The settings for <see cref="DynamoPersistenceExtensions.WithDynamoPersistence"/>.</summary>
/// <remarks>A property that is null keeps the value from the HOCON configuration, or else its default.</remarks>
public sealed class DynamoPersistenceOptions
{
    private const string DefaultIdentifier = "dynamo";

    /// <summary>The nodes to contact, as <c>host:port</c>. Without any, the application's client is used.</summary>
    public IReadOnlyList<string>? Contacts { get; set; }

    /// <summary>The consistent bucket type that holds events and snapshots; by default <c>journals</c>.</summary>
    public string? BucketType { get; set; }

    /// <summary>The sorted bucket that holds them; by default <c>akka</c>.</summary>
    public string? Bucket { get; set; }

    /// <summary>The size limit of an item, 4 KiB to 16 MiB and at most the nodes' limit; by default 1 MiB.</summary>
    public int? MaxValueBytes { get; set; }

    /// <summary>Whether to log the order of events, for queries across entities; by default false.</summary>
    public bool? GlobalQueries { get; set; }

    /// <summary>Whether global queries return an acknowledged event before all later ones; by default false.</summary>
    /// <remarks>Writes and recoveries then wait for the log, and need a majority in every partition.</remarks>
    public bool? CausalOrder { get; set; }

    /// <summary>The time between the polls of a live query; by default 1 s.</summary>
    public TimeSpan? QueryRefreshInterval { get; set; }

    /// <summary>Whether actors that name no plugin use this journal and snapshot store; by default true.</summary>
    public bool IsDefaultPlugin { get; set; } = true;

    /// <summary>The last part of the plugin IDs, of letters, digits, - and _; by default <c>dynamo</c>.</summary>
    /// <remarks>Plugins with another name take the settings that they leave null from the default one.</remarks>
    public string PluginIdentifier { get; set; } = DefaultIdentifier;

    /// <summary>An action that adds event adapters and health checks to the journal.</summary>
    public Action<AkkaPersistenceJournalBuilder>? ConfigureJournal { get; set; }

    /// <summary>An action that adds health checks to the snapshot store.</summary>
    public Action<AkkaPersistenceSnapshotBuilder>? ConfigureSnapshotStore { get; set; }

    internal string ReadJournalId => $"akka.persistence.query.journal.{PluginIdentifier}";

    /// <summary>Returns a reference to the journal, for <c>ShardOptions.JournalOptions</c>.</summary>
    public JournalOptions ToJournalOptions() => new DynamoJournalOptions(this);

    /// <summary>Returns a reference to the snapshot store, for <c>ShardOptions.SnapshotOptions</c>.</summary>
    public SnapshotOptions ToSnapshotOptions() => new DynamoSnapshotOptions(this);

    internal DynamoPersistenceOptions Copy() => (DynamoPersistenceOptions)MemberwiseClone();

    /// <summary>Returns whether these options set another cluster or bucket than earlier ones.</summary>
    internal bool Relocates(DynamoPersistenceOptions earlier) =>
        (Bucket is not null && Bucket != earlier.Bucket) || (BucketType is not null && BucketType != earlier.BucketType)
        || (Contacts is not null && !Contacts.SequenceEqual(earlier.Contacts ?? []));

    /// <summary>Returns the settings that are set.</summary>
    internal string ToHocon()
    {
        var (journal, snapshots) = (ToJournalOptions().PluginId, ToSnapshotOptions().PluginId);
        var isNamed = PluginIdentifier != DefaultIdentifier;
        var hocon = new StringBuilder();
        foreach (var section in isNamed ? [journal, snapshots] : (string[])[DynamoPersistence.ConfigPath])
        {
            Add($"{section}.contacts", Contacts is null ? null : string.Join(',', Contacts));
            Add($"{section}.bucket-type", BucketType);
            Add($"{section}.bucket", Bucket);
            Add($"{section}.max-value-bytes", MaxValueBytes is { } bytes ? $"{bytes}" : null);
            Add($"{section}.global-queries", GlobalQueries is { } isOn ? isOn ? "on" : "off" : null);
            Add($"{section}.causal-order", CausalOrder is { } isCausal ? isCausal ? "on" : "off" : null);
        }

        Add($"{ReadJournalId}.class", $"{typeof(DynamoReadJournalProvider).FullName}, Dynamo.Persistence");
        Add($"{ReadJournalId}.write-plugin", isNamed ? journal : null);
        Add($"{ReadJournalId}.refresh-interval", DynamoLeaseOption.Milliseconds(QueryRefreshInterval));
        Add("akka.persistence.journal.plugin", IsDefaultPlugin ? journal : null);
        Add("akka.persistence.snapshot-store.plugin", IsDefaultPlugin ? snapshots : null);
        return hocon.ToString();

        void Add(string path, string? value)
        {
            if (value is not null) hocon.Append(path).Append(" = ").AppendLine(DynamoLeaseOption.Quote(value));
        }
    }
}
