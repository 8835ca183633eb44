using System.Collections.Immutable;
using Dynamo.Core.Composition;
using Dynamo.DynamoDb;
using Dynamo.Http;
using Dynamo.Telemetry;

namespace Dynamo.Simulation.Tables;

/// <summary>The table layer's access to a simulated node. That layer uses none of the administrative members.</summary>
internal sealed class SimulatedPort(DynamoNode node, TableMailbox mailbox, Func<ClientRequest, Task<Outcome>> execute)
    : IInternalNodePort, ITablePort
{
    public NodeId Self => node.Self;

    public BootstrapConfig BootstrapConfig => node.BootstrapConfig;

    public Ring Ring => node.Ring;

    public ClusterView? View => node.View;

    public string[] Addresses => [.. HeardAddresses, .. UnheardAddresses];

    public string[] HeardAddresses { get; set; } = [];

    public string[] UnheardAddresses { get; set; } = [];

    public TableMailbox TableMailbox => mailbox;

    public ImmutableSortedDictionary<string, BucketType> BucketTypes =>
        View?.BucketTypes ?? Core.Contracts.BucketTypes.None;

    public Task<Outcome> Execute(ClientRequest request) => execute(request);

    public bool MayLackType(string name) => View is not { } view || view.Rings?.MayLackType(name) == true;

    public BucketProperties Properties(string bucket) => View!.PropertiesOf(bucket);

    public IAsyncEnumerable<Outcome> List(ListRequest request, CancellationToken cancel) => throw Unused();

    public Task<string> SetProperties(string bucket, BucketProperties? properties) => throw Unused();

    public Task<DynamoError?> TrySetProperties(string bucket, BucketProperties? properties) => throw Unused();

    public Task<NodeStatus> Status() => throw Unused();

    public NodeReading Reading() => throw Unused();

    public Task<SyncProgress?> Repair() => throw Unused();

    public Task<SyncProgress?> RepairProgress() => throw Unused();

    public Task<LocalRecord?> Local(Key key) => throw Unused();

    public Task<MembershipAnswer<MembershipStatus>> Membership() => throw Unused();

    public Task<MembershipAnswer<MembershipStatus>> Stage(MembershipChange change, bool force) => throw Unused();

    public Task<MembershipAnswer<MembershipStatus>> ClearStaged() => throw Unused();

    public Task<MembershipAnswer<MembershipPlan>> Plan() => throw Unused();

    public Task<MembershipAnswer<MembershipPlan>> Commit(ulong? basedOn) => throw Unused();

    public Task<ImmutableArray<SummaryResult>> Summaries(CancellationToken deadline) => throw Unused();

    public void ReportCertificate(CertificateExpiry certificate) => throw Unused();

    private static NotSupportedException Unused() => new("A simulated node has no administration API.");
}
