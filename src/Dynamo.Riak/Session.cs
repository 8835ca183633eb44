using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;
using System.Text;
using Dynamo.Core;
using Dynamo.Http;
using Dynamo.Riak.Messages;
using Google.Protobuf;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Logging;

namespace Dynamo.Riak;

/// <summary>One client connection. Each request is completed before the next one is read.</summary>
/// <remarks>A rejected or malformed request gets an error response, and the connection stays open.</remarks>
internal sealed class Session(ConnectionContext connection, RiakServerState server) : IAsyncDisposable
{
    // Riak's own wording, which clients may match on.
    private const string StartTlsFirst = "Security is enabled, please STARTTLS first";

    private static readonly ByteString NoClientId = ByteString.CopyFrom(0, 0, 0, 0);

    private PipeReader _input = connection.Transport.Input;
    private Frames _frames = new(connection.Transport.Input, connection.Transport.Output, server.Time);
    private SslStream? _tls;
    private ByteString _clientId = NoClientId;
    private readonly ConnectionLimiter.ConnectionSlot? _slot = connection.Features.Get<ConnectionLimiter.ConnectionSlot>();
    private byte[]? _tokenHash;

    /// <summary>Serves requests until the client disconnects, the server stops or a timeout expires.</summary>
    public async Task Run()
    {
        using var closing = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested
            .Register(() => _input.CancelPendingRead());
        try
        {
            while (await _frames.Next(mayIdle: MayIdle).ConfigureAwait(false) is { } head && await Serve(head).ConfigureAwait(false))
            {
            }
        }
        catch (TimeoutException ex)
        {
            const string stopped = "The client stalled in mid-message, or was idle without authenticating.";
            connection.Abort(new ConnectionAbortedException(stopped, ex));
        }
        catch (Exception ex) when (IsConnectionError(ex))
        {
            // The client has disconnected or failed the TLS handshake.
        }
    }

    private bool AwaitsTls => server.RequiresTls && _tls is null;

    private bool MayIdle => !AwaitsTls && (_tokenHash is not null || !server.Secrets.RequiresToken);

    private CancellationToken Closed => connection.ConnectionClosed;

    public ValueTask DisposeAsync() => _tls?.DisposeAsync() ?? default;

    private static bool IsConnectionError(Exception ex) =>
        ex is IOException or ConnectionAbortedException or OperationCanceledException or AuthenticationException;

    // Returns false if the connection has ended.
    private async Task<bool> Serve(RiakFrameHeader head)
    {
        // As in Riak, this includes ping. It includes authentication, so no token is accepted in plaintext.
        if (AwaitsTls && head.Code != MessageCodes.StartTls)
            return await SkipAndReply(head, Reply.Error(StartTlsFirst)).ConfigureAwait(false);

        // Looked up for every message, so that revoking a token takes effect on open connections.
        var grant = server.Secrets.RequiresToken ? _tokenHash is null ? Grant.Anonymous : server.Secrets.Find(_tokenHash) : Grant.Unrestricted;
        if (grant is null)
        {
            // Close the connection, so that the client reconnects with a new token.
            await SkipAndReply(head, Reply.Error("The token that this connection authenticated with is no longer valid.")).ConfigureAwait(false);
            return false;
        }

        if (grant != Grant.Anonymous && !AwaitsTls) _slot?.MarkActive();
        if (CheckAdmission(head, grant) is { } rejection) return await SkipAndReply(head, rejection).ConfigureAwait(false);
        if (!server.Begin(out var overloaded)) return await _frames.Skip(head).ConfigureAwait(false) && await Send(Reply.Error(overloaded)).ConfigureAwait(false);
        try
        {
            return await Dispatch(head).ConfigureAwait(false);
        }
        catch (InvalidProtocolBufferException ex)
        {
            return await Send(Reply.Error($"The message with code {head.Code} cannot be read: {ex.Message}")).ConfigureAwait(false);
        }
        catch (Exception ex) when (ex is not TimeoutException && !IsConnectionError(ex))
        {
            server.Log.LogError(ex, "A Protocol Buffers request with code {Code} failed.", head.Code);
            return await Send(Reply.Error(
                "Internal error; see the node's log for details.")).ConfigureAwait(false);
        }
        finally
        {
            server.End();
        }
    }

    // Runs before the message body is read.
    private Reply? CheckAdmission(RiakFrameHeader head, Grant grant)
    {
        if (head.Length > server.MaxMessageBytes)
            return Reply.Error($"The message has {head.Length} bytes; the limit is {server.MaxMessageBytes}.");
        var needed = MessageCodes.RequiredRight(head.Code) ?? Right.Read;
        if (grant.Permission == Right.None && needed > Right.None)
            return Reply.Error(_tls is null && server.Secrets.Tls is not null
                ? StartTlsFirst
                : "This node requires a token: authenticate with it as the password first.");
        if (grant.Authorize(needed) is { Length: > 0 } denied) return Reply.Error($"Permission denied: {denied}");
        if (MessageCodes.RequiredRight(head.Code) is null) return Unknown(head);
        var accessesKeys = head.Code is MessageCodes.Get or MessageCodes.Put or MessageCodes.Delete or MessageCodes.GetCounter or MessageCodes.UpdateCounter
            or MessageCodes.FetchData or MessageCodes.UpdateData or MessageCodes.Index;
        return accessesKeys && server.Node.Refusal() is { } overloaded ? Reply.Failure(overloaded) : null;
    }

