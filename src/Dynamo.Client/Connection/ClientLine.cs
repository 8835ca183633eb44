using System.Net;
using System.Net.Security;
using System.Runtime.Serialization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Remote.Transport.DotNetty;
using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Client;

/// <summary>
/// A connection that a client has made to a node, as either end sees it: what is told to it travels, and what comes is
/// told to an actor.
/// </summary>
/// <remarks>
/// Requests go one way and answers the other, in the batches of <see cref="ClientCodec"/>, so nobody ever has to reach
/// the client. A message leaves on the thread that tells it, or with what another one is sending.
/// </remarks>
internal sealed class ClientLine : MinimalActorRef, IWay, IDisposable
{
    private static long s_made;
    private readonly Stream _stream;
    private readonly ExtendedActorSystem _system;
    private readonly ClientSerializer _serializer;
    private readonly FrameSender _sender;
    private readonly FrameReader _frames;
    private readonly string _kinds;
    private int _isOver;

    /// <summary>An end of a connection whose greetings are over.</summary>
    /// <param name="stream">The connection.</param>
    /// <param name="system">This end's actor system.</param>
    /// <param name="end">The other end.</param>
    /// <param name="kinds">The kinds of messages that may come from there.</param>
    /// <param name="mostFrameBytes">The longest frame that may.</param>
    /// <param name="mostPending">Bytes that may wait to leave; when there are more, the connection ends.</param>
    public ClientLine(
        Stream stream, ActorSystem system, IPEndPoint end, string kinds, int mostFrameBytes, int mostPending)
    {
        (_stream, _system, End, _kinds) = (stream, (ExtendedActorSystem)system, end, kinds);
        _serializer = new ClientSerializer(_system);
        (_sender, _frames) = (new FrameSender(stream, mostPending, Dispose), new FrameReader(mostFrameBytes));
        // Without a port: nobody can be reached there.
        var address = new Address("dynamo", "line", $"{end.Address}", null);
        Path = new RootActorPath(address) / $"{Interlocked.Increment(ref s_made)}";
    }

    /// <inheritdoc/>
    public override ActorPath Path { get; }

    /// <inheritdoc/>
    public override IActorRefProvider Provider => _system.Provider;

    /// <inheritdoc/>
    public IPEndPoint? End { get; }

    /// <summary>At the client's end: where it was dialled.</summary>
    public Place? Place { get; init; }

    /// <summary>At the client's end: the node there, once it has told the ring.</summary>
    public NodeId Node { get; set; }

    /// <summary>Adds to a ring that leaves who tells it.</summary>
    public Func<RingSnapshot, RingSnapshot> Introduce { get; init; } = static snapshot => snapshot;

    /// <inheritdoc/>
    public bool IsOver => Volatile.Read(ref _isOver) != 0;

    /// <inheritdoc/>
    public bool TryTell(object message)
    {
        if (IsOver) return false;
        if (message is RingSnapshot snapshot) message = Introduce(snapshot);
        byte[] kind = [(byte)_serializer.Manifest(message)[0]];
        var bytes = _serializer.ToBinary(message);
        var mayBePassed = message is ClientChunk { MayBePassed: true } or ClientReplies { MayBePassed: true } or AbroadFrame { IsPiece: true };
        if (mayBePassed ? _sender.WriteBehind(kind, bytes) : _sender.Write(kind, bytes)) return true;
        Dispose();
        return false;
    }

    /// <summary>Tells an actor what comes, until the connection ends.</summary>
    /// <param name="to">The actor; the sender it sees is this line.</param>
    /// <param name="deliver">Carries out the telling on the thread that has read.</param>
    public async Task Run(IActorRef to, Action<Action> deliver)
    {
        try
        {
            Action tell = () => Tell(to);
            while (await _stream.ReadAsync(_frames.GetMemory()).ConfigureAwait(false) is > 0 and var read)
            {
                _frames.Advance(read);
                deliver(tell);
            }
        }
        catch (Exception fault) when (fault is IOException or InvalidOperationException or InvalidDataException
            or SerializationException or RejectedExecutionException)
        {
            // The other end is gone, or speaks something else, or this system has ended: what was lost is as if it
            // never came.
        }
        finally
        {
            Dispose();
        }
    }

    /// <summary>Ends it.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isOver, 1) != 0) return;
        _sender.Dispose();
        _stream.Dispose();
    }

    /// <inheritdoc/>
    protected override void TellInternal(object message, IActorRef sender) => TryTell(message);

    private void Tell(IActorRef to)
    {
        while (_frames.TryRead(out var frame))
        {
            if (frame.IsEmpty || !_kinds.Contains((char)frame[0], StringComparison.Ordinal))
                throw new InvalidDataException("No such message is expected.");
            to.Tell(_serializer.FromBinary(Copy.Of(frame[1..]), ((char)frame[0]).ToString()), this);
        }
    }
}

/// <summary>What travels on a <see cref="ClientLine"/>.</summary>
/// <remarks>
/// <code>
///   from the client:  "DYNL" | 2 | carriage return, line feed
///   in answer:        "DYNL" | 2
///   then, each way:   length, 4 bytes, little-endian | kind, 1 byte | the message
/// </code>
/// The kind is what <see cref="ClientSerializer"/> calls the message. A server that does not support this
/// handshake closes the connection at once (see <see cref="ConnectionSorter"/>). The line ending makes an HTTP server
/// respond, so that a wrong port can be reported.
/// </remarks>
internal static class LineFormat
{
    public const byte Version = 2;

    /// <summary>The longest frame that a node takes: a chunk with its kind, and some room.</summary>
    public const int MostBytesToNode = Chunks.MaxBytes + 1024;

