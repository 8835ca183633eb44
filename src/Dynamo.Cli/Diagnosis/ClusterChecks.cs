using System.Net;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.Core;

namespace Dynamo.Cli.Diagnosis;

/// <summary>The checks of <c>dynamo doctor</c> that compare this machine with a running cluster.</summary>
internal static class ClusterChecks
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromSeconds(5);

    /// <summary>Checks every member's clock, status, certificates and version.</summary>
    /// <param name="url">The address of any node.</param>
    /// <param name="access">The credentials and TLS settings.</param>
    /// <param name="cancel">Cancels the checks.</param>
    /// <param name="config">A node configuration to compare with the cluster; null for none.</param>
    /// <param name="isProduction">Whether to add the <see cref="ProductionChecks"/>.</param>
    public static async Task<IReadOnlyList<Finding>> Run(
        Uri url, NodeAccess access, CancellationToken cancel, JsonObject? config = null, bool isProduction = false)
    {
        try
        {
            using var client = new NodeClient(url, access, RequestTimeout);
            var cluster = await client.Json<ClusterResponse>("/admin/cluster", cancel);
            var findings = new List<Finding>();
            if (config is not null) findings.AddRange(CheckConfiguration(config, cluster));
            var members = new MemberConnector(client, cluster.Self, cluster.Id, access);
            var versions = new SortedSet<string>(StringComparer.Ordinal);
            var reports = new List<(string, JsonNode?)>();
            foreach (var member in cluster.Members)
            {
                if (member.Url.Length == 0) continue;
                try
                {
                    using var other = (await members.Connect(member.Name, member.Url, RequestTimeout, cancel)).Client;
                    var before = DateTime.UtcNow;
                    var report = await other.Json("/admin/node", cancel);
                    findings.Add(CheckClock(member.Name, report, before, DateTime.UtcNow));
                    findings.AddRange(CheckStatus(member.Name, report));
                    findings.AddRange(CertificateChecks.Of(report, member.Name));
                    reports.Add((member.Name, report));
                    if (NodeVersions.Describe(report) is { } version) versions.Add(version);
                    findings.AddRange(await RegionChecks.Run(other, member.Name, cancel));
                }
                catch (CommandFailure failure)
                {
                    findings.Add(Finding.Warn("node", $"{member.Name}: {failure.Message}", "See 'dynamo status'."));
                }
            }

            findings.AddRange(await CheckContacts(new SafetyClient(client, access), cancel));
            if (isProduction) findings.AddRange(ProductionChecks.OfNodes(cluster.Members, reports));
            findings.AddRange(await TableChecks.Run(client, cluster.Members.Count, reports, isProduction, cancel));
            foreach (var problem in EncryptionChecks.KeyFileProblems(reports))
                findings.Add(Finding.Fail("encryption", problem, ""));
            if (EncryptionChecks.OfCluster(reports) is { } encryption) findings.Add(encryption);
            findings.Add(versions.Count > 1
                ? Finding.Warn(
                    "versions", $"Nodes run {string.Join(" and ", versions)}.",
                    "Finish the rolling upgrade; 'dynamo status' lists the nodes of each version.")
                : Finding.Ok("versions", $"All nodes that responded run {versions.FirstOrDefault() ?? "an unknown version"}."));
            return findings;
        }
        catch (CommandFailure failure)
        {
            return [Finding.Fail("cluster", failure.Message, "Pass the address of a running node, or omit --url.")];
        }
    }

    private static async Task<IEnumerable<Finding>> CheckContacts(SafetyClient safety, CancellationToken cancel)
    {
        try
        {
            return (await safety.Problems(cancel) ?? [])
                .Where(static problem => problem.Is(SafetyProblemKind.NoContacts))
                .Select(static problem => Finding.Fail("contacts", problem.Message, problem.Remedy));
        }
        catch (CommandFailure failure)
        {
            return [Finding.Warn("contacts", $"The survey failed: {failure.Message}", "See 'dynamo status'.")];
        }
    }

    // The cluster id must match, and the node name must be unique.
    private static IEnumerable<Finding> CheckConfiguration(JsonObject config, ClusterResponse cluster)
    {
        var (name, id) = (config["node"]!.ToString(), config["cluster"]!.ToString());
        if (id != cluster.Id)
            yield return Finding.Fail(
                "cluster", $"The configuration has cluster id {id}, but the running cluster has {cluster.Id} and will reject {name}.",
                "dynamo.cluster must be the same on all nodes: name, initial members, partitions and target-n-val.");
        if (config["http_url"]?.ToString() is { } here && cluster.Members.FirstOrDefault(m => m.Name == name) is { Reachable: true, Url: { Length: > 0 } there } && there != here)
            yield return Finding.Warn(
                "name", $"{name} is already running at {there}, not at {here}.", "Give this node another name, or permanently stop the other one first.");
    }

    // Checks readiness, rejected peers and the open file limit.
    private static IEnumerable<Finding> CheckStatus(string name, JsonNode report)
    {
        if (report["absence"]?.ToString() is { Length: > 0 } absence)
            yield return Finding.Fail("node", $"{name} is not accepting requests: {absence}", "Fix the cause and restart the node.");
        foreach (var rejected in report["refused"] as JsonArray ?? [])
            yield return Finding.Fail(
                "node", $"{name} rejects a process at {rejected?["address"]} that claims to be {rejected?["name"]}: {rejected?["why"]}.", "Correct its settings, or stop it.");
        if (report["max_open_files"]?.GetValue<long>() is { } files && MachineChecks.CheckOpenFiles(files, $" on {name}") is { Level: not "ok" } warning) yield return warning;
    }

    // In last-write-wins buckets, clock skew can make an older write win.
    private static Finding CheckClock(string name, JsonNode report, DateTime before, DateTime after)
    {
        if (!DateTime.TryParse(report["clock"]?.ToString(), System.Globalization.CultureInfo.InvariantCulture, System.Globalization.DateTimeStyles.AdjustToUniversal, out var clock))
            return Finding.Warn("clock", $"{name} does not report its time.", "It may run an earlier version.");
        var skew = clock < before ? before - clock : clock > after ? clock - after : TimeSpan.Zero;
        return skew > MaxClockSkew
            ? Finding.Warn("clock", $"{name}'s clock differs from this machine's by {skew.TotalSeconds:0} s.", "Synchronize both with NTP.")
            : Finding.Ok("clock", $"{name}'s clock is within {Math.Ceiling(skew.TotalSeconds):0} s of this machine's.");
    }
}

