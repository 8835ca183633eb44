using System.Collections.Immutable;
using Akka.Configuration;
using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Client;

/// <summary>What a <see cref="DynamoClient"/> must know.</summary>
public sealed record DynamoClientOptions
{
    /// <summary>
    /// Where to find the cluster at first: <c>host:port</c> of some nodes' Akka.Remote, 9001 without a port. One that answers is enough; the ring names the others.
    /// </summary>
    /// <remarks>
    /// A host is a name, also one that stands for several addresses, an address of IPv4, or one of IPv6, in brackets before a port. It may be a published port, a forwarded one or a load
    /// balancer: nodes that cannot be reached where the ring says are asked through it. Whole addresses such as <c>akka.tcp://dynamo@10.0.0.1:9001</c> do as well.
    /// </remarks>
    public required IReadOnlyList<string> Contacts { get; init; }

    /// <summary>
    /// Where requests go while no node of the cluster can be reached: nodes of the one that it is linked with, as <see cref="Contacts"/> are written; none by default.
    /// </summary>
    /// <remarks>What was written last on either side may take a moment to be on the other. Contexts are good in both.</remarks>
    public IReadOnlyList<string> FallbackContacts { get; init; } = [];

    /// <summary>How to speak to nodes that speak TLS; null, the default, for plain text, or for what <see cref="DynamoClient.TlsConfig"/> has put into the settings.</summary>
    public DynamoClientTls? Tls { get; init; }

    /// <summary>
    /// Whether the first contact goes through Akka's ClusterClient and the receptionist of the contact, which knows
    /// further nodes, instead of straight to the contact itself; false by default. Requests go straight to the nodes in
    /// either case. The receptionist answers on a connection of its own, to a port of this host.
    /// </summary>
    public bool UseClusterClient { get; init; }

    /// <summary>The name of the nodes' actor systems; <c>dynamo</c> unless they were embedded in another.</summary>
    public string SystemName { get; init; } = "dynamo";

