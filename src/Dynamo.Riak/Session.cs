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

/// <summary>A client's connection: its requests one after the other, each answered before the next is read.</summary>
/// <remarks>A request that is refused, or is none, is answered with an error, and the connection serves on.</remarks>
internal sealed class Session(ConnectionContext connection, Server server) : IAsyncDisposable
{
    // Riak's own wording, which clients may match on.
    private const string StartTlsFirst = "Security is enabled, please STARTTLS first";

    private static readonly ByteString NoClientId = ByteString.CopyFrom(0, 0, 0, 0);

    private PipeReader _input = connection.Transport.Input;
    private Frames _frames = new(connection.Transport.Input, connection.Transport.Output, server.Time);
    private SslStream? _tls;
    private ByteString _clientId = NoClientId;
    private readonly ConnectionLimiter.Place? _place = connection.Features.Get<ConnectionLimiter.Place>();
    private byte[]? _login;

    /// <summary>Serves until the client has gone, the server stops, or either side takes too long.</summary>
    public async Task Run()
    {
        using var closing = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested
            .Register(() => _input.CancelPendingRead());
        try
        {
            while (await _frames.Next(mayRest: MayIdle).ConfigureAwait(false) is { } head && await Serve(head).ConfigureAwait(false))
            {
            }
        }
        catch (TimeoutException fault)
        {
            const string stopped = "The other side has stopped in the middle of a message, or says nothing and has not logged in.";
            connection.Abort(new ConnectionAbortedException(stopped, fault));
        }
        catch (Exception fault) when (IsOfConnection(fault))
        {
            // The client has gone, or does not speak TLS; there is nobody to answer.
        }
    }

    private bool AwaitsTls => server.RequiresTls && _tls is null;

    private bool MayIdle => !AwaitsTls && (_login is not null || !server.Secrets.AsksForToken);

    private CancellationToken Gone => connection.ConnectionClosed;

    public ValueTask DisposeAsync() => _tls?.DisposeAsync() ?? default;

    private static bool IsOfConnection(Exception fault) =>
        fault is IOException or ConnectionAbortedException or OperationCanceledException or AuthenticationException;

    // False when the connection has ended.
    private async Task<bool> Serve(FrameHead head)
    {
        // As in Riak, this includes ping. It includes authentication, so no token is accepted in plaintext.
        if (AwaitsTls && head.Code != Codes.StartTls)
            return await Plain(head, Reply.Error(StartTlsFirst)).ConfigureAwait(false);

        // Asked anew each time: a token that is taken out of use ends with the next message.
        var grant = server.Secrets.AsksForToken ? _login is null ? Grant.Nothing : server.Secrets.Find(_login) : Grant.Everything;
        if (grant is null)
        {
            // Whoever has another one connects again.
            await Plain(head, Reply.Error("The token that this connection has logged in with is no longer taken.")).ConfigureAwait(false);
            return false;
        }

        if (grant != Grant.Nothing && !AwaitsTls) _place?.Keep();
        if (Refuse(head, grant) is { } refusal) return await Plain(head, refusal).ConfigureAwait(false);
        if (!server.Begin(out var overloaded)) return await _frames.Skip(head).ConfigureAwait(false) && await Send(Reply.Error(overloaded)).ConfigureAwait(false);
        try
        {
            return await Answer(head).ConfigureAwait(false);
        }
        catch (InvalidProtocolBufferException fault)
        {
            return await Send(Reply.Error($"The message with code {head.Code} cannot be read: {fault.Message}")).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is not TimeoutException && !IsOfConnection(fault))
        {
            server.Log.LogError(fault, "A request of protocol buffers with code {Code} failed.", head.Code);
            return await Send(Reply.Error(
                "The node failed to answer because of a fault of its own, which its log describes.")).ConfigureAwait(false);
        }
        finally
        {
            server.End();
        }
    }

    // Before anything is read of the message.
    private Reply? Refuse(FrameHead head, Grant grant)
    {
        if (head.Length > server.MaxMessageBytes)
            return Reply.Error($"The message has {head.Length} bytes; at most {server.MaxMessageBytes} are taken.");
        var needed = Codes.Needs(head.Code) ?? Right.Read;
        if (grant.May == Right.None && needed > Right.None)
            return Reply.Error(_tls is null && server.Secrets.Tls is not null
                ? StartTlsFirst
                : "This node asks for its token: authenticate with it as the password first.");
        if (grant.Refuse(needed) is { Length: > 0 } denied) return Reply.Error($"Permission denied: {denied}");
        if (Codes.Needs(head.Code) is null) return Unknown(head);
        var isAboutKey = head.Code is Codes.Get or Codes.Put or Codes.Delete or Codes.GetCounter or Codes.UpdateCounter
            or Codes.FetchData or Codes.UpdateData or Codes.Index;
        return isAboutKey && server.Node.Refusal() is { } overloaded ? Reply.Failure(overloaded) : null;
    }