    /// <summary>The longest one that a client takes: the ring of a large cluster is longer than a chunk.</summary>
    public const int MostBytesToClient = 1024 * 1024;

    /// <summary>What a client begins with.</summary>
    public static ReadOnlySpan<byte> Greeting => "DYNL\u0002\r\n"u8;

    /// <summary>What a node answers.</summary>
    public static ReadOnlySpan<byte> Answer => Greeting[..^2];

    /// <summary>
    /// What is behind a port, going by what it answered to the greeting; null when it is no port of a node, and nothing
    /// more can be said.
    /// </summary>
    public static string? Name(ReadOnlySpan<byte> answer) =>
        answer.StartsWith("HTTP"u8)
            ? "It is an HTTP port; the client needs the port that the nodes' Akka.Remote listens on"
        : answer.Length >= 2 && answer[0] is 0x15 or 0x16 && answer[1] == 3
            ? "It speaks TLS, and the client has no Tls among its options"
        : answer.Length > 0
            ? $"It answers \"{Encoding.ASCII.GetString(answer).ReplaceLineEndings(" ")}\", as no node does"
        : null;
}

/// <summary>TLS as <see cref="DynamoClientTls"/> asks for it, with the rules of <see cref="TlsHandshake"/>.</summary>
internal sealed class ClientHandshake
{
    private const string UsualName = "dynamo-node";
    private readonly DynamoClientTls _tls;
    private volatile Files _files;

    /// <summary>Reads the files.</summary>
    /// <exception cref="ArgumentException">One of them cannot be used.</exception>
    public ClientHandshake(DynamoClientTls tls)
    {
        _tls = tls;
        _files = Read();
    }

    /// <summary>Encrypts a connection.</summary>
    public async Task<Stream> Encrypt(Stream connection, CancellationToken cancel)
    {
        var stream = new SslStream(connection);
        try
        {
            await stream.AuthenticateAsClientAsync(Renewed().Options, cancel).ConfigureAwait(false);
            return stream;
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// The same rules for an Akka.Remote of the client's own, where its settings cannot say them; null when they can.
    /// </summary>
    public DotNettySslSetup? ToSetup() => _files.Own is not null && _tls.Authority.Length + _tls.ServerName.Length == 0
        ? null
        : new DotNettySslSetup(
            _files.Own ?? Nobodys(), !_tls.VerifyNodes, _tls.VerifyCallers,
            (shown, sent, _, _, _) => !_tls.VerifyNodes || (shown is not null && IsGood(shown, sent)));

    // Nodes that answer on connections of their own want to be shown one.
    private static X509Certificate2 Nobodys()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=dynamo-client", key, HashAlgorithmName.SHA256);
        var now = DateTimeOffset.UtcNow;
        using var made = request.CreateSelfSigned(now.AddDays(-1), now.AddYears(10));
        // Not every system takes a key that was never in a file.
        return X509CertificateLoader.LoadPkcs12(made.Export(X509ContentType.Pkcs12), password: null);
    }

    // Certificates and authorities are renewed while an application runs. Who finds one half written goes on with what there was.
    private Files Renewed()
    {
        try
        {
            return _files = Read();
        }
        catch (ArgumentException)
        {
            return _files;
        }
    }

    private Files Read()
    {
        var all = Load(_tls.Certificate, path => CertificateFile.Load(path, _tls.Password));
        var own = all.FirstOrDefault(static c => c.HasPrivateKey);
        if (own is null && _tls.Certificate.Length > 0)
            throw new ArgumentException($"The certificate file {_tls.Certificate} holds no private key.");
        var name = own?.GetNameInfo(X509NameType.DnsName, forIssuer: false) ?? UsualName;
        X509Certificate2Collection chain = [.. all.Where(c => c != own)];
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = _tls.ServerName.Length > 0 ? _tls.ServerName : name,
            ClientCertificateContext =
                own is null ? null : SslStreamCertificateContext.Create(own, chain, offline: true),
            RemoteCertificateValidationCallback =
                (_, _, _, errors) => !_tls.VerifyNodes || errors == SslPolicyErrors.None,
        };
        if (_tls.Authority.Length == 0) return new Files(own, options);
        options.CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        options.CertificateChainPolicy.CustomTrustStore.AddRange(Load(_tls.Authority, Authorities));
        return new Files(own, options);
    }

    private bool IsGood(X509Certificate2 shown, X509Chain? sent)
    {
        var options = _files.Options;
        using var chain = new X509Chain();
        chain.ChainPolicy = options.CertificateChainPolicy?.Clone()
            ?? new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck };
        if (sent is not null) chain.ChainPolicy.ExtraStore.AddRange(sent.ChainPolicy.ExtraStore);
        return chain.Build(shown) && shown.MatchesHostname(options.TargetHost!);
    }

    private static X509Certificate2Collection Authorities(string path)
    {
        var found = new X509Certificate2Collection();
        found.ImportFromPemFile(path);
        return found.Count > 0 ? found : [X509CertificateLoader.LoadCertificateFromFile(path)];
    }

    private static X509Certificate2Collection Load(string path, Func<string, X509Certificate2Collection> load)
    {
        try
        {
            return path.Length == 0 ? [] : load(path);
        }
        catch (Exception fault) when (fault is CryptographicException or IOException or UnauthorizedAccessException)
        {
            throw new ArgumentException($"The certificate file {path} cannot be read: {fault.Message}", fault);
        }
    }

    /// <summary>What the files held when they were read last.</summary>
    private sealed record Files(X509Certificate2? Own, SslClientAuthenticationOptions Options);
}