    /// <summary>How long a call may take that does not say, with all requests that it makes, 1 ms..1 h; 10 s by default.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long a node may say nothing at all before another one is asked, 50 ms..1 min; 1 s by default. A node
    /// replaces a silent replica after its own <c>replica-timeout</c> (500 ms), so this should be longer.
    /// </summary>
    public TimeSpan NodeTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How often the ring is asked for, 100 ms..1 h; 10 s by default [S6.4]. A node that is silent or ahead makes it at
    /// once.
    /// </summary>
    public TimeSpan RingRefresh { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Requests under way at a time, 1..1,000,000; more are refused with <see cref="Core.Overloaded"/>; 10,000 by
    /// default.
    /// </summary>
    public int MaxInFlight { get; init; } = 10_000;

    /// <summary>The most nodes that one request is sent to, 1..16; 5 by default.</summary>
    public int MaxAttempts { get; init; } = 5;

    /// <summary>
    /// Whether the client coordinates gets itself, without a node in between; false by default, and each get may say otherwise [S6.4].
    /// </summary>
    /// <remarks>
    /// It asks every owner what it holds and answers when R of them agree, after one round trip instead of two. Where they differ, too few
    /// answer, an owner cannot be reached or the ring is changing, a node coordinates the get as it does without this. The client takes part
    /// in three small requests instead of one, which costs throughput where the processors and not the network are what takes time. Nodes
    /// of a version that does not know such gets drop them, so nodes are updated first.
    /// </remarks>
    public bool CoordinateGets { get; init; }

    /// <summary>Which node a request goes to first, unless the client coordinates it; an owner of its key by default.</summary>
    public RequestRouting Routing { get; init; }

    /// <summary>Which writes may be sent twice when a node is silent.</summary>
    public ResendPolicy Resend { get; init; } = ResendPolicy.WithContext;

    /// <summary>The application's merge functions, bucket to function; none by default.</summary>
    public IReadOnlyDictionary<string, Resolver> Resolvers { get; init; } =
        ImmutableSortedDictionary<string, Resolver>.Empty;

    /// <summary>How objects are stored that the typed calls write and read; JSON by default. Set it before <see cref="Merging"/>.</summary>
    public IValueFormat Format { get; init; } = JsonFormat.Web;

    /// <summary>By what objects can be found, by bucket; see <see cref="Indexing"/>.</summary>
    internal ImmutableSortedDictionary<string, BucketIndex> Indexes { get; init; } =
        ImmutableSortedDictionary.Create<string, BucketIndex>(StringComparer.Ordinal);

    internal RouterSettings Router => new()
    {
        Timeout = Timeout,
        NodeTimeout = NodeTimeout,
        RingRefresh = RingRefresh,
        MaxInFlight = MaxInFlight,
        MaxAttempts = MaxAttempts,
        Resend = Resend,
        CoordinateGets = CoordinateGets,
        Routing = Routing,
        NeedsConnections = true,
        HasFallback = FallbackContacts.Count > 0,
    };

    /// <summary>Where the contacts are.</summary>
    /// <exception cref="ArgumentException">Some options are wrong; it says everything at once.</exception>
    internal IReadOnlyList<Contact> Check()
    {
        List<string> errors = [];
        Range(nameof(Timeout), Timeout, TimeSpan.FromMilliseconds(1), TimeSpan.FromHours(1));
        Range(nameof(NodeTimeout), NodeTimeout, TimeSpan.FromMilliseconds(50), TimeSpan.FromMinutes(1));
        Range(nameof(RingRefresh), RingRefresh, TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(1));
        Range(nameof(MaxInFlight), MaxInFlight, 1, 1_000_000);
        Range(nameof(MaxAttempts), MaxAttempts, 1, 1 << RoutedRequest.AttemptBits);
        if (Contacts.Count == 0) errors.Add("There are no contacts.");
        var contacts = new List<Contact>();
        foreach (var text in Contacts.Concat(FallbackContacts))
        {
            if (Contact.Parse(text) is { } contact) contacts.Add(contact);
            else errors.Add($"The contact {UrlCredentials.Mask(text)} is no host:port of a node's Akka.Remote.");
        }

        return errors.Count == 0 ? contacts[..Contacts.Count] : throw new ArgumentException(string.Join(' ', errors));

        void Range<T>(string name, T value, T min, T max)
            where T : IComparable<T>
        {
            if (value.CompareTo(min) < 0 || value.CompareTo(max) > 0)
                errors.Add($"{name} is {value}; it must be {min} to {max}.");
        }
    }
}

/// <summary>How a client speaks to a cluster whose nodes speak TLS.</summary>
public sealed record DynamoClientTls
{
    private const string Section = "dynamo-client.tls";

    /// <summary>
    /// A PKCS #12 file with the certificate, and its private key, that the client shows to nodes with
    /// <c>verify-callers</c>; "" for none.
    /// </summary>
    public string Certificate { get; init; } = "";

    /// <summary>The file's password; "" for none.</summary>
    public string Password { get; init; } = "";

    /// <summary>
    /// Whether to speak only to nodes whose certificate is trusted and bears <see cref="ServerName"/>; true by default.
    /// Otherwise TLS keeps out who listens, and nobody who pretends to be a node.
    /// </summary>
    public bool VerifyNodes { get; init; } = true;

    /// <summary>
    /// A file with the certificates of the authorities that are trusted, PEM or DER, such as the <c>ca.crt</c> of
    /// <c>dynamo certificates create</c>; "" for those that this machine trusts.
    /// </summary>
    public string Authority { get; init; } = "";

    /// <summary>
    /// The DNS name that all nodes' certificates have in common; "" for the first one of <see cref="Certificate"/>, or
    /// <c>dynamo-node</c> without a certificate.
    /// </summary>
    public string ServerName { get; init; } = "";

    /// <summary>Says nothing of the password, so that options can be logged.</summary>
    public override string ToString() =>
        $"TLS with {(Certificate.Length > 0 ? Certificate : "no certificate")}, nodes {(VerifyNodes ? "" : "not ")}verified";

