using System.Diagnostics;
using Dynamo.Telemetry;
using Microsoft.AspNetCore.Http;

namespace Dynamo.DynamoDb;

/// <summary>The latency metric, the trace activity and the attribution of one call.</summary>
/// <remarks>The activity is the parent of those of the call's reads and writes.</remarks>
internal readonly struct CallTelemetry
{
    private readonly DynamoDbService _service;
    private readonly HttpContext _http;
    private readonly string _operation;
    private readonly long _startedAt;
    private readonly Activity? _activity;

    /// <summary>Begins to measure a call. The operation is null if it is unknown.</summary>
    public CallTelemetry(DynamoDbService service, HttpContext http, ApiOperation? operation)
    {
        _service = service;
        _http = http;
        _operation = operation?.Name ?? "unknown";
        _startedAt = service.Time.GetTimestamp();
        _activity = HttpTraces.Begin(http);
    }

    /// <summary>Records the call in the audit log and for <c>dynamo top</c>, while its JSON is still valid.</summary>
    public void Attribute(
        CallOrigin origin, ApiOperation? operation, ReadOnlyMemory<byte> body, RequestReader? request,
        ApiException? error)
    {
        if (_service.Node.Telemetry() is not { } node) return;
        CallAudit.Record(node.Audit, origin, operation, body, request, error);

        // Regions wait for each other's changes, so their calls would always be the slowest.
        if (operation is null || operation.IsBetweenRegions()) return;
        var micros = _service.Time.GetElapsedTime(_startedAt).Ticks / TimeSpan.TicksPerMicrosecond;
        (request?.Usage ?? new CallUsage()).Record(node.Top, origin, _operation, request, error, micros);
    }

    /// <summary>Records the call, after the response's status has been set.</summary>
    /// <param name="requestId">The id that the response carries.</param>
    /// <param name="table">The only table that the call named, or "".</param>
    /// <param name="error">The error, or null on success.</param>
    public void End(string requestId, string table, ApiException? error)
    {
        var outcome = error?.Code ?? "ok";
        var tableExists = outcome is "ok" or "ConditionalCheckFailedException" or "TransactionCanceledException";
        var took = _service.Time.GetElapsedTime(_startedAt);
        _service.Node.Telemetry()?.Record(new DynamoDbCall(_operation, table, tableExists, outcome, took));
        if (_activity is null) return;
        _activity.DisplayName = $"DynamoDB.{_operation}";
        _activity.SetTag("rpc.service", "DynamoDB").SetTag("rpc.method", _operation)
            .SetTag("aws.request_id", requestId).SetTag("error.type", error?.Code)
            .SetTag("dynamo.node", _service.Node.Self.Name).SetTag("dynamo.table", table.Length > 0 ? table : null);
        HttpTraces.End(_activity, _http);
    }
}
