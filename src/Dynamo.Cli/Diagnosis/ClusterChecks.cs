using System.Net;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Diagnosis;

/// <summary>Compares this machine with the nodes of a cluster that runs.</summary>
internal static class ClusterChecks
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FarOff = TimeSpan.FromSeconds(5);

    /// <param name="url">Any node of it.</param>
    /// <param name="access">What the nodes ask for, and how they are known.</param>
    /// <param name="cancel">Ends it.</param>
    /// <param name="facts">The configuration of a node that is to be one of them; null for none.</param>
    public static async Task<IReadOnlyList<Finding>> Of(Uri url, NodeAccess access, CancellationToken cancel, JsonObject? facts = null)
    {
        try
        {
            using var client = new NodeClient(url, access, Limit);
            var cluster = await client.Json<ClusterAnswer>("/admin/cluster", cancel);
            var findings = new List<Finding>();
            if (facts is not null) findings.AddRange(Configured(facts, cluster));
            var members = new Members(client, cluster.Self, cluster.Id, access);
            var versions = new SortedSet<string>(StringComparer.Ordinal);
            foreach (var member in cluster.Members)
            {
                if (member.Url.Length == 0) continue;
                try
                {
                    using var other = (await members.Reach(member.Name, member.Url, Limit, cancel)).Client;
                    var before = DateTime.UtcNow;
                    var own = await other.Json("/admin/node", cancel);
                    findings.Add(Clock(member.Name, own, before, DateTime.UtcNow));
                    findings.AddRange(Standing(member.Name, own));
                    findings.AddRange(CertificateChecks.Of(own, member.Name));
                    if (NodeVersions.Describe(own) is { } version) versions.Add(version);
                }
                catch (CommandFailure failure)
                {
                    findings.Add(Finding.Warn("node", $"{member.Name}: {failure.Message}", "See 'dynamo status'."));
                }
            }

            findings.Add(versions.Count > 1
                ? Finding.Warn(
                    "versions", $"Nodes run {string.Join(" and ", versions)}.",
                    "Finish the rolling upgrade; 'dynamo status' lists the nodes of each version.")
                : Finding.Ok("versions", $"All nodes that answered run {versions.FirstOrDefault() ?? "a version that does not say its number"}."));
            return findings;
        }
        catch (CommandFailure failure)
        {
            return [Finding.Fail("cluster", failure.Message, "Give the address of a node that runs, or leave --url out.")];
        }
    }

    // What must be the same on all nodes, or on one alone.
    private static IEnumerable<Finding> Configured(JsonObject facts, ClusterAnswer cluster)
    {
        var (name, id) = (facts["node"]!.ToString(), facts["cluster"]!.ToString());
        if (id != cluster.Id)
            yield return Finding.Fail(
                "cluster", $"The configuration founds cluster {id}, and the nodes are of {cluster.Id}: they will refuse {name}.",
                "dynamo.cluster must be the same on all nodes: name, first members, partitions and target-n-val.");
        if (facts["http_url"]?.ToString() is { } here && cluster.Members.FirstOrDefault(m => m.Name == name) is { Reachable: true, Url: { Length: > 0 } there } && there != here)
            yield return Finding.Warn(
                "name", $"{name} runs already, and says that it is at {there}, not at {here}.", "A second node needs a name of its own; or stop that one for good first.");
    }

    // Whether it takes requests, whom it refuses, and how many connections it can have.
    private static IEnumerable<Finding> Standing(string name, JsonNode own)
    {
        if (own["absence"]?.ToString() is { Length: > 0 } absence)
            yield return Finding.Fail("node", $"{name} takes no requests: {absence}", "Correct what it names, and start it again.");
        foreach (var refused in own["refused"] as JsonArray ?? [])
            yield return Finding.Fail(
                "node", $"{name} refuses a process at {refused?["address"]} that says it is {refused?["name"]}: {refused?["why"]}.", "Correct its settings, or stop it.");
        if (own["max_open_files"]?.GetValue<long>() is { } files && MachineChecks.Files(files, $" to {name}") is { Level: not "ok" } few) yield return few;
    }

    // Timestamps only decide where the bucket says that the last write wins; a clock that is far off lets the wrong one win.
    private static Finding Clock(string name, JsonNode own, DateTime before, DateTime after)
    {
        if (!DateTime.TryParse(own["clock"]?.ToString(), System.Globalization.CultureInfo.InvariantCulture, System.Globalization.DateTimeStyles.AdjustToUniversal, out var clock))
            return Finding.Warn("clock", $"{name} does not say what time it has.", "It may be of an earlier version.");
        var off = clock < before ? before - clock : clock > after ? clock - after : TimeSpan.Zero;
        return off > FarOff
            ? Finding.Warn("clock", $"{name}'s clock is {off.TotalSeconds:0} s off this machine's.", "Run a time service on both.")
            : Finding.Ok("clock", $"{name}'s clock agrees to {Math.Ceiling(off.TotalSeconds):0} s.");
    }
}

/// <summary>The node of a configuration when it runs already, on this machine or on another: whether it takes requests it tells without a token.</summary>
internal static class RunningNode
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    /// <summary>What it says, and whether it runs on this machine; null when it does not run.</summary>
    /// <param name="facts">What the node program read.</param>
    /// <param name="cancel">Ends it.</param>
    public static async Task<(Finding Finding, bool IsHere)?> Of(JsonObject facts, CancellationToken cancel)
    {
        if (!Uri.TryCreate(facts["http_url"]?.ToString(), UriKind.Absolute, out var told)) return null;
        var name = facts["node"]!.ToString();
        var host = facts["http_host"]!.ToString().Trim('[', ']');
        var isEverywhere = host == "*" || (IPAddress.TryParse(host, out var ip) && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any)));
        // Its address may lead to another machine, where a node of the same name runs.
        var here = new UriBuilder(facts["http_tls"]?.GetValue<bool>() == true ? "https" : "http", isEverywhere ? "127.0.0.1" : host, facts["http_port"]!.GetValue<int>()).Uri;
        if (await Ask(here) is { } said)
            return (said.Length == 0 ? Finding.Ok("node", $"{name} runs, and takes requests.")
                : Finding.Fail("node", $"{name} runs, and takes no requests: {said}", "Correct what it names, and start it again."), true);
        return here == told || await Ask(told) is null ? null : (Finding.Fail(
            "node", $"{name} runs already, at {facts["http_url"]}, and that is not here.", "A second node needs a name of its own; or stop that one for good first."), false);

        // "" when it takes requests, else why not; null when it does not answer. No secret is sent, so any certificate will do.
        async Task<string?> Ask(Uri url)
        {
            using var node = new NodeClient(url, new NodeAccess(AnyCertificate: true), Limit) { Meant = new Meant(name, facts["cluster"]!.ToString()) };
            try
            {
                await node.Send(HttpMethod.Get, "/health/ready", null, cancel);
                return "";
            }
            catch (CommandFailure refusal)
            {
                return refusal.ExitCode == ExitCode.Unavailable ? refusal.Message : null;
            }
        }
    }
}