    /// <summary>
    /// Whether an actor system of the client's own, which nodes of earlier versions call, asks them for a certificate
    /// as well.
    /// </summary>
    internal bool VerifyCallers { get; init; }

    /// <summary>What <see cref="ToConfig"/> has put into settings; null when there is nothing of it.</summary>
    internal static DynamoClientTls? Of(Config settings) => !settings.HasPath(Section) ? null : new DynamoClientTls
    {
        Certificate = settings.GetString($"{Section}.certificate", ""),
        Password = settings.GetString($"{Section}.password", ""),
        VerifyNodes = settings.GetBoolean($"{Section}.verify-dialled"),
        VerifyCallers = settings.GetBoolean($"{Section}.verify-callers"),
    };

    /// <summary>A section of its own: what holds for the client's connections, whatever Akka.Remote is told.</summary>
    internal Config ToConfig() => ConfigurationFactory.ParseString($$"""
        {{Section}} {
          certificate = {{Quoted(Certificate)}}
          password = {{Quoted(Password)}}
          verify-dialled = {{(VerifyNodes ? "on" : "off")}}
          verify-callers = {{(VerifyCallers ? "on" : "off")}}
        }
        """);

    /// <summary>A text as HOCON takes it.</summary>
    internal static string Quoted(string text) =>
        $"\"{text.Replace("\\", @"\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";
}

/// <summary>Merges the siblings of a key into one value: what an application knows and the store cannot.</summary>
/// <remarks>
/// It must give the same value for the same siblings in any order, and for a value merged once more with one it came
/// from: another client may merge the same siblings at the same time. It is called on a thread of .NET's pool, and what it
/// throws comes to whoever awaits the get.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.4.
/// </remarks>
/// <param name="key">The key.</param>
/// <param name="siblings">Two live versions or more, in the order of their dots.</param>
/// <returns>The value that stands for all of them.</returns>
public delegate Value Resolver(Key key, ImmutableArray<Sibling> siblings);

/// <summary>
/// Which puts a client sends to another node when the first one stays silent, so that nobody knows whether they took
/// effect.
/// </summary>
/// <remarks>
/// A put that is sent twice may be written twice, as two siblings of the same value: each writing has a dot of its own.
/// Nothing newer is overwritten by it, but a value that somebody has replaced between the two comes back as a sibling
/// [S4.4], and in a last-write-wins bucket the second writing may win over a put that came between. Whoever gives a
/// context reads before he writes, and clears up when he reads again; blind puts that nobody reads would pile up. So
/// blind puts are not sent twice unless asked for. A put that a node <i>refused</i> goes to the next one in any case:
/// nothing was written. A delete without a context is never sent twice: it covers whatever it finds when it arrives.
/// Nor is an increment, under any policy: it would count twice.
/// </remarks>
public enum ResendPolicy
{
    /// <summary>Puts and deletes that bear a context.</summary>
    WithContext,

    /// <summary>None: silence ends as <see cref="Core.TimedOut"/> with <c>MayTakeEffect</c>.</summary>
    Never,

    /// <summary>All puts, blind ones too; for values that are the same however often they are written.</summary>
    Always,
}

/// <summary>Which node a client sends a request to first.</summary>
/// <remarks>
/// A node that does not own the key coordinates a get all the same, and forwards a put to an owner, so every choice gives the same answers.
/// Source: DeCandia et al., Dynamo (SOSP 2007), sections 4.5 and 6.4: a load balancer in front of any node, or a client that knows the ring.
/// </remarks>
public enum RequestRouting
{
    /// <summary>
    /// The first healthy owner of the key, or another owner while more than twice as many requests of this client wait at the first: no node in
    /// between that is not needed, and none that is held up.
    /// </summary>
    Owners,

    /// <summary>
    /// All healthy nodes in turn, whatever the key, as through a load balancer: a hop more for many requests, and gets of a key that
    /// everybody asks for are coordinated by all nodes instead of by one. The next one after a refusal or a silence is an owner.
    /// </summary>
    AnyNode,
}