    private static Reply Unknown(RiakFrameHeader head) => Reply.Error($"Unknown message code: {head.Code}");

    private Task<bool> Dispatch(RiakFrameHeader head)
    {
        var node = server.Node;
        return head.Code switch
        {
            MessageCodes.Get => Handle(head, RpbGetReq.Parser, request => ObjectRequests.Get(node, request)),
            MessageCodes.Put => Handle(head, RpbPutReq.Parser, request => ObjectRequests.Put(node, request, server.MaxValueBytes)),
            MessageCodes.Delete => Handle(head, RpbDelReq.Parser, request => ObjectRequests.Delete(node, request)),
            MessageCodes.GetCounter => Handle(head, RpbCounterGetReq.Parser, request => CounterRequests.Get(node, request)),
            MessageCodes.UpdateCounter => Handle(head, RpbCounterUpdateReq.Parser, request => CounterRequests.Update(node, request)),
            MessageCodes.FetchData => Handle(head, DtFetchReq.Parser, request => DataRequests.Fetch(node, request)),
            MessageCodes.UpdateData => Handle(head, DtUpdateReq.Parser, request => DataRequests.Update(node, request)),
            MessageCodes.GetBucket => Handle(
                head, RpbGetBucketReq.Parser, request => Task.FromResult(BucketRequests.Get(node, request))),
            MessageCodes.SetBucket => Handle(head, RpbSetBucketReq.Parser, request => BucketRequests.Set(node, request)),
            MessageCodes.ResetBucket => Handle(head, RpbGetBucketReq.Parser, request => BucketRequests.Reset(node, request)),
            MessageCodes.GetBucketType => Handle(
                head, RpbGetBucketTypeReq.Parser, request => Task.FromResult(BucketRequests.GetType(node, request))),
            MessageCodes.SetBucketType => Handle(head, RpbSetBucketTypeReq.Parser, request => BucketRequests.SetType(node, request)),
            MessageCodes.Preflist => Handle(head, RpbGetBucketKeyPreflistReq.Parser, request => BucketRequests.Preflist(node, request)),
            MessageCodes.ListKeys => Stream(
                head, RpbListKeysReq.Parser, request => ListRequests.Keys(_frames, node, request, Closed)),
            MessageCodes.ListBuckets => Stream(
                head, RpbListBucketsReq.Parser, request => ListRequests.Buckets(_frames, node, request, Closed)),
            MessageCodes.Index => Stream(head, RpbIndexReq.Parser, request => IndexRequests.Find(_frames, node, request, Closed)),
            MessageCodes.Ping => Ping(head),
            MessageCodes.GetClientId => SkipAndReply(head, Reply.To(MessageCodes.GetClientId, new RpbClientId { ClientId = _clientId })),
            MessageCodes.SetClientId => Handle(head, RpbClientId.Parser, SetClientId),
            MessageCodes.GetServerInfo => SkipAndReply(head, Reply.To(MessageCodes.GetServerInfo, new RpbGetServerInfoResp
            {
                Node = ByteString.CopyFromUtf8(node.Self.Name),
                ServerVersion = ByteString.CopyFromUtf8(StatsEndpoint.RiakVersion),
            })),
            // Clients that use TLS always authenticate.
            MessageCodes.Authenticate when server.Secrets is { RequiresToken: true } or { Tls: not null } => Handle(head, RpbAuthReq.Parser, Authenticate),
            MessageCodes.StartTls when _tls is null => StartTls(head),
            MessageCodes.MapReduce => SkipAndReply(
                head,
                Reply.Error("MapReduce is not supported; read or list the keys and compute in the client.")),
            MessageCodes.Search => SkipAndReply(head, Reply.Error("Search is not supported.")),
            _ => SkipAndReply(head, Unknown(head)),
        };
    }

    private async Task<bool> Handle<T>(RiakFrameHeader head, MessageParser<T> parser, Func<T, Task<Reply>> handler)
        where T : class, IMessage<T> =>
        await _frames.Message(head, parser).ConfigureAwait(false) is { } request && await Send(await handler(request).ConfigureAwait(false)).ConfigureAwait(false);

    private async Task<bool> Stream<T>(RiakFrameHeader head, MessageParser<T> parser, Func<T, Task<bool>> handler)
        where T : class, IMessage<T> =>
        await _frames.Message(head, parser).ConfigureAwait(false) is { } request && await handler(request).ConfigureAwait(false);

    private async Task<bool> SkipAndReply(RiakFrameHeader head, Reply reply) => await _frames.Skip(head).ConfigureAwait(false) && await Send(reply).ConfigureAwait(false);

    private async Task<bool> Send(Reply reply) => await _frames.Send(reply.Code, reply.Message).ConfigureAwait(false);

