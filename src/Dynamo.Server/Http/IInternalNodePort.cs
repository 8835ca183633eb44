using System.Collections.Immutable;
using Dynamo.Telemetry;

namespace Dynamo.Http;

/// <summary>The node operations that the built-in runtimes provide in addition to the public ones.</summary>
/// <remarks>
/// They cannot be internal members of <see cref="INodePort"/>, because a generated proxy overrides every member of its
/// interface, and fails to load if one is inaccessible.
/// </remarks>
internal interface IInternalNodePort : INodePort
{
    /// <summary>The node's current view of the cluster; null while it is down.</summary>
    ClusterView? View => null;

    /// <summary>The remoting addresses of the node and its peers; none if they share a process.</summary>
    string[] Addresses => [];

    /// <summary>Those of <see cref="Addresses"/> that belong to the node, or to a peer that it has heard.</summary>
    /// <remarks>A copy of the disks still has the original's address of a joined node that has not started.</remarks>
    string[] HeardAddresses => [];

    /// <summary>The node's telemetry; null while it is down.</summary>
    NodeTelemetry? Telemetry => null;

    /// <summary>The node's DynamoDB API; null until it has started.</summary>
    ITableApi? TableApi => null;

    /// <summary>Whether the node is about to stop, so that clients should not keep their connections.</summary>
    bool IsStopping => false;

    /// <summary>The fatal fault that has stopped the node's actors, or null.</summary>
    string? Failure => null;

    /// <summary>Begins an API call. If it is short and never blocks, the node may run it on its own threads.</summary>
    Task RunCall(Func<Task> call, bool isShort) => call();

    /// <summary>Returns whether a type that is not active here may exist, because this node is not up to date.</summary>
    bool MayLackType(string name);

    /// <summary>Works like <see cref="INodePort.SetProperties"/>, but returns a typed error.</summary>
    Task<DynamoError?> TrySetProperties(string bucket, BucketProperties? properties);

    /// <summary>Requests every member's summary, and waits for the responses until the deadline.</summary>
    Task<ImmutableArray<SummaryResult>> Summaries(CancellationToken deadline);

    /// <summary>Records the certificate that a listener presents, for <see cref="INodePort.Reading"/>.</summary>
    void ReportCertificate(CertificateExpiry certificate);
}

/// <summary>The operations of <see cref="IInternalNodePort"/> on any port, with defaults for other ports.</summary>
internal static class NodePortExtensions
{
    public static ClusterView? View(this INodePort node) => (node as IInternalNodePort)?.View;

    public static NodeTelemetry? Telemetry(this INodePort node) => (node as IInternalNodePort)?.Telemetry;

    public static ITableApi? TableApi(this INodePort node) => (node as IInternalNodePort)?.TableApi;

    public static bool IsStopping(this INodePort node) => node is IInternalNodePort { IsStopping: true };

    public static Task RunCall(this INodePort node, Func<Task> call, bool isShort) =>
        node is IInternalNodePort port ? port.RunCall(call, isShort) : call();

    public static bool MayLackType(this INodePort node, string name) =>
        node is IInternalNodePort port && port.MayLackType(name);

    public static async Task<DynamoError?> TrySetProperties(
        this INodePort node, string bucket, BucketProperties? properties)
    {
        if (node is IInternalNodePort port) return await port.TrySetProperties(bucket, properties).ConfigureAwait(false);
        var message = await node.SetProperties(bucket, properties).ConfigureAwait(false);
        return message is { Length: > 0 } ? new(ErrorCode.Unavailable, message) : null;
    }

    public static Task<ImmutableArray<SummaryResult>> Summaries(this INodePort node, CancellationToken deadline) =>
        node is IInternalNodePort port ? port.Summaries(deadline) : Task.FromResult<ImmutableArray<SummaryResult>>([]);

    public static void ReportCertificate(this INodePort node, CertificateExpiry certificate) =>
        (node as IInternalNodePort)?.ReportCertificate(certificate);
}
