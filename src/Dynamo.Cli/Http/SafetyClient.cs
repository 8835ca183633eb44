using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Core;

namespace Dynamo.Cli.Http;

/// <summary>Asks a cluster whether its nodes have their data; see <see cref="SafetyReport"/>.</summary>
/// <remarks>Nodes before version 0.5.0 cannot run the survey, so another member is asked in their place.</remarks>
/// <param name="node">The client for any node.</param>
/// <param name="access">The credentials and TLS settings.</param>
internal sealed class SafetyClient(NodeClient node, NodeAccess? access)
{
    /// <summary>The error message for a cluster in which no node can run the survey.</summary>
    public const string Unsupported =
        "No node that responded runs version 0.5.0 or later, so none can check whether the nodes have their data.";

    /// <summary>The time between two checks.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private const string ReportPath = "/admin/safety";

    // A new cluster or type is complete within about a second, which should not be reported as a problem.
    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(5);

    // A survey covers every group of every member, which a long copy should not have to compete with.
    private static readonly TimeSpan LongPollInterval = TimeSpan.FromSeconds(2);

    // It exceeds the time that a node takes to give up on an unresponsive member.
    private static readonly TimeSpan MemberTimeout = TimeSpan.FromSeconds(15);

    /// <summary>The <c>table_outage</c> of the last survey, or null if it had none.</summary>
    public JsonNode? TableOutage { get; private set; }

    /// <summary>The <c>caution</c> of the last survey, or null if it had none.</summary>
    public string? Caution { get; private set; }

    /// <summary>Returns the body of a successful response, or null if no member has the endpoint.</summary>
    /// <exception cref="CommandFailure">The node does not respond, or reports an error or an unmet condition.</exception>
    public async Task<string?> Get(string path, CancellationToken cancel)
    {
        if (await Get(node, path, cancel) is { } own) return own;
        var cluster = await node.Json<ClusterResponse>(NodeClient.ClusterPath, cancel);
        var members = new MemberConnector(node, cluster.Self, cluster.Id, access);
        foreach (var member in cluster.Members.Where(member => member.Reachable && member.Name != cluster.Self))
        {
            try
            {
                using var client = (await members.Connect(member.Name, member.Url, MemberTimeout, cancel)).Client;
                if (await Get(client, path, cancel) is { } body) return body;
            }
            catch (CommandFailure failure) when (failure.ExitCode == ExitCode.Unreachable)
            {
                // Any other member can run the survey.
            }
        }

        return null;
    }

    /// <summary>Returns the problems that remain after a few seconds, or null if no member can report them.</summary>
    /// <remarks>It repeats the survey only while waiting can help, which it cannot once an operator has to act.</remarks>
    public async Task<IReadOnlyList<SafetyFinding>?> Problems(CancellationToken cancel)
    {
        var started = Time.GetTimestamp();
        for (var (lastVerified, isFirst) = (started, true); ; isFirst = false)
        {
            if (!isFirst) await Task.Delay(PollInterval, Time, cancel);
            var problems = await Survey(cancel);

            // A survey fails for a moment if the node sheds load or its ring changes.
            if (problems?.Any(static problem => problem.Is(SafetyProblemKind.Unverified)) != true)
                lastVerified = Time.GetTimestamp();
            else if (Time.GetElapsedTime(lastVerified) < SettlingTime) continue;

            if (problems is null || problems.Any(static problem => problem.NeedsOperator)
                || problems.All(static problem =>
                    problem.Is(SafetyProblemKind.NoRedundancy) || problem.Is(SafetyProblemKind.NoContacts))
                || Time.GetElapsedTime(started) >= SettlingTime) return problems;
        }
    }

    /// <summary>Waits while consistent types are being copied, and returns the problems that they have left.</summary>
    /// <param name="concerns">Selects the nodes whose missing groups matter.</param>
    /// <param name="onWaiting">Called with the progress while the copying is not finished.</param>
    /// <param name="cancel">Stops waiting.</param>
    public async Task<IReadOnlyList<SafetyFinding>> AwaitGroups(
        Func<string, bool> concerns, Action<string> onWaiting, CancellationToken cancel)
    {
        var (wait, started) = (new GroupWait(concerns, onWaiting), Time.GetTimestamp());
        while (true)
        {
            IReadOnlyList<SafetyFinding> problems;
            try
            {
                problems = await Survey(cancel) ?? [];
            }
            catch (CommandFailure failure) when (failure.ExitCode == ExitCode.Unreachable)
            {
                problems = [Unverified(failure)];
            }

            var elapsed = Time.GetElapsedTime(started);
            if (wait.OnSurvey(problems, elapsed) is { } remaining) return remaining;
            await Task.Delay(elapsed < SettlingTime ? PollInterval : LongPollInterval, Time, cancel);
        }
    }

    /// <summary>Returns the problem of a survey that has failed.</summary>
    public static SafetyFinding Unverified(Exception fault) => new(
        SafetyFinding.NameOf(SafetyProblemKind.Unverified),
        $"It is unknown whether the nodes have their data: {fault.Message}", "Try again.");

    private static async Task<string?> Get(NodeClient client, string path, CancellationToken cancel)
    {
        using var response = await client.SendUnchecked(HttpMethod.Get, path, "", cancel);
        if (response.StatusCode == HttpStatusCode.NotFound) return null;
        await response.EnsureSuccess(cancel);
        return (await response.Content.ReadAsStringAsync(cancel)).Trim();
    }

    private async Task<IReadOnlyList<SafetyFinding>?> Survey(CancellationToken cancel)
    {
        try
        {
            TableOutage = null;
            if (await Get(ReportPath, cancel) is not { } body) return null;
            var report = JsonNode.Parse(body);
            TableOutage = report?["table_outage"];
            Caution = report?["caution"]?.ToString();
            var problems = report?["problems"] as JsonArray ?? throw new JsonException("it has no problems");
            return node.Deserialize<List<SafetyFinding>>(problems, ReportPath);
        }
        catch (Exception fault) when (fault is JsonException or CommandFailure { ExitCode: ExitCode.Unavailable })
        {
            return [Unverified(fault)];
        }
    }
}

/// <summary>A <see cref="SafetyProblem"/> in the response of <c>/admin/safety</c>.</summary>
internal sealed record SafetyFinding(string Kind, string Message, string Remedy, string? Node = null, string? Type = null)
{
    /// <summary>Whether the problem may last until an operator intervenes.</summary>
    public bool NeedsOperator => Is(SafetyProblemKind.MajorityLost) || Is(SafetyProblemKind.Damaged)
        || Is(SafetyProblemKind.UnmergedRows) || Is(SafetyProblemKind.Unresponsive) || Is(SafetyProblemKind.Unverified)
        || Is(SafetyProblemKind.MoveStalled);

    /// <summary>Whether keys are unavailable, or may be.</summary>
    public bool EndangersKeys =>
        Is(SafetyProblemKind.MajorityLost) || Is(SafetyProblemKind.NoMajority) || Is(SafetyProblemKind.Unverified);

    public static string NameOf(SafetyProblemKind kind) => SafetyProblem.NameOf(kind);

    /// <summary>Returns the problem as a finding. A kind from a later release has an unknown severity.</summary>
    public HealthFinding ToFinding() => new(
        Enum.GetValues<SafetyProblemKind>().Where(Is).Select(SafetyProblem.SeverityOf)
            .FirstOrDefault(HealthSeverity.Unknown),
        Kind, Node ?? Type ?? "", Message, Remedy);

    public bool Is(SafetyProblemKind kind) => Kind == NameOf(kind);

    public override string ToString() => $"{Message} {Remedy}";
}
