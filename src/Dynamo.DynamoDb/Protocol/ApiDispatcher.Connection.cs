using System.Globalization;
using System.IO.Hashing;
using Microsoft.AspNetCore.Http;

namespace Dynamo.DynamoDb;

internal sealed partial class ApiDispatcher
{
    /// <summary>Serves the calls of one connection, one after another.</summary>
    /// <remarks>A call's state is in fields, because local variables would be allocated for every call.</remarks>
#pragma warning disable CA1001 // Between calls, the response holds no buffer.
    internal sealed class Connection(ApiDispatcher dispatcher, DynamoDbService service, HttpContext http, Grant? grant)
#pragma warning restore CA1001
    {
        // The next call reuses these two, unless Release drops them.
        private CallBodies? _bodies;
        private ResponseBody? _response;

        private CallState _current;

        // A client that reads pages gets similar ones.
        private int _previousBytes;

        public HttpContext Http => http;

        public Func<Task> Route => field ??= () => dispatcher.Route(this);

        public string Target => http.Request.Headers["X-Amz-Target"].ToString();

        /// <summary>Serves the current request as a call.</summary>
        public async Task Serve()
        {
            var operation = ApiOperations.Find(Target) ?? (grant is null ? null : ConsoleOperations.Find(Target));
            var requestId = $"{dispatcher._requestIdPrefix}{Interlocked.Increment(ref dispatcher._requests):X16}";
            _current = new CallState(service, new CallOrigin(http, requestId), operation);
            _bodies ??= new CallBodies(http, service.Admission, service.Time, MaxBodyBytes);
            _response?.Json.WriteStartObject();
            _response ??= new ResponseBody { ExpectedPageBytes = _previousBytes };
            try
            {
                try
                {
                    var inFlight = Interlocked.Increment(ref dispatcher._inFlight);
                    if (grant is null) _current.Signature = dispatcher._authenticator.CheckHeaders(http.Request);
                    _current.Origin = _current.Origin.Claimed();
                    dispatcher.Admit(inFlight);
                    await _bodies.Receive().ConfigureAwait(false);
                    await (_current.Running = Start()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    _current.Running = _current.Call!.Admission.Leave(_current.Running);
                    _current.Error = _current.Running.Exception?.InnerException as ApiException;
                    if (_current.Error is null) await _current.Running.ConfigureAwait(false);
                    CompleteResponse();
                }
#pragma warning disable CA1031 // Every failure must reach the client as an error of the protocol.
                catch (Exception ex)
#pragma warning restore CA1031
                {
                    _current.Error = ex as ApiException ?? dispatcher.Unexpected(ex, _current);
                    CompleteResponse();
                }
                finally
                {
                    Interlocked.Decrement(ref dispatcher._inFlight);
                    _current.Attribute(_bodies.Request);
                    _current.Json?.Dispose();
                }

                if (_current.Error?.Code == "ThrottlingException")
                    await service.Admission.PaceRejection(_current.Operation?.Name == "SearchVectors")
                        .ConfigureAwait(false);
                await Send().ConfigureAwait(false);
            }
            finally
            {
                Release();
            }
        }

        private Task Start()
        {
            var keys = _current.Signature is not { } signature ? null
                : dispatcher._authenticator.Verify(signature, http.Request, _bodies!.Request.Span);
            _current.Origin = _current.Origin.Accepted(grant, keys);
            http.Features.Get<ConnectionLimiter.ConnectionSlot>()?.MarkActive();
            var operation = _current.Operation ?? throw ApiOperation.Unknown(Target);
            var authorization = grant is not null ? new Authorization(grant, operation)
                : keys is not null ? new Authorization(keys, operation) : null;
            var json = (_current.Json = RequestJson.Parse(_bodies!.Decode())).RootElement;
            var request = _current.Request = new RequestReader(json) { Usage = new() };
            request.Authorization = authorization;
            var routed = Forwarding.Route(operation, service.Region, http.Request.Headers.Authorization);
            var fault = service.Hooks?.Faults.For(operation.Name, json);
            if (service.Hooks is { UsesClientRegion: true })
                ClientRegion.Use(http.Request.Headers.Authorization, service.Region.Name);
            var call = _current.Call = service.Begin(request, _response!.Json);
            call.InvocationId = http.Request.Headers["amz-sdk-invocation-id"];
            call.Host = http.Request.Headers.Host;
            call.Admission.Fault = fault;
            return routed.Run(call);
        }

        private void CompleteResponse()
        {
            if (_current.Error is { } error) _response!.WriteError(error);
            if (_current.Error is not null || _current.Operation!.HasOutput) _current.Response = _response!.Complete();
        }

        private Task Send()
        {
            var (error, bytes, response) = (_current.Error, _current.Response, http.Response);

            // A TCP load balancer can move a client to another node only when it reconnects.
            if (error is { Status: >= 500 } && dispatcher.WhyIsolated() is not null)
                response.Headers.Connection = "close";
            response.StatusCode = error?.Status ?? 200;
            response.ContentType = "application/x-amz-json-1.0";
            response.ContentLength = bytes.Length;
            response.Headers["x-amzn-RequestId"] = _current.Origin.RequestId;
            response.Headers["x-amz-crc32"] = Crc32.HashToUInt32(bytes.Span).ToString(CultureInfo.InvariantCulture);
            _current.End();
            return _bodies!.Send(bytes, isToRegion: _current.Operation?.IsBetweenRegions() == true);
        }

        // Other calls, and failed ones, may leave tasks behind, and a large response a timer. Those must never see the
        // state of a later call.
        private void Release()
        {
            var isReusable = _current is { Error: null, Response.Length: <= ByteBudget.Negligible }
                && IsOnOneItem(_current.Operation);
            _previousBytes = Math.Min(_current.Response.Length, 2 * PageReader.MaxBytes);
            _current = default;
            _bodies!.Release();
            _response!.Clear();
            if (isReusable) return;
            _response.Dispose();
            (_bodies, _response) = (null, null);
        }
    }
}