/// <summary>Detects whether a configured node is already running, using the unauthenticated readiness check.</summary>
internal static class RunningNode
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns the node's readiness and whether it runs on this machine; null if it is not running.</summary>
    /// <param name="config">The output of <c>dynamo-node --check --json</c>.</param>
    /// <param name="cancel">Cancels the check.</param>
    public static async Task<(Finding Finding, bool IsHere)?> Detect(JsonObject config, CancellationToken cancel)
    {
        if (!Uri.TryCreate(config["http_url"]?.ToString(), UriKind.Absolute, out var advertised)) return null;
        var name = config["node"]!.ToString();
        var host = config["http_host"]!.ToString().Trim('[', ']');
        var isWildcard = host == "*" || (IPAddress.TryParse(host, out var ip) && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any)));
        // Try the local port first: the advertised URL may lead to a node of the same name on another machine.
        var here = new UriBuilder(config["http_tls"]?.GetValue<bool>() == true ? "https" : "http", isWildcard ? "127.0.0.1" : host, config["http_port"]!.GetValue<int>()).Uri;
        if (await Probe(here) is { } readiness) return (readiness, true);
        return here == advertised || await Probe(advertised) is null ? null : (Finding.Fail(
            "node", $"{name} is already running elsewhere, at {config["http_url"]}.", "Give this node another name, or permanently stop the other one first."), false);

        // Returns null if the node does not respond. No secret is sent, so the certificate need not be verified.
        async Task<Finding?> Probe(Uri url)
        {
            using var node = new NodeClient(url, new NodeAccess(SkipVerification: true), RequestTimeout) { Expected = new ExpectedNode(name, config["cluster"]!.ToString()) };
            try
            {
                await node.Send(HttpMethod.Get, "/health/ready", null, cancel);
                return Finding.Ok("node", $"{name} is running and accepting requests.");
            }
            catch (CommandFailure failure)
            {
                return failure.ExitCode != ExitCode.Unavailable ? null : Finding.Fail(
                    "node", $"{name} is running but not accepting requests: {failure.Message}",
                    "Fix the cause and restart the node.");
            }
        }
    }
}
