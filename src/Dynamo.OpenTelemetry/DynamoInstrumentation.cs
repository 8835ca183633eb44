using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace OpenTelemetry;

/// <summary>Extension methods that subscribe OpenTelemetry to Dynamo's metrics and traces.</summary>
public static class DynamoInstrumentation
{
    // The meter and activity source names of the client and of in-process nodes.
    private static readonly string[] Names = ["Dynamo.Client", "Dynamo"];

    /// <summary>Collects the client's request durations and all metrics of nodes in this process.</summary>
    public static MeterProviderBuilder AddDynamoInstrumentation(this MeterProviderBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddMeter(Names);
    }

    /// <summary>Traces the client's requests, and those that nodes in this process coordinate.</summary>
    public static TracerProviderBuilder AddDynamoInstrumentation(this TracerProviderBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddSource(Names);
    }
}
