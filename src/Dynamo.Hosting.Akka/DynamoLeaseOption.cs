using System.Text;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Hosting.Coordination;
using Dynamo.Coordination;

namespace Dynamo.Hosting;

/// <summary>The settings of a <see cref="DynamoLease"/> for Akka.Hosting.</summary>
/// <remarks>
/// Pass it to <see cref="DynamoLeaseExtensions.WithDynamoLease"/>, and set it as the <c>LeaseImplementation</c> in the
/// options of a singleton, a shard region or the split-brain resolver. A property that is not set keeps the value from
/// the <c>dynamo.lease</c> section of the HOCON configuration, or else its default.
/// </remarks>
public sealed class DynamoLeaseOption : LeaseOptionBase
{
    /// <inheritdoc/>
    public override string ConfigPath => DynamoLease.ConfigPath;

    /// <inheritdoc/>
    public override Type Class => typeof(DynamoLease);

    /// <summary>The nodes to contact, as <c>host:port</c>. Without any, the application's client is used.</summary>
    public IReadOnlyList<string>? Contacts { get; set; }

    /// <summary>The consistent bucket type that holds the leases; by default <c>locks</c>.</summary>
    public string? BucketType { get; set; }

    /// <summary>The bucket that holds the leases; by default <c>akka-leases</c>.</summary>
    public string? Bucket { get; set; }

    /// <summary>The time after which others may take a lease that is not renewed; by default 20 s.</summary>
    public TimeSpan? HeartbeatTimeout { get; set; }

    /// <summary>The time between renewals, less than half of <see cref="HeartbeatTimeout"/>; by default 2 s.</summary>
    public TimeSpan? HeartbeatInterval { get; set; }

    /// <summary>The time limit for acquiring or releasing a lease; by default 5 s.</summary>
    public TimeSpan? LeaseOperationTimeout { get; set; }

    /// <summary>Adds the lease to an actor system, like <see cref="DynamoLeaseExtensions.WithDynamoLease"/>.</summary>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="setup">Not used.</param>
    public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null) => builder.WithDynamoLease(this);

    /// <summary>Returns the settings that are set.</summary>
    internal Config ToConfig()
    {
        var hocon = new StringBuilder();
        Add("contacts", Contacts is null ? null : Quote(string.Join(',', Contacts)));
        Add("bucket-type", Quote(BucketType));
        Add("bucket", Quote(Bucket));
        Add("heartbeat-timeout", Milliseconds(HeartbeatTimeout));
        Add("heartbeat-interval", Milliseconds(HeartbeatInterval));
        Add("lease-operation-timeout", Milliseconds(LeaseOperationTimeout));
        return ConfigurationFactory.ParseString($"{ConfigPath} {{\n{hocon}}}");

        void Add(string name, string? value)
        {
            if (value is not null) hocon.Append(name).Append(" = ").AppendLine(value);
        }
    }

    internal static string? Quote(string? text) => text is null
        ? null
        : $"\"{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    internal static string? Milliseconds(TimeSpan? time) =>
        time is null ? null : $"{(long)time.Value.TotalMilliseconds}ms";
}
