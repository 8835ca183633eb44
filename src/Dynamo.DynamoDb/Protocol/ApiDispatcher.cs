using System.Globalization;
using System.IO.Hashing;
using System.Text.Json;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace Dynamo.DynamoDb;

/// <summary>The request pipeline: limits, authentication, the operation, and the response or error.</summary>
internal sealed class ApiDispatcher(DynamoDbService service, HttpOptions options, Secrets secrets)
    : IHttpApplication<HttpContext>
{
    public const int MaxBodyBytes = 16 << 20;

    private const int MaxShortBodyBytes = 8 << 10;

    private static readonly TimeSpan DrainPollInterval = TimeSpan.FromMilliseconds(10);
    private readonly Authenticator _authenticator = new(secrets, options);
    private readonly string _requestIdPrefix = $"{TableRuntime.NextUInt64():X16}";
    private readonly IsolationCheck _isolation = new(TableType.Properties.NVal);
    private readonly long _startedAt = service.Time.GetTimestamp();
    private volatile bool _isStopping;
    private long _requests;
    private int _inFlight;

    private string StoppingMessage => $"{service.Node.Self} is stopping; other nodes take requests.";

    public HttpContext CreateContext(IFeatureCollection contextFeatures) => HttpServer.ContextOf(contextFeatures);

    public Task ProcessRequestAsync(HttpContext context) =>
        service.Node.RunCall(() => Route(context), IsShort(context.Request));

    private static bool IsShort(HttpRequest request) =>
        request is { Method: "POST", ContentLength: <= MaxShortBodyBytes, Headers.ContentEncoding.Count: 0 }
        && ApiOperations.Find(request.Headers["X-Amz-Target"].ToString())?.Name
            is "GetItem" or "PutItem" or "UpdateItem" or "DeleteItem";

    private Task Route(HttpContext context)
    {
        if (_isStopping || service.Node.IsStopping()) context.Response.Headers.Connection = "close";
        if (TriggerCalls.Includes(context.Request)) return TriggerCalls.Reject(context);
        if (service.ServeTestRoute is { } serve && TestRoutes.Includes(context.Request))
            return ServeIfAllowed(context, serve);
        if (context.Request.Method == "POST") return Serve(context, grant: null);
        if (context.Request.Method is "GET" or "HEAD") return CheckHealth(context);
        // This includes the CORS preflight of an origin that is not listed.
        context.Response.Headers.Allow = "GET, HEAD, POST";
        return HttpResponses.Text(context, 405, "The DynamoDB API takes POST requests.");
    }

    public void DisposeContext(HttpContext context, Exception? exception)
    {
    }

    /// <summary>Rejects new requests and waits for in-flight ones to finish, or until cancelled.</summary>
    public async Task Drain(CancellationToken limit)
    {
        _isStopping = true;
        while (Volatile.Read(ref _inFlight) > 0 && !limit.IsCancellationRequested)
            await Task.Delay(DrainPollInterval, TimeProvider.System, CancellationToken.None).ConfigureAwait(false);
    }

    private Task ServeIfAllowed(HttpContext context, RequestDelegate serve)
    {
        try
        {
            _ = _authenticator.CheckHeaders(context.Request);
        }
        catch (ApiException error)
        {
            return HttpResponses.Text(context, error.Status, error.Message);
        }

        return serve(context);
    }

    private async Task CheckHealth(HttpContext http)
    {
        http.Response.Headers.CacheControl = HttpResponses.NoCache;
        if (http.Request.Path.Value is not ("/" or "/health/ready"))
        {
            await HttpResponses.Text(http, 404, "This port serves the DynamoDB API. Its health check is GET /.")
                .ConfigureAwait(false);
            return;
        }

        var reason = _isStopping ? StoppingMessage
            : (await HealthEndpoints.CheckReady(service.Node).ConfigureAwait(false))?.Message
                ?? service.WhyUnavailable() ?? WhyIsolated();
        await HttpResponses.Text(http, reason is null ? 200 : 503, reason ?? $"healthy: {service.Node.Self}")
            .ConfigureAwait(false);
    }

    /// <summary>Serves one call.</summary>
    /// <param name="http">The request.</param>
    /// <param name="grant">
    /// The permission of a caller whose token and origin the HTTP port has checked, or null to check a signature.
    /// </param>
    public async Task Serve(HttpContext http, Grant? grant)
    {
        var target = http.Request.Headers["X-Amz-Target"].ToString();
        var operation = ApiOperations.Find(target) ?? (grant is null ? null : ConsoleOperations.Find(target));
        var telemetry = new CallTelemetry(service, http, operation);
        var requestId = $"{_requestIdPrefix}{Interlocked.Increment(ref _requests):X16}";
        using var bodies = new CallBodies(http, service.Admission, service.Time, MaxBodyBytes);
        using var response = new ResponseBody();
        var origin = new CallOrigin(http, requestId);
        ReadOnlyMemory<byte> body = default;
        JsonDocument? json = null;
        RequestReader? request = null;
        ApiException? error = null;
        ReadOnlyMemory<byte> bytes;
        var inFlight = Interlocked.Increment(ref _inFlight);
        try
        {
            var signature = grant is null ? _authenticator.CheckHeaders(http.Request) : null;
            origin = origin.Claimed();
            Admit(inFlight);
            body = await bodies.Receive().ConfigureAwait(false);
            var keys = signature is null ? null : _authenticator.Verify(signature, http.Request, body.Span);
            origin = origin.Accepted(grant, keys);
            http.Features.Get<ConnectionLimiter.ConnectionSlot>()?.MarkActive();
            if (operation is null) throw ApiOperation.Unknown(target);
            var authorization = grant is not null ? new Authorization(grant, operation)
                : keys is not null ? new Authorization(keys, operation) : null;
            body = bodies.Decode(body);
            json = RequestJson.Parse(body);
            request = new RequestReader(json.RootElement) { Authorization = authorization, Usage = new CallUsage() };
            var routed = Forwarding.Route(operation, service.Region, http.Request.Headers.Authorization);
            var fault = service.Hooks?.Faults.For(operation.Name, json.RootElement);
            var call = service.Begin(request, response.Json, http.Request.Headers["amz-sdk-invocation-id"]);
            call.Admission.Fault = fault;
            var running = routed.Run(call);
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            running = call.Admission.Leave(running);
            error = running.Exception?.InnerException as ApiException;
            if (error is null) await running.ConfigureAwait(false);
            else response.WriteError(error);
            bytes = error is not null || operation.HasOutput ? response.Complete() : default;
        }
#pragma warning disable CA1031 // Every failure must reach the client as an error of the protocol.
        catch (Exception ex)
#pragma warning restore CA1031
        {
            error = ex as ApiException ?? Unexpected(ex, operation, requestId);
            response.WriteError(error);
            bytes = response.Complete();
        }
        finally
        {
            Interlocked.Decrement(ref _inFlight);
            telemetry.Attribute(origin, operation, body, request, error);
            json?.Dispose();
        }

        if (error?.Code == "ThrottlingException")
            await service.Admission.PaceRejection(operation?.Name == "SearchVectors").ConfigureAwait(false);

        // A TCP load balancer can move a client to another node only when it reconnects.
        if (error is { Status: >= 500 } && WhyIsolated() is not null) http.Response.Headers.Connection = "close";
        http.Response.StatusCode = error?.Status ?? 200;
        http.Response.ContentType = "application/x-amz-json-1.0";
        http.Response.ContentLength = bytes.Length;
        http.Response.Headers["x-amzn-RequestId"] = requestId;
        http.Response.Headers["x-amz-crc32"] = Crc32.HashToUInt32(bytes.Span).ToString(CultureInfo.InvariantCulture);
        telemetry.End(requestId, request?.OnlyTable ?? "", error);
        await bodies.Send(bytes, isToRegion: operation?.IsBetweenRegions() == true).ConfigureAwait(false);
    }

    // Load is shed before the body is read.
    private void Admit(int inFlight)
    {
        if (_isStopping) throw ApiException.Unavailable(StoppingMessage);
        if (inFlight > options.MaxConcurrentRequests)
            throw ApiException.Throttling($"The node is serving {options.MaxConcurrentRequests} requests, its limit.");
        if (service.Node.Refusal() is { } overloaded) throw ApiException.From(overloaded);
    }

    private string? WhyIsolated()
    {
        if (service.Node.View() is not { } view) return null;
        lock (_isolation) return _isolation.Check(view, service.Time.GetElapsedTime(_startedAt));
    }

    private ApiException Unexpected(Exception ex, ApiOperation? operation, string requestId)
    {
        options.Log.LogError(ex, "DynamoDB request {RequestId} ({Operation}) failed.", requestId, operation?.Name);
        return ApiException.Internal($"Internal error; see request {requestId} in the log of {service.Node.Self}.");
    }
}
