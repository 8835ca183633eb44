using Dynamo.Aspire;

namespace Aspire.Hosting.ApplicationModel;

/// <summary>A Dynamo cluster. Each of its nodes is a child resource.</summary>
public sealed class DynamoResource : Resource, IResourceWithConnectionString
{
    internal DynamoResource(string name)
        : base(name)
    {
    }

    /// <summary>The nodes' addresses, as a connection string for <c>AddDynamoClient</c>.</summary>
    public ReferenceExpression ConnectionStringExpression { get; internal set; } = ReferenceExpression.Empty;

    /// <summary>The URL of the first node's DynamoDB API.</summary>
    public ReferenceExpression DynamoDbUrl { get; internal set; } = ReferenceExpression.Empty;

    /// <summary>The nodes' data, or null while the application is being published.</summary>
    internal ClusterData? Data { get; set; }
}
