using Aspire.Hosting.ApplicationModel;
using Dynamo.Aspire;

namespace Aspire.Hosting;

/// <summary>Extension methods that add a Dynamo cluster to an app host, and connect applications to it.</summary>
public static class DynamoBuilderExtensions
{
    private const int MaxNodes = 64;

    /// <summary>Adds a cluster of local node processes, whose data is deleted when the app host stops.</summary>
    /// <remarks>
    /// The cluster is not published. A deployment has the parameters NAME-contacts and NAME-dynamodb-url instead.
    /// </remarks>
    /// <param name="builder">The app host's builder.</param>
    /// <param name="name">The name of the resource and of its connection string.</param>
    /// <param name="nodes">The number of nodes, 1 to 64.</param>
    public static IResourceBuilder<DynamoResource> AddDynamo(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int nodes = 1)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, MaxNodes);
        var cluster = builder.AddResource(new DynamoResource(name));
        if (builder.ExecutionContext.IsRunMode)
        {
            LocalCluster.Add(cluster, nodes);
            return cluster;
        }

        cluster.Resource.ConnectionStringExpression = Parameter("contacts");
        cluster.Resource.DynamoDbUrl = Parameter("dynamodb-url");
        return cluster;

        ReferenceExpression Parameter(string suffix) =>
            ReferenceExpression.Create($"{builder.AddParameter($"{name}-{suffix}").Resource}");
    }

    /// <summary>Keeps the cluster's data between runs. The number of nodes must then stay the same.</summary>
    /// <param name="builder">The cluster.</param>
    /// <param name="path">The directory, absolute or relative to the app host's project.</param>
    /// <exception cref="DistributedApplicationException">The data is that of another number of nodes.</exception>
    public static IResourceBuilder<DynamoResource> WithDataDirectory(
        this IResourceBuilder<DynamoResource> builder, string path)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        builder.Resource.Data?.KeepIn(Path.GetFullPath(path, builder.ApplicationBuilder.AppHostDirectory));
        return builder;
    }

    /// <summary>Points both <c>AddDynamoClient</c> and the AWS SDK of an application at the cluster.</summary>
    /// <remarks>A local run also gets a region and placeholder credentials, unless its environment has some.</remarks>
    /// <param name="builder">The application.</param>
    /// <param name="source">The cluster.</param>
    /// <param name="connectionName">The name of the connection string; by default that of the cluster.</param>
    /// <param name="optional">Whether the connection string may be missing.</param>
    public static IResourceBuilder<T> WithReference<T>(
        this IResourceBuilder<T> builder, IResourceBuilder<DynamoResource> source, string? connectionName = null,
        bool optional = false)
        where T : IResourceWithEnvironment
    {
        // The parameters match Aspire's overload, so that no call falls back to it and leaves the SDK pointing at AWS.
        ArgumentNullException.ThrowIfNull(source);
        return ResourceBuilderExtensions.WithReference(builder, source, connectionName, optional)
            .WithEnvironment("AWS_ENDPOINT_URL_DYNAMODB", source.Resource.DynamoDbUrl)
            .WithEnvironment("AWS_ENDPOINT_URL_DYNAMODB_STREAMS", source.Resource.DynamoDbUrl)
            .WithEnvironment(AddAwsDefaults);
    }

    // SDKs send no request without a region and credentials. The local cluster accepts any.
    private static void AddAwsDefaults(EnvironmentCallbackContext context)
    {
        if (!context.ExecutionContext.IsRunMode || Find("AWS_PROFILE") is not null) return;
        var variables = context.EnvironmentVariables;
        variables["AWS_REGION"] = Find("AWS_REGION") ?? Find("AWS_DEFAULT_REGION") ?? "us-east-1";
        variables["AWS_DEFAULT_REGION"] = Find("AWS_DEFAULT_REGION") ?? variables["AWS_REGION"];
        if (Find("AWS_ACCESS_KEY_ID") is not null) return;
        variables["AWS_ACCESS_KEY_ID"] = "local";
        variables["AWS_SECRET_ACCESS_KEY"] = "local";

        // Containers do not inherit the app host's environment.
        object? Find(string name) => context.EnvironmentVariables.GetValueOrDefault(name)
            ?? (context.Resource.IsContainer() ? null : Environment.GetEnvironmentVariable(name));
    }
}
