using System.Runtime.CompilerServices;
using Dynamo.Core.Safety;
using Dynamo.Platform;
using Dynamo.Telemetry;

namespace Dynamo.Http;

/// <summary>Collects the status and the findings of a running node.</summary>
internal static class NodeHealth
{
    /// <summary>Handles GET /admin/node.</summary>
    public static async Task Get(HttpRequestContext ctx) =>
        await StatusJson.Respond(ctx, await Read(ctx.Node).ConfigureAwait(false)).ConfigureAwait(false);

    /// <summary>Handles GET /admin/health: the diagnosis from this node's status, the survey and the tables.</summary>
    public static async Task Diagnose(HttpRequestContext ctx)
    {
        var (node, telemetry) = (ctx.Node, ctx.Node.Telemetry());
        var tables = telemetry?.Tables.Refresh() ?? Task.CompletedTask;
        var outcome = await node.Execute(new SafetyRequest()).ConfigureAwait(false);
        var survey = outcome is SafetyReport safety ? SurveyStatus.Of(safety) : SurveyStatus.Failed(outcome.Message);
        await tables.ConfigureAwait(false);
        var report = await Read(node).ConfigureAwait(false);
        var members = node.View() is { } view ? MemberHealth.In(view, id => id == node.Self ? report : null) : [];
        var diagnosis = ClusterDiagnosis.Of(new ClusterStatus([.. members], survey, OfTables(telemetry)));
        await StatusJson.Respond(ctx, diagnosis).ConfigureAwait(false);
    }

    /// <summary>Makes a node's metrics report its findings, and those of the tables as last read.</summary>
    public static void Attach(NodeTelemetry telemetry, INodePort node) => telemetry.HealthGauge.Source = async () =>
        [.. (await Read(node).ConfigureAwait(false)).Findings!, .. OfTables(telemetry)];

    private static IEnumerable<HealthFinding> OfTables(NodeTelemetry? telemetry) =>
        TableHealth.Of(telemetry?.Tables.Latest() ?? new TableListing([], "They have not been read yet."));

    private static async Task<NodeReport> Read(INodePort node)
    {
        var status = await node.Status().ConfigureAwait(false);
        var (reading, telemetry, link) = (node.Reading(), node.Telemetry(), node.Link);
        var hasFiles = reading.Store.DiskBytes > 0;
        var report = new NodeReport
        {
            Name = node.Self.Name,
            Pid = status.ProcessId,
            NotServingReason = NullIfEmpty(status.NotServingReason),
            Runtime = status.Runtime,
            Keys = status.Keys,
            Tombstones = status.Tombstones,
            Partitions = status.Partitions,
            Hints = status.Hints,
            Exchanges = status.Counters.GetValueOrDefault(CounterNames.Exchanges),
            Storage = new StorageReport(
                status.Engine, status.StorageError, status.DiskFree, hasFiles ? reading.Store.DiskBytes : null,
                hasFiles ? reading.Store.ReusableBytes : null, status.IsDiskLow ? true : null, status.EncryptionKeyId,
                status.EncryptionWarning, !telemetry?.IsStoreSynced),
            RequestsInFlight = status.RequestsInFlight,
            Version = typeof(NodeHealth).Assembly.GetName().Version?.ToString(3),
            LinkProblem = link?.Progress is { Problem.Length: > 0 } progress
                ? $"Replication to {progress.Name} is delayed. {progress.Problem}"
                : null,
            LinkLagSeconds = link?.Progress is null ? null : link.Behind.TotalSeconds,
            ClockOffsetSeconds = reading.ClocksAhead.Max(static peer => (double?)Math.Abs(peer.Value)),
            Asking = NullIfEmpty(status.Asking),
            Clock = StatusJson.InstantOf(DateTimeOffset.UtcNow),
            ClockDoubt = NullIfEmpty(status.ClockDoubt),
            ClockRejected = node.View()?.Clock.IsWrong,
            RolledBackAt = status.Store.RolledBackAt,
            StoreId = status.Store.Id,
            Refilling = status.Store.IsRefilling,
            MaxOpenFiles = OpenFiles.Limit,
            Build = RuntimeFeature.IsDynamicCodeCompiled ? "managed" : "native",
            ProtocolLevel = FormatLevel.Newest,
            ProtocolLevelInUse = reading.ProtocolLevelInUse,
            InvariantViolations = reading.InvariantViolations > 0 ? reading.InvariantViolations : null,
            Transactions = reading.Transactions,
            ChangeLog = new(reading.Unpublished.Keys, reading.Unpublished.Lag.TotalSeconds),
            RowsCompared = reading.RowsCompared,
            Transfers = reading.Transfers,
            Certificates = [.. reading.Certificates.Select(static certificate => new CertificateReport(
                certificate.Listener, certificate.Subject, StatusJson.InstantOf(certificate.NotAfter)))],
            Refused = [.. status.Refused.Select(static p => new RejectedPeer(p.Node.Name, p.Address, p.Why))],
            MaxHints = telemetry?.MaxHints,
            UnreachableSeconds = telemetry?.UnreachableSeconds(),
            SharedSettings = telemetry?.Health.SharedSettings,
        };
        List<HealthFinding> findings = [.. NodeChecks.Of(node.Self.Name, report), .. telemetry?.Health.Read() ?? []];
        if (node.View() is { } view && NodeData.KnowsCluster(view)) findings.AddRange(QuorumCheck.Of(view));
        return report with { Findings = [.. findings.OrderBy(static finding => finding.Severity)] };

        static string? NullIfEmpty(string text) => text.Length == 0 ? null : text;
    }
}