    // Ping is the protocol's only probe, so it doubles as the readiness check.
    private async Task<bool> Ping(RiakFrameHeader head) =>
        await SkipAndReply(head, await HealthEndpoints.NotReadyReason(server.Node).ConfigureAwait(false) is { Length: > 0 } reason ? Reply.Error(reason) : Reply.To(MessageCodes.Ping)).ConfigureAwait(false);

    private Task<Reply> SetClientId(RpbClientId request)
    {
        _clientId = request.ClientId;
        return Task.FromResult(Reply.To(MessageCodes.SetClientId));
    }

    private Task<Reply> Authenticate(RpbAuthReq request)
    {
        var tokenHash = Grant.HashOf(request.Password.Span);
        _tokenHash = server.Secrets.Find(tokenHash) is null ? null : tokenHash;
        return Task.FromResult(_tokenHash is null ? Reply.Error("Authentication failed") : Reply.To(MessageCodes.Authenticate));
    }

    // Acknowledges in plaintext, then continues the connection over TLS.
    private async Task<bool> StartTls(RiakFrameHeader head)
    {
        if (server.Secrets.Tls is not { } options)
            return await SkipAndReply(head, Reply.Error("Security not enabled; STARTTLS not allowed.")).ConfigureAwait(false);
        if (!await _frames.Skip(head).ConfigureAwait(false) || !await Send(new Reply(MessageCodes.StartTls)).ConfigureAwait(false)) return false;
        _tls = new SslStream(new DuplexPipeStream(connection.Transport));
        using var timeout = new CancellationTokenSource(Frames.IoTimeout, server.Time);
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(connection.ConnectionClosed, timeout.Token);
        await _tls.AuthenticateAsServerAsync(options, cancel.Token).ConfigureAwait(false);
        _input = PipeReader.Create(_tls);
        _frames = new Frames(_input, PipeWriter.Create(_tls), server.Time);
        return true;
    }
}

/// <summary>The state shared by all Protocol Buffers connections of a node: limits, tokens and certificate.</summary>
internal sealed class RiakServerState(INodePort node, HttpOptions options, Secrets secrets)
{
    // Allowance for the key, metadata, context and encoding overhead.
    private const int MaxOverheadBytes = 256 << 10;
    private volatile string _shutdownMessage = "";
    private int _inFlight;

    public INodePort Node { get; } = node;

    public ILogger Log { get; } = options.Log;

    public TimeProvider Time { get; } = options.Time;

    public int MaxValueBytes { get; } = options.MaxValueBytes;

    public int MaxMessageBytes => MaxValueBytes + MaxOverheadBytes;

    public Secrets Secrets { get; } = secrets;

    /// <summary>Whether a client must send StartTLS before any other message.</summary>
    public bool RequiresTls { get; } = options.RequireStartTls;

    public int InFlight => Volatile.Read(ref _inFlight);

    /// <summary>Starts rejecting new requests.</summary>
    public void Stop() => _shutdownMessage = $"{Node.Self} is stopping; other nodes take requests.";

    /// <summary>Attempts to admit a request. On success, the caller must call <see cref="End"/>.</summary>
    public bool Begin(out string rejection)
    {
        rejection = _shutdownMessage.Length > 0 ? _shutdownMessage
            : Interlocked.Increment(ref _inFlight) > options.MaxConcurrentRequests ? "overload" : "";
        if (rejection == "overload") Interlocked.Decrement(ref _inFlight);
        return rejection.Length == 0;
    }

    public void End() => Interlocked.Decrement(ref _inFlight);
}

/// <summary>A response message and its code.</summary>
/// <param name="Code">The response code.</param>
/// <param name="Message">The message, or null if it has no fields.</param>
internal readonly record struct Reply(byte Code, IMessage? Message = null)
{
    /// <summary>Creates the success response for a request code.</summary>
    public static Reply To(byte request, IMessage? message = null) => new((byte)(request + 1), message);

    /// <summary>Creates a Riak error response. Some clients match on the text.</summary>
    public static Reply Error(string text) =>
        new(MessageCodes.Error, new RpbErrorResp { Errmsg = ByteString.CopyFrom(text, Encoding.UTF8), Errcode = 0 });

    /// <summary>Creates the error for a missing required field. Missing strings are treated as empty instead.</summary>
    public static Reply MissingField(string part) => Error(MissingFieldMessage(part));

    /// <inheritdoc cref="MissingField"/>
    public static string MissingFieldMessage(string part) => $"The message has no {part}.";

    /// <summary>Creates the error for a quorum that exceeds n_val.</summary>
    public static Reply NValViolation(int n) => Error($"{{n_val_violation,{n}}}");

    /// <summary>Maps an unsuccessful outcome to an error response.</summary>
    public static Reply Failure(Outcome outcome) => outcome switch
    {
        Unavailable(var kind, var needed, var got, _) =>
            Error($"{{{kind.ToString().ToLowerInvariant()}_val_unsatisfied,{needed},{got}}}"),
        TimedOut => Error("timeout"),
        Overloaded => Error("overload"),
        _ => Error(outcome.Sentence),
    };
}
