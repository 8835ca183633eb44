using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.Core.Consensus;
using Dynamo.Core.Restoring;
using Dynamo.Core.Safety;
using Dynamo.Http;

namespace Dynamo.Cli.Diagnosis;

/// <summary>The restore reports of the members of a cluster.</summary>
internal sealed class RestoreReports(MemberReport[] members, MemberConnector connector)
{
    public IEnumerable<string> Members => members.Select(static row => row.Member.Name);

    /// <summary>The members that are restoring or unresponsive, each with the reason.</summary>
    public List<string> Unfinished =>
    [
        .. members.SelectMany(static row => row.Report is null
            ? [$"{row.Member.Name} did not respond: {row.Error}"]
            : CausesOf(row, GroupFindings.RestoringCheck)),
    ];

    /// <summary>The notes of restores.</summary>
    public List<string> Notes => [.. members.SelectMany(static row => CausesOf(row, RestoreReport.Check))];

    /// <summary>The <see cref="Notes"/>, and the rollbacks that members have detected.</summary>
    public List<string> Unacknowledged => [.. members.SelectMany(UnacknowledgedOf)];

    /// <summary>Whether any member stores a key.</summary>
    public bool HasKeys => members.Any(static row => row.Report?.Keys > 0);

    public static async Task<RestoreReports> Read(NodeClient node, NodeAccess access, CancellationToken cancel)
    {
        var cluster = await node.Json<ClusterResponse>(NodeClient.ClusterPath, cancel);
        return new RestoreReports(
            await MemberReport.ReadAll(node, access, cluster, cancel),
            new MemberConnector(node, cluster.Self, cluster.Id, access));
    }

    /// <exception cref="CommandFailure">A member is restoring or unresponsive.</exception>
    public void ThrowIfUnfinished()
    {
        if (Unfinished is [_, ..] reasons) throw new CommandFailure(ExitCode.Unavailable, string.Join('\n', reasons));
    }

    /// <summary>Erases the <see cref="Unacknowledged"/> reports.</summary>
    public async Task Acknowledge(CancellationToken cancel)
    {
        foreach (var (member, _, _, _) in members.Where(static row => UnacknowledgedOf(row).Any()))
        {
            using var client = (await connector.Connect(member.Name, member.Url, null, cancel)).Client;
            await client.Send(HttpMethod.Post, "/admin/backup/acknowledge-restore", new JsonObject(), cancel);
        }
    }

    private static IEnumerable<string> UnacknowledgedOf(MemberReport row) =>
        CausesOf(row, RestoreReport.Check).Concat(CausesOf(row, NodeChecks.RollbackCheck));

    private static IEnumerable<string> CausesOf(MemberReport row, string check) =>
        from finding in row.Report?.Findings ?? [] where finding.Check == check select finding.Cause;
}
