using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Dynamo.Chaos.Beds;
using Dynamo.Chaos.Checkers;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>The report entry for one fault and its effect on clients. See <see cref="FaultFigures"/>.</summary>
internal sealed record FaultReport(
    string Fault, string What, double AtSeconds, double LastedSeconds, double HealedInSeconds, int Operations, int Silenced, int Failed,
    int FailedUnexcused, double UnavailableSeconds);

/// <summary>The result of a chaos run. Property names are also the JSON field names.</summary>
internal sealed record ChaosReport : IReport
{
    public static readonly JsonSerializerOptions Format = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower, WriteIndented = true, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private const int MaxFindingsShown = 20;

    public required ulong Seed { get; init; }

    public required int Nodes { get; init; }

    /// <summary>Nodes of a second cluster, linked with the first; null for none.</summary>
    public int? LinkedNodes { get; init; }

    /// <summary>The testbed's description.</summary>
    public required string Where { get; init; }

    public required int Operations { get; init; }

    /// <summary>Operations that succeeded.</summary>
    public required int Succeeded { get; init; }

    /// <summary>Puts and deletes that were acknowledged.</summary>
    public required int Acknowledged { get; init; }

    public required int Lost { get; init; }

    public required int Resurrected { get; init; }

    /// <inheritdoc cref="ChaosVerdict.Returned"/>
    public required int Returned { get; init; }

    /// <inheritdoc cref="ChaosVerdict.Doubled"/>
    public required int Doubled { get; init; }

    /// <inheritdoc cref="ChaosVerdict.Outlived"/>
    public required int Outlived { get; init; }

    /// <inheritdoc cref="ChaosVerdict.Lacking"/>
    public required int ListsLacking { get; init; }

    public required int Diverged { get; init; }

    /// <summary>Key listings that were returned as complete.</summary>
    public required int Lists { get; init; }

    /// <summary>Key listings that failed.</summary>
    public required int ListsRefused { get; init; }

    /// <summary>Successful operations on sets and last-write-wins keys.</summary>
    public required int SucceededBeside { get; init; }

    /// <summary>Fresh keys that one client wrote and then deleted; see <see cref="FreshKeyClients"/>.</summary>
    public required int Errands { get; init; }

    /// <summary>Fresh keys that were written while their first owner was paused.</summary>
    public required int ErrandsWhileFrozen { get; init; }

    /// <summary>The maximum failure detection time in seconds.</summary>
    public required double DetectionSeconds { get; init; }

    /// <summary>Operations that failed while there was no fault at all.</summary>
    public required int FailedInCalm { get; init; }

    public required IReadOnlyList<FaultReport> Faults { get; init; }

    /// <summary>IP packets carried between the nodes, and lost on purpose; null on loopback.</summary>
    public long? PacketsCarried { get; init; }

    /// <inheritdoc cref="PacketsCarried"/>
    public long? PacketsLost { get; init; }

    /// <summary>One message per violation.</summary>
    public required IReadOnlyList<string> Findings { get; init; }

    /// <summary>Whether no violation was found.</summary>
    public bool IsClean => Findings.Count == 0;

