using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.Core;

namespace Dynamo.Cli.Diagnosis;

/// <summary>The reports from which <c>dynamo status</c> and <c>dynamo doctor</c> judge a cluster.</summary>
/// <param name="Cluster">The cluster as one node sees it.</param>
/// <param name="Rows">The members and the joining nodes.</param>
/// <param name="Problems">The result of the safety survey; null if no member can run it.</param>
/// <param name="Tables">The tables.</param>
/// <param name="TableOutage">The survey's <c>table_outage</c>, or null.</param>
internal sealed record ClusterHealth(
    ClusterResponse Cluster, IReadOnlyList<MemberReport> Rows, IReadOnlyList<SafetyFinding>? Problems,
    TableNotes Tables, JsonNode? TableOutage)
{
    // An unresponsive node must not hold up the others.
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(5);

    /// <inheritdoc cref="SafetyClient.Caution"/>
    public string? Caution { get; private init; }

    public IReadOnlyList<(string Name, JsonNode? Report)> Reports =>
        [.. Rows.Select(static row => (row.Member.Name, (JsonNode?)row.Report))];

    public bool IsRingChanging => Problems?.Any(static problem => problem.Is(SafetyProblemKind.RingChanging)) == true;

    /// <exception cref="CommandFailure">The node does not respond, or rejects the request.</exception>
    public static async Task<ClusterHealth> Read(NodeClient node, NodeAccess? access, CancellationToken cancel)
    {
        var cluster = await node.Json<ClusterResponse>(NodeClient.ClusterPath, cancel);
        var pendingTables = TableNotes.Read(node, cancel);
        var safety = new SafetyClient(node, access);
        IReadOnlyList<SafetyFinding>? problems;
        try
        {
            problems = await safety.Problems(cancel);
        }
        catch (CommandFailure failure)
        {
            problems = [SafetyClient.Unverified(failure)];
        }

        var joining =
            from row in cluster.Membership?.Nodes ?? []
            where row.IsJoining && cluster.Members.All(member => member.Name != row.Name)
            select new MemberResponse(row.Name, row.WeightNext, row.Zone, 0, row.Reachable, row.Url, row.RoundTripMs);
        var members = new MemberConnector(node, cluster.Self, cluster.Id, access);
        var rows = await Task.WhenAll(cluster.Members.Concat(joining).Select(member => Query(member, members, cancel)));

        // The survey waits for a cluster that is starting, so the catalog may have become available meanwhile.
        var tables = await pendingTables;
        if (tables.Error is not null && problems?.Any(static problem => problem.EndangersKeys) == false)
            tables = await TableNotes.Read(node, cancel);
        var isSurveyed = problems?.Any(static problem => problem.Is(SafetyProblemKind.Unverified)) == false;
        return new(cluster, rows, problems, tables.During(safety.TableOutage, isSurveyed), safety.TableOutage)
        {
            Caution = safety.Caution,
        };
    }

    private static async Task<MemberReport> Query(
        MemberResponse member, MemberConnector members, CancellationToken cancel)
    {
        if (member.Url.Length == 0) return new MemberReport(member, null, null);
        try
        {
            using var client = (await members.Connect(member.Name, member.Url, NodeTimeout, cancel)).Client;
            var askedAt = Time.GetUtcNow().UtcDateTime;
            return await client.Json("/admin/node", cancel) is JsonObject report
                ? new MemberReport(member, report, null)
                {
                    AskedAt = askedAt,
                    ReceivedAt = Time.GetUtcNow().UtcDateTime,
                }
                : new MemberReport(member, null, "Its status is not a JSON object.");
        }
        catch (CommandFailure failure)
        {
            return new MemberReport(member, null, failure.Message);
        }
    }
}

/// <summary>A member and its own status.</summary>
/// <param name="Member">The member, as the queried node sees it.</param>
/// <param name="Report">The member's <c>/admin/node</c> response; null if it did not respond.</param>
/// <param name="Error">The error of that request; null if it succeeded or the member has no address.</param>
internal sealed record MemberReport(MemberResponse Member, JsonObject? Report, string? Error)
{
    public DateTime AskedAt { get; init; }

    public DateTime ReceivedAt { get; init; }
}
