using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Exposes the metrics of <see cref="DynamoInstrumentation"/> without <c>using OpenTelemetry</c>.</summary>
/// <remarks>The method is generic so that C# prefers the non-generic one if both namespaces are imported.</remarks>
public static class DynamoMetrics
{
    /// <inheritdoc cref="DynamoInstrumentation.AddDynamoInstrumentation(MeterProviderBuilder)"/>
    public static T AddDynamoInstrumentation<T>(this T builder)
        where T : MeterProviderBuilder
    {
        DynamoInstrumentation.AddDynamoInstrumentation(builder);
        return builder;
    }
}

/// <summary>Exposes the traces of <see cref="DynamoInstrumentation"/> without <c>using OpenTelemetry</c>.</summary>
public static class DynamoTraces
{
    /// <inheritdoc cref="DynamoInstrumentation.AddDynamoInstrumentation(TracerProviderBuilder)"/>
    public static T AddDynamoInstrumentation<T>(this T builder)
        where T : TracerProviderBuilder
    {
        DynamoInstrumentation.AddDynamoInstrumentation(builder);
        return builder;
    }
}
