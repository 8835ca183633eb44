using System.Net;

namespace Dynamo.Telemetry;

/// <summary>Logs the administrative actions and rejected credentials of all APIs. It is thread-safe.</summary>
internal sealed class AuditLog(string node, TimeProvider time, Action<NodeEvent> log)
{
    /// <summary>The most sources of rejections, and kinds of repeated actions, that one minute tells apart.</summary>
    public const int MaxSources = 20;

    private static readonly TimeSpan Period = TimeSpan.FromMinutes(1);
    private static readonly AuditEntry Others = new("*", "*", "*", "", "*", "", "*");
    private readonly Lock _lock = new();

    // The occurrences that have not been logged, by what they have in common.
    private readonly Dictionary<AuditEntry, (AuditEntry Last, long Times)> _actions = [], _denials = [];
    private long _startedAt = time.GetTimestamp();

    public void Action(AuditEntry entry) => Write(entry, isDenial: false, times: 1);

    /// <summary>Logs an action that a tool repeats rapidly: the first at once, and the rest as a count.</summary>
    public void RepeatedAction(AuditEntry entry)
    {
        var kind = entry with { RequestId = "" };
        lock (_lock)
        {
            if (TryCount(_actions, kind, entry)) return;
            if (_actions.Count < MaxSources) _actions[kind] = (entry, 0);
        }

        Action(entry);
    }

    /// <summary>Logs a request that was rejected for its credentials or permissions, at a bounded rate.</summary>
    public void Denied(AuditEntry entry)
    {
        var source = entry with { RequestId = "", Action = "", Target = "" };
        lock (_lock)
        {
            if (TryCount(_denials, source, entry)) return;
            if (_denials.Count >= MaxSources)
            {
                _denials[Others] = (Others, _denials.GetValueOrDefault(Others).Times + 1);
                return;
            }

            _denials[source] = (entry, 0);
        }

        Write(entry, isDenial: true, times: 1);
    }

    /// <summary>Logs the counts of repetitions if a minute has passed. Call every second.</summary>
    public void Advance() => FlushAfter(Period);

    /// <summary>Logs the counts of repetitions now. Call when the node stops.</summary>
    public void Flush() => FlushAfter(TimeSpan.MinValue);

    private void FlushAfter(TimeSpan period)
    {
        List<(AuditEntry Last, long Times)> actions, denials;
        lock (_lock)
        {
            if (time.GetElapsedTime(_startedAt) < period) return;
            _startedAt = time.GetTimestamp();
            actions = [.. _actions.Values.Where(static repeated => repeated.Times > 0)];
            denials = [.. _denials.Values.Where(static repeated => repeated.Times > 0)];
            _actions.Clear();
            _denials.Clear();
        }

        foreach (var (last, times) in actions) Write(last, isDenial: false, times);
        foreach (var (last, times) in denials) Write(last, isDenial: true, times);
    }

    private static bool TryCount(
        Dictionary<AuditEntry, (AuditEntry Last, long Times)> counts, AuditEntry kind, AuditEntry entry)
    {
        if (!counts.TryGetValue(kind, out var known)) return false;
        counts[kind] = (entry, known.Times + 1);
        return true;
    }

    // The message is not quoted in the text format, so a name in it could imitate fields.
    private void Write(AuditEntry entry, bool isDenial, long times) => log(new NodeEvent(
        isDenial ? EventLevel.Warning : EventLevel.Info, isDenial ? EventNames.AccessDenied : EventNames.AdminAction,
        "dynamo.audit", isDenial ? "Access denied." : "Administrative action.",
        ("node", node), ("api", entry.Api), ("action", TerminalText.Escape(entry.Action)),
        ("target", TerminalText.Escape(entry.Target)), ("outcome", entry.Outcome),
        ("caller", TerminalText.Escape(entry.Caller)), ("address", entry.Address), ("request_id", entry.RequestId),
        ("times", times), ("change", TerminalText.Escape(entry.Change))));
}

/// <summary>A request in the audit log. Text from the client must have passed <see cref="ShownText"/>.</summary>
internal sealed record AuditEntry(
    string Api, string Caller, string Address, string RequestId, string Action, string Target, string Outcome)
{
    /// <summary>The caller of a request without valid credentials.</summary>
    public const string Anonymous = "anonymous";

    /// <summary>The settings that the request sets, with their new values; empty for none.</summary>
    public string Change { get; init; } = "";

    public static string NewRequestId() => $"{Guid.NewGuid():N}";

    public static string AddressOf(IPAddress? client) =>
        (client is { IsIPv4MappedToIPv6: true } ? client.MapToIPv4() : client)?.ToString() ?? "";
}
