using Dynamo.Cli.Http;
using Dynamo.Http;

namespace Dynamo.Cli.Diagnosis;

/// <summary>The rows that the members copy, compare and drop while a command waits for them.</summary>
internal sealed class MemberActivity(NodeClient node, NodeAccess? access)
{
    private const int MaxTransfers = 3;

    private MemberReport[] _rows = [];
    private long _compared, _dropped;

    /// <summary>Describes the transfers, and the other work since the first call. It may return "".</summary>
    public async Task<string> Describe(CancellationToken cancel)
    {
        var previous = _rows.ToDictionary(static row => row.Member.Name, static row => row.Report);
        try
        {
            // A node that hands over its last rows is no longer listed.
            var cluster = await node.Json<ClusterResponse>(NodeClient.ClusterPath, cancel);
            var members = cluster.Members.UnionBy(_rows.Select(static row => row.Member), static m => m.Name);
            _rows = await MemberReport.ReadAll(node, access, cluster with { Members = [.. members] }, cancel);
        }
        catch (CommandFailure)
        {
            return "";
        }

        foreach (var (member, report, _, _) in _rows)
        {
            var earlier = previous.GetValueOrDefault(member.Name);
            _compared += Math.Max(0, report?.RowsCompared - earlier?.RowsCompared ?? 0);
            _dropped += Math.Max(0, earlier?.Keys - report?.Keys ?? 0);
        }

        var transfers = _rows.SelectMany(static row => NodeNotes.Transfers(row.Report ?? new())).Take(MaxTransfers);
        var rows = _compared + _dropped == 0 ? "" : $"Rows compared: {_compared:N0}; dropped: {_dropped:N0}.";
        return string.Join(' ', transfers.Append(rows));
    }
}