    private static Reply Unknown(FrameHead head) => Reply.Error($"Unknown message code: {head.Code}");

    private Task<bool> Answer(FrameHead head)
    {
        var node = server.Node;
        return head.Code switch
        {
            Codes.Get => With(head, RpbGetReq.Parser, ask => ObjectRequests.Get(node, ask)),
            Codes.Put => With(head, RpbPutReq.Parser, ask => ObjectRequests.Put(node, ask, server.MaxValueBytes)),
            Codes.Delete => With(head, RpbDelReq.Parser, ask => ObjectRequests.Delete(node, ask)),
            Codes.GetCounter => With(head, RpbCounterGetReq.Parser, ask => CounterRequests.Get(node, ask)),
            Codes.UpdateCounter => With(head, RpbCounterUpdateReq.Parser, ask => CounterRequests.Update(node, ask)),
            Codes.FetchData => With(head, DtFetchReq.Parser, ask => DataRequests.Fetch(node, ask)),
            Codes.UpdateData => With(head, DtUpdateReq.Parser, ask => DataRequests.Update(node, ask)),
            Codes.GetBucket => With(
                head, RpbGetBucketReq.Parser, ask => Task.FromResult(BucketRequests.Get(node, ask))),
            Codes.SetBucket => With(head, RpbSetBucketReq.Parser, ask => BucketRequests.Set(node, ask)),
            Codes.ResetBucket => With(head, RpbGetBucketReq.Parser, ask => BucketRequests.Reset(node, ask)),
            Codes.GetBucketType => With(
                head, RpbGetBucketTypeReq.Parser, ask => Task.FromResult(BucketRequests.GetType(node, ask))),
            Codes.SetBucketType => With(head, RpbSetBucketTypeReq.Parser, ask => BucketRequests.SetType(node, ask)),
            Codes.Preflist => With(head, RpbGetBucketKeyPreflistReq.Parser, ask => BucketRequests.Preflist(node, ask)),
            Codes.ListKeys => Stream(
                head, RpbListKeysReq.Parser, ask => ListRequests.Keys(_frames, node, ask, Gone)),
            Codes.ListBuckets => Stream(
                head, RpbListBucketsReq.Parser, ask => ListRequests.Buckets(_frames, node, ask, Gone)),
            Codes.Index => Stream(head, RpbIndexReq.Parser, ask => IndexRequests.Find(_frames, node, ask, Gone)),
            Codes.Ping => Ping(head),
            Codes.GetClientId => Plain(head, Reply.To(Codes.GetClientId, new RpbClientId { ClientId = _clientId })),
            Codes.SetClientId => With(head, RpbClientId.Parser, SetClientId),
            Codes.GetServerInfo => Plain(head, Reply.To(Codes.GetServerInfo, new RpbGetServerInfoResp
            {
                Node = ByteString.CopyFromUtf8(node.Self.Name),
                ServerVersion = ByteString.CopyFromUtf8(StatsEndpoint.RiakVersion),
            })),
            // Clients that begin TLS always log in.
            Codes.Authenticate when server.Secrets is { AsksForToken: true } or { Tls: not null } => With(head, RpbAuthReq.Parser, Authenticate),
            Codes.StartTls when _tls is null => StartTls(head),
            Codes.MapReduce => Plain(
                head,
                Reply.Error("There is no MapReduce here; read the keys, or list them, and compute in the client.")),
            Codes.Search => Plain(head, Reply.Error("There is no search here.")),
            _ => Plain(head, Unknown(head)),
        };
    }

    private async Task<bool> With<T>(FrameHead head, MessageParser<T> parser, Func<T, Task<Reply>> answer)
        where T : class, IMessage<T> =>
        await _frames.Message(head, parser).ConfigureAwait(false) is { } ask && await Send(await answer(ask).ConfigureAwait(false)).ConfigureAwait(false);

    private async Task<bool> Stream<T>(FrameHead head, MessageParser<T> parser, Func<T, Task<bool>> answer)
        where T : class, IMessage<T> =>
        await _frames.Message(head, parser).ConfigureAwait(false) is { } ask && await answer(ask).ConfigureAwait(false);

    private async Task<bool> Plain(FrameHead head, Reply reply) => await _frames.Skip(head).ConfigureAwait(false) && await Send(reply).ConfigureAwait(false);

    private async Task<bool> Send(Reply reply) => await _frames.Send(reply.Code, reply.Message).ConfigureAwait(false);

