using System.Text;
using Akka.Configuration;
using Akka.Persistence.Hosting;
using Dynamo.Persistence;

namespace Dynamo.Hosting;

/// <summary>A Dynamo journal, as Akka.Persistence.Hosting and sharding refer to it.</summary>
internal sealed class DynamoJournalOptions(DynamoPersistenceOptions options) : JournalOptions(options.IsDefaultPlugin)
{
    public override string Identifier { get; set; } = options.PluginIdentifier;

    protected override Config InternalDefaultConfig =>
        DynamoPersistence.DefaultConfig().GetConfig(DynamoPersistence.JournalPluginId);

    // The base method would overwrite a serializer that is set in HOCON.
    protected override StringBuilder Build(StringBuilder sb) => sb.Append(options.ToHocon());
}

/// <summary>A Dynamo snapshot store, as Akka.Persistence.Hosting and sharding refer to it.</summary>
internal sealed class DynamoSnapshotOptions(DynamoPersistenceOptions options) : SnapshotOptions(options.IsDefaultPlugin)
{
    public override string Identifier { get; set; } = options.PluginIdentifier;

    protected override Config InternalDefaultConfig =>
        DynamoPersistence.DefaultConfig().GetConfig(DynamoPersistence.SnapshotPluginId);

    protected override StringBuilder Build(StringBuilder sb) => sb.Append(options.ToHocon());
}