    public static ChaosReport Of(
        ChaosOptions options, Testbed bed, ClientHistories clients, (int All, int WhileFrozen) freshKeys, IReadOnlyList<FaultFigures> faults,
        IReadOnlyList<HistoryLine> failedInCalm, ChaosVerdict verdict, IEnumerable<string> findings, (long Carried, long Lost)? packets)
    {
        var history = clients.Values;
        var start = history.Count == 0 ? 0 : history.Min(static l => l.Began);
        return new ChaosReport
        {
            Seed = options.Seed,
            Nodes = options.Nodes,
            LinkedNodes = options.LinkedNodes > 0 ? options.LinkedNodes : null,
            Where = bed.Description,
            Operations = history.Count,
            Succeeded = history.Count(static l => l.Succeeded),
            Acknowledged = history.Count(static l => l.IsAcknowledgedWrite),
            Lost = verdict.Lost,
            Resurrected = verdict.Resurrected,
            Returned = verdict.Returned,
            Doubled = verdict.Doubled,
            Outlived = verdict.Outlived,
            ListsLacking = verdict.Lacking,
            Diverged = verdict.Diverged,
            Lists = clients.Lists.Count(static l => l.Names is not null),
            ListsRefused = clients.Lists.Count(static l => l.Names is null),
            SucceededBeside = clients.Sets.Concat(clients.Latest).Count(static l => l.Succeeded),
            Errands = freshKeys.All,
            ErrandsWhileFrozen = freshKeys.WhileFrozen,
            DetectionSeconds = Fleet.Detection.TotalSeconds,
            FailedInCalm = failedInCalm.Count,
            PacketsCarried = packets?.Carried,
            PacketsLost = packets?.Lost,
            Faults = [.. faults.Select(f => new FaultReport(
                f.Window.Kind, f.Window.Description, Seconds(f.Window.Began - start), Seconds(f.Window.Healing - f.Window.Began),
                Seconds(f.Window.Healed - f.Window.Healing), f.Operations, f.Silenced, f.Failed, f.Unexcused.Count,
                Math.Round(f.Unavailable.TotalSeconds, 2)))],
            Findings =
            [
                .. verdict.Findings, .. findings,
                .. failedInCalm.Select(l => $"{Describe(l, start)} failed while no fault was active: {l.Error}"),
                .. faults.SelectMany(f => f.Unexcused.Select(l => $"{Describe(l, start)} failed during \"{f.Window.Kind}\" although a quorum was reachable: {l.Error}")),
            ],
        };
    }

    /// <summary>Formats the report as lines of text.</summary>
    public IEnumerable<string> Describe()
    {
        yield return "";
        yield return "fault       at s  lasted s  healed s   operations  silenced  failed  unexcused  unavailable s";
        foreach (var f in Faults)
            yield return string.Create(CultureInfo.InvariantCulture,
                $"{f.Fault,-10} {f.AtSeconds,5:0}  {f.LastedSeconds,8:0.0}  {f.HealedInSeconds,8:0.0}  {f.Operations,11}  {f.Silenced,8}  {f.Failed,6}  {f.FailedUnexcused,9}  {f.UnavailableSeconds,13:0.00}");
        yield return "";
        yield return string.Create(CultureInfo.InvariantCulture,
            $"{Operations} operations on {Nodes}{(LinkedNodes is { } linked ? $" and {linked} linked" : "")} nodes {Where}: {Succeeded} succeeded, {Acknowledged} writes acknowledged; detection takes {DetectionSeconds:0.0} s.");
        yield return $"{SucceededBeside} more on sets and where the last write wins; {Lists} lists, {ListsRefused} refused; "
            + $"{Errands} errands, {ErrandsWhileFrozen} while the first owner stood still.";
        yield return $"lost {Lost}, returned {Returned}, doubled {Doubled}, outlived {Outlived}, lists lacking {ListsLacking}, "
            + $"resurrected {Resurrected}, diverged {Diverged}, failed in calm {FailedInCalm}, "
            + $"failed unexcused {Faults.Sum(static f => f.FailedUnexcused)}; seed {Seed}";
        foreach (var finding in Findings.Take(MaxFindingsShown)) yield return finding;
        if (Findings.Count > MaxFindingsShown) yield return $"... and {Findings.Count - MaxFindingsShown} more, in the report.";
        yield return IsClean ? "clean" : $"{Findings.Count} findings";
    }

    private static double Seconds(long microseconds) => Math.Round(microseconds / 1e6, 1);

    private static string Describe(HistoryLine line, long start) => string.Create(CultureInfo.InvariantCulture,
        $"{line.Kind} {line.Id} of {line.Key} by {line.Client} at {Seconds(line.Began - start):0.0} s, after {(line.Ended - line.Began) / 1000} ms,");
}
