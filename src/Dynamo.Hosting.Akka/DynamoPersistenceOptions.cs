using System.Text;
using Akka.Configuration;
using Dynamo.Persistence;

namespace Dynamo.Hosting;

/// <summary>The settings for <see cref="DynamoPersistenceExtensions.WithDynamoPersistence"/>.</summary>
/// <remarks>A property that is null keeps the value from the HOCON configuration, or else its default.</remarks>
public sealed class DynamoPersistenceOptions
{
    /// <summary>The nodes to contact, as <c>host:port</c>. Without any, the application's client is used.</summary>
    public IReadOnlyList<string>? Contacts { get; set; }

    /// <summary>The consistent bucket type that holds events and snapshots; by default <c>journals</c>.</summary>
    public string? BucketType { get; set; }

    /// <summary>The sorted bucket that holds them; by default <c>akka</c>.</summary>
    public string? Bucket { get; set; }

    /// <summary>The size limit of an item, 4 KiB to 16 MiB and at most the nodes' limit; by default 1 MiB.</summary>
    public int? MaxValueBytes { get; set; }

    /// <summary>The time between the polls of a live query; by default 1 s.</summary>
    public TimeSpan? QueryRefreshInterval { get; set; }

    /// <summary>Whether actors that name no plugin use this journal and snapshot store; by default true.</summary>
    public bool IsDefaultPlugin { get; set; } = true;

    /// <summary>Returns the settings that are set.</summary>
    internal Config ToConfig()
    {
        const string Shared = DynamoPersistence.ConfigPath;
        var hocon = new StringBuilder();
        Add($"{Shared}.contacts", Contacts is null ? null : string.Join(',', Contacts));
        Add($"{Shared}.bucket-type", BucketType);
        Add($"{Shared}.bucket", Bucket);
        Add($"{Shared}.max-value-bytes", MaxValueBytes is { } bytes ? $"{bytes}" : null);
        Add($"{DynamoReadJournal.Identifier}.refresh-interval", DynamoLeaseOption.Milliseconds(QueryRefreshInterval));
        Add("akka.persistence.journal.plugin", IsDefaultPlugin ? DynamoPersistence.JournalPluginId : null);
        Add("akka.persistence.snapshot-store.plugin", IsDefaultPlugin ? DynamoPersistence.SnapshotPluginId : null);
        return hocon.Length == 0 ? Config.Empty : ConfigurationFactory.ParseString(hocon.ToString());

        void Add(string path, string? value)
        {
            if (value is not null) hocon.Append(path).Append(" = ").AppendLine(DynamoLeaseOption.Quote(value));
        }
    }
}