    // Clients and proxies ask so whether they may send requests here; other probes there are none.
    private async Task<bool> Ping(FrameHead head) =>
        await Plain(head, await HealthEndpoints.WhyNot(server.Node).ConfigureAwait(false) is { Length: > 0 } why ? Reply.Error(why) : Reply.To(Codes.Ping)).ConfigureAwait(false);

    private Task<Reply> SetClientId(RpbClientId ask)
    {
        _clientId = ask.ClientId;
        return Task.FromResult(Reply.To(Codes.SetClientId));
    }

    private Task<Reply> Authenticate(RpbAuthReq ask)
    {
        var login = Grant.HashOf(ask.Password.Span);
        _login = server.Secrets.Find(login) is null ? null : login;
        return Task.FromResult(_login is null ? Reply.Error("Authentication failed") : Reply.To(Codes.Authenticate));
    }

    // Whoever asks for TLS is told that it comes; then the connection goes on within it.
    private async Task<bool> StartTls(FrameHead head)
    {
        if (server.Secrets.Tls is not { } options)
            return await Plain(head, Reply.Error("Security not enabled; STARTTLS not allowed.")).ConfigureAwait(false);
        if (!await _frames.Skip(head).ConfigureAwait(false) || !await Send(new Reply(Codes.StartTls)).ConfigureAwait(false)) return false;
        _tls = new SslStream(new TwoWayStream(connection.Transport));
        using var late = new CancellationTokenSource(Frames.MaxWait, server.Time);
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(connection.ConnectionClosed, late.Token);
        await _tls.AuthenticateAsServerAsync(options, patience.Token).ConfigureAwait(false);
        _input = PipeReader.Create(_tls);
        _frames = new Frames(_input, PipeWriter.Create(_tls), server.Time);
        return true;
    }
}

/// <summary>What all connections of a node share: its limits, its tokens and its certificate.</summary>
internal sealed class Server(INodePort node, HttpOptions options, Secrets secrets)
{
    // Beside the value: a key, metadata, a context, and what frames them.
    private const int MostBesideValue = 256 << 10;
    private volatile string _stopping = "";
    private int _inFlight;

    public INodePort Node { get; } = node;

    public ILogger Log { get; } = options.Log;

    public TimeProvider Time { get; } = options.Time;

    public int MaxValueBytes { get; } = options.MaxValueBytes;

    public int MaxMessageBytes => MaxValueBytes + MostBesideValue;

    /// <summary>Who may what, and how TLS is begun.</summary>
    public Secrets Secrets { get; } = secrets;

    /// <summary>Whether a client must send StartTLS before any other message.</summary>
    public bool RequiresTls { get; } = options.RequireStartTls;

    /// <summary>Requests under way.</summary>
    public int InFlight => Volatile.Read(ref _inFlight);

    /// <summary>Takes no more requests.</summary>
    public void Stop() => _stopping = $"{Node.Self} is stopping; other nodes take requests.";

    /// <summary>A request begins, which <see cref="End"/> must follow; false, with what to say, when not.</summary>
    public bool Begin(out string refusal)
    {
        refusal = _stopping.Length > 0 ? _stopping
            : Interlocked.Increment(ref _inFlight) > options.MaxConcurrentRequests ? "overload" : "";
        if (refusal == "overload") Interlocked.Decrement(ref _inFlight);
        return refusal.Length == 0;
    }

    public void End() => Interlocked.Decrement(ref _inFlight);
}

/// <summary>What one request is answered with.</summary>
/// <param name="Code">The answer's code.</param>
/// <param name="Message">The answer; null for one without fields.</param>
internal readonly record struct Reply(byte Code, IMessage? Message = null)
{
    /// <summary>The answer to a request that went well.</summary>
    public static Reply To(byte request, IMessage? message = null) => new((byte)(request + 1), message);

    /// <summary>An error in Riak's form; some clients read its words.</summary>
    public static Reply Error(string says) =>
        new(Codes.Error, new RpbErrorResp { Errmsg = ByteString.CopyFrom(says, Encoding.UTF8), Errcode = 0 });

    /// <summary>A message without a part that it must have; texts that are missing are empty ones.</summary>
    public static Reply Lacks(string part) => Error(SentenceOfLack(part));

    /// <inheritdoc cref="Lacks"/>
    public static string SentenceOfLack(string part) => $"The message has no {part}.";

    /// <summary>A count above n_val.</summary>
    public static Reply Violation(int n) => Error($"{{n_val_violation,{n}}}");

    /// <summary>An outcome that is not what was asked for.</summary>
    public static Reply Failure(Outcome outcome) => outcome switch
    {
        Unavailable(var kind, var needed, var got, _) =>
            Error($"{{{kind.ToString().ToLowerInvariant()}_val_unsatisfied,{needed},{got}}}"),
        TimedOut => Error("timeout"),
        Overloaded => Error("overload"),
        _ => Error(outcome.Sentence),
    };
}
