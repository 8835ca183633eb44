using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>A thread-safe client of a Dynamo cluster. Create one and share it across the application.</summary>
/// <remarks>
/// The client fetches the ring from a contact, refreshes it periodically, and sends each request directly to a healthy
/// owner of its key, which saves a network hop. Most applications need only the methods of
/// <see cref="IDynamoClient"/>, which work with objects and throw <see cref="DynamoException"/> on failure:
/// <code>
/// await using var dynamo = DynamoClient.Start(system, new DynamoClientOptions { Contacts = ["127.0.0.1:18098"] });
/// await dynamo.WriteAsync("notes", "alice", "milk");
/// var note = await dynamo.ReadAsync&lt;string&gt;("notes", "alice");
/// </code>
/// The low-level <c>Get</c>, <c>Put</c>, <c>Delete</c> and <c>Increment</c> work with bytes and contexts. They report
/// failures in their result, and throw only for invalid arguments, cancellation or a failing <see cref="Resolver"/>.
/// Source: DeCandia et al., Dynamo (SOSP 2007), sections 4.5 and 6.4 (the partition-aware client).
/// </remarks>
public sealed partial class DynamoClient : DataTypeStore, IAsyncDisposable
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);
    private readonly AsyncRequestTracker _asyncRequests;
    private readonly ImmutableSortedDictionary<string, Resolver> _resolvers;
    private readonly ImmutableSortedDictionary<string, BucketIndex> _indexes;
    private readonly ClientStatus _status;
    private readonly string _contacts;
    private readonly IValueFormat _format;
    private readonly ILoggingAdapter _log;
    private readonly ConcurrentDictionary<string, bool> _bucketsWarnedAbout = new(StringComparer.Ordinal);
    private readonly KeyUpdateLocks _updateLocks = new();

    internal DynamoClient(
        IActorRef actor, AsyncRequestTracker asyncRequests, ClientStatus status, DynamoClientOptions options,
        ILoggingAdapter log)
    {
        (Actor, Timeout, Time, _log) = (actor, options.Timeout, options.Time, log);
        _sessions = new CommitSessions(Time);
        (_asyncRequests, _status) = (asyncRequests, status);
        _resolvers = options.Resolvers.ToImmutableSortedDictionary(StringComparer.Ordinal);
        _contacts = string.Join(", ", options.Contacts.Select(static contact => Contact.Parse(contact)));
        _indexes = options.Indexes;
        _format = options.Format;
        _reservesEveryWrite = options.Resend == ResendPolicy.Always;
        var reporter = new QuorumFallbackReporter(message => log.Warning("{0}", message), Time);
        Fallback = new QuorumFallback(IsAllowed: !options.RequireQuorum, reporter.Report);
        Admin = new DynamoAdmin(
            (request, cancel) => Send("admin", RequestRouter.KeyOf(request.Bucket), new AsyncRequest(request), cancel),
            options);
    }

    /// <inheritdoc/>
    public IDynamoAdmin Admin { get; }

    /// <summary>
    /// The client's actor. It accepts <see cref="Client.Get"/>, <see cref="Client.Put"/>, <see cref="Client.Delete"/>
    /// and <see cref="Client.Increment"/> as messages and responds to each with a <see cref="DynamoReply"/>.
    /// </summary>
    public IActorRef Actor { get; }

    /// <summary>Whether requests currently go to <see cref="DynamoClientOptions.FallbackContacts"/>.</summary>
    public bool IsUsingFallback => _status.IsUsingFallback;

    internal override TimeProvider Time { get; }

    /// <inheritdoc cref="ClientStatus.UnreachableMembers"/>
    internal IReadOnlyList<NodeId> UnreachableMembers => _status.UnreachableMembers;

    /// <summary>An error message that names the contacts if no node responds; otherwise null.</summary>
    internal string? ConnectionError => _status.IsAvailable
        ? null
        : $"No node responds. The contacts, which must be Akka.Remote ports, are {_contacts}.{_status.ContactErrors}";

    /// <summary>Returns the fallback configuration for applications that address a node's actors by path.</summary>
    /// <remarks>
    /// The client does not need it. It adds the client protocol's serializers and a dispatcher. Unless
    /// the application sets <c>akka.actor.provider</c>, it also enables Akka.Remote on a free port of 127.0.0.1.
    /// </remarks>
    public static Config DefaultConfig() => ConfigurationFactory.ParseString(ClientProtocol.DispatcherAndSerializers)
        // ReleasedProvider turns on Akka.Remote, which programs written for earlier releases expect.
        .WithFallback(ConfigurationFactory.ParseString(ReleasedProvider.Setting));

    /// <summary>Returns a configuration that enables TLS for the client and the application's Akka.Remote.</summary>
    /// <remarks>To enable TLS for the client alone, use <see cref="DynamoClientOptions.Tls"/> instead.</remarks>
    /// <param name="certificate">The path of a PKCS #12 file with a certificate and its private key.</param>
    /// <param name="password">The file's password; empty for none.</param>
    /// <param name="verifyDialled">
    /// Whether to connect only to nodes whose certificate is trusted and carries this certificate's first DNS name.
    /// </param>
    /// <param name="verifyCallers">Whether to require such a certificate on incoming connections too.</param>
    /// <exception cref="ArgumentException">
    /// <paramref name="verifyCallers"/> is set without <paramref name="verifyDialled"/>.
    /// </exception>
    public static Config TlsConfig(string certificate, string password = "", bool verifyDialled = false, bool verifyCallers = false)
    {
        if (verifyCallers && !verifyDialled)
            throw new ArgumentException("verifyCallers requires verifyDialled to be true.", nameof(verifyCallers));
        var tls = new DynamoClientTls
        {
            Certificate = certificate, Password = password, VerifyNodes = verifyDialled, VerifyCallers = verifyCallers,
        };
        return tls.ToConfig().WithFallback(PrivateActorSystem.Tls(tls));
    }

    /// <summary>Starts a client and returns immediately. Requests wait until a contact has sent the ring.</summary>
    /// <param name="system">The actor system that hosts the client's actor. It needs no special configuration.</param>
    /// <param name="options">The contacts, timeouts and limits.</param>
    /// <exception cref="ArgumentException">The options are invalid.</exception>
    public static DynamoClient Start(ActorSystem system, DynamoClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(options);
        var contacts = options.ValidateAndParseContacts();
        var tls = options.Tls ?? DynamoClientTls.Of(system.Settings.Config);
        var handshake = tls is null ? null : new ClientTlsHandshake(tls);
        var (asyncRequests, status) = (new AsyncRequestTracker(), new ClientStatus());
        var props = Props.Create(() => new ClientActor(options, contacts, tls, handshake, asyncRequests, status, false))
            .WithDeploy(Deploy.Local);
        if (system.Dispatchers.HasDispatcher(ClientProtocol.Dispatcher)) props = props.WithDispatcher(ClientProtocol.Dispatcher);
        var actor = system.ActorOf(props);
        return new DynamoClient(
            actor, asyncRequests, status, options, Logging.GetLogger(system, ClientActor.LogSource));
    }

    /// <inheritdoc cref="Get(string,string,CancellationToken,GetOptions,bool,bool?)"/>
    public Task<ReadAnswer> Get(
        string bucket, string key, GetOptions? options = null, bool writeBack = false, bool? coordinate = null) =>
        Get(Key.Of(bucket, key), options, writeBack, coordinate);

    /// <inheritdoc cref="Get(string,string,GetOptions,bool,bool?)"/>
    public Task<ReadAnswer> Get(Key key, GetOptions? options = null, bool writeBack = false, bool? coordinate = null) =>
        Get(key, CancellationToken.None, options, writeBack, coordinate);

    /// <inheritdoc cref="Put(string,string,ReadOnlyMemory{byte},ReadOnlyMemory{byte},CancellationToken,PutOptions)"/>
    public Task<WriteAnswer> Put(
        string bucket, string key, ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> context = default,
        PutOptions? options = null) =>
        Put(Key.Of(bucket, key), new Value { Body = body }, context, options);

    /// <summary>Writes a value to a key, replacing the versions that the causal context covers.</summary>
    /// <inheritdoc cref="Put(string,string,ReadOnlyMemory{byte},ReadOnlyMemory{byte},PutOptions)"/>
    public Task<WriteAnswer> Put(
        Key key, Value value, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        Put(key, value, context, CancellationToken.None, options);

    /// <inheritdoc cref="Delete(string,string,ReadOnlyMemory{byte},CancellationToken,PutOptions)"/>
    public Task<WriteAnswer> Delete(
        string bucket, string key, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        Delete(Key.Of(bucket, key), context, options);

    /// <inheritdoc cref="Delete(string,string,ReadOnlyMemory{byte},PutOptions)"/>
    public Task<WriteAnswer> Delete(Key key, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        Delete(key, context, CancellationToken.None, options);

    /// <summary>Adds to a counter.</summary>
    /// <remarks>
    /// An acknowledged increment is counted exactly once. Increments are not idempotent: after a failure with
    /// <see cref="WriteAnswer.MayTakeEffect"/>, a retry may count twice, so the client never retries in that case.
    /// </remarks>
    /// <param name="bucket">The bucket, 1..255 bytes. It must allow siblings.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="delta">The amount to add; may be negative.</param>
    /// <param name="options">Overrides for the write. Set ReturnBody to get <see cref="WriteAnswer.Count"/>.</param>
    public Task<WriteAnswer> Increment(string bucket, string key, long delta = 1, PutOptions? options = null) =>
        Increment(Key.Of(bucket, key), delta, options);

    /// <inheritdoc cref="Increment(string,string,long,PutOptions)"/>
    public Task<WriteAnswer> Increment(Key key, long delta = 1, PutOptions? options = null) =>
        Increment(key, delta, CancellationToken.None, options);

    /// <summary>Stops the client. Requests in flight fail at once, though their writes may still take effect.</summary>
    // GracefulStop resumes on the caller's synchronization context, which may be blocked waiting for this method.
    public async ValueTask DisposeAsync() => await Task.Run(() => Actor.GracefulStop(StopTimeout)).ConfigureAwait(false);

    // Overloads with a CancellationToken, which precedes the optional parameters. Cancellation throws
    // OperationCanceledException at once. Their lower priority keeps existing calls that pass `default` unambiguous.

    /// <summary>Reads a key's value or siblings, and the causal context for the next write.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="cancellationToken">Cancels the wait for the result.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="writeBack">Whether to store the value that the bucket's resolver merges from siblings.</param>
    /// <param name="coordinate">Overrides <see cref="DynamoClientOptions.CoordinateGets"/> for this read.</param>
    [OverloadResolutionPriority(-1)]
    public Task<ReadAnswer> Get(
        string bucket, string key, CancellationToken cancellationToken, GetOptions? options = null, bool writeBack = false, bool? coordinate = null) =>
        Get(Key.Of(bucket, key), cancellationToken, options, writeBack, coordinate);

    /// <inheritdoc cref="Get(string,string,CancellationToken,GetOptions,bool,bool?)"/>
    [OverloadResolutionPriority(-1)]
    public async Task<ReadAnswer> Get(
        Key key, CancellationToken cancellationToken, GetOptions? options = null, bool writeBack = false, bool? coordinate = null)
    {
        ArgumentNullException.ThrowIfNull(key);
        var call = new Call(options?.Timeout ?? Timeout, Time);
        if (writeBack) options = (options ?? GetOptions.None) with { IncludeExpiry = true };
        var outcome = await Send("get", key, new AsyncRequest(new GetRequest(key, options ?? GetOptions.None), coordinate), cancellationToken).ConfigureAwait(false);
        var merged = MergeSiblings(key, outcome);
        if (merged is null || !writeBack || !call.HasTime) return new ReadAnswer(key, outcome, merged);
        var found = (Found)outcome;
        var write = new PendingWrite(merged, PutOptions.None, KeptExpiry.Of(found));
        var written = await Put(
            key, WithIndexTerms(key, merged), found.Context, cancellationToken,
            write.WithExpiry(new PutOptions { Timeout = call.Remaining }, Time.GetUtcNow())).ConfigureAwait(false);
        return new ReadAnswer(key, outcome, merged) { WrittenBack = written.Outcome };
    }

    /// <summary>Writes bytes to a key, replacing the versions that the causal context covers.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="body">The bytes to store. The caller must not modify them afterwards.</param>
    /// <param name="context">The context from a read of this key. An empty one makes the write concurrent.</param>
    /// <param name="cancellationToken">Cancels the wait. The write may still take effect.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    [OverloadResolutionPriority(-1)]
    public Task<WriteAnswer> Put(
        string bucket, string key, ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> context, CancellationToken cancellationToken, PutOptions? options = null) =>
        Put(Key.Of(bucket, key), new Value { Body = body }, context, cancellationToken, options);

    /// <inheritdoc cref="Put(string,string,ReadOnlyMemory{byte},ReadOnlyMemory{byte},CancellationToken,PutOptions)"/>
    /// <summary>Writes a value to a key, replacing the versions that the causal context covers.</summary>
    [OverloadResolutionPriority(-1)]
    public async Task<WriteAnswer> Put(
        Key key, Value value, ReadOnlyMemory<byte> context, CancellationToken cancellationToken, PutOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(value);
        var outcome = await WriteRaw(key, value, context, options, cancellationToken).ConfigureAwait(false);
        return new WriteAnswer(key, outcome);
    }

    /// <summary>Deletes the versions of a key that the causal context covers.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="context">The context from a read of this key. If it is empty, the node reads the key first.</param>
    /// <param name="cancellationToken">Cancels the wait. The delete may still take effect.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    [OverloadResolutionPriority(-1)]
    public Task<WriteAnswer> Delete(
        string bucket, string key, ReadOnlyMemory<byte> context, CancellationToken cancellationToken, PutOptions? options = null) =>
        Delete(Key.Of(bucket, key), context, cancellationToken, options);

    /// <inheritdoc cref="Delete(string,string,ReadOnlyMemory{byte},CancellationToken,PutOptions)"/>
    [OverloadResolutionPriority(-1)]
    public async Task<WriteAnswer> Delete(Key key, ReadOnlyMemory<byte> context, CancellationToken cancellationToken, PutOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(key);
        var outcome = await WriteRaw(key, null, context, options, cancellationToken).ConfigureAwait(false);
        return new WriteAnswer(key, outcome);
    }

    /// <summary>Adds to a counter; see <see cref="Increment(string,string,long,PutOptions)"/>.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes. It must allow siblings.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="delta">The amount to add; may be negative.</param>
    /// <param name="cancellationToken">Cancels the wait. The increment may still take effect.</param>
    /// <param name="options">Overrides for the write. Set ReturnBody to get <see cref="WriteAnswer.Count"/>.</param>
    [OverloadResolutionPriority(-1)]
    public Task<WriteAnswer> Increment(string bucket, string key, long delta, CancellationToken cancellationToken, PutOptions? options = null) =>
        Increment(Key.Of(bucket, key), delta, cancellationToken, options);

    /// <inheritdoc cref="Increment(string,string,long,CancellationToken,PutOptions)"/>
    [OverloadResolutionPriority(-1)]
    public async Task<WriteAnswer> Increment(Key key, long delta, CancellationToken cancellationToken, PutOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(key);
        var request = new IncrementRequest(key, delta, options ?? PutOptions.None);
        return new WriteAnswer(key, await Send("increment", key, new AsyncRequest(request), cancellationToken).ConfigureAwait(false));
    }

    private Task<Outcome> Send(string operation, Key key, AsyncRequest asyncRequest, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested) return Task.FromCanceled<Outcome>(cancellationToken);
        var outcome = ClientTelemetry.IsEnabled
            ? ClientTelemetry.Measure(operation, key, asyncRequest, request => _asyncRequests.Send(request, Actor))
            : _asyncRequests.Send(asyncRequest, Actor);
        return cancellationToken.CanBeCanceled ? outcome.WaitAsync(cancellationToken) : outcome;
    }

    // Key and bucket listing.

    /// <summary>Streams the keys of a bucket, each once and in no particular order.</summary>
    /// <remarks>
    /// The listing contains every key that a get would find, or else ends with an exception. Nodes scan their data to
    /// produce it, so use it for maintenance tasks and not on an application's request path.
    /// <code>
    /// await foreach (var key in client.Keys("carts")) Console.WriteLine(key.NameText);
    /// </code>
    /// </remarks>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="cancellationToken">Cancels the listing.</param>
    /// <exception cref="DynamoException">The listing failed, and the keys returned so far are incomplete.</exception>
    public IAsyncEnumerable<Key> Keys(string bucket, CancellationToken cancellationToken = default) =>
        TypedBucket.TrySplit(bucket, out var type, out var untyped)
            ? Keys(type, untyped, cancellationToken)
            : Keys(TypedBucket.Default, bucket, cancellationToken);

    /// <summary>Streams the keys of a bucket in a bucket type, each once and in no particular order.</summary>
    /// <param name="type">The bucket type.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="cancellationToken">Cancels the listing.</param>
    /// <exception cref="DynamoException">The listing failed, and the keys returned so far are incomplete.</exception>
    public async IAsyncEnumerable<Key> Keys(string type, string bucket, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var name in ListNames(TypedBucket.Name(type, bucket), cancellationToken).ConfigureAwait(false))
            if (Key.TryCreate(type, bucket, name.Span, out var key, out _)) yield return key;
    }

    /// <summary>Streams the names of the buckets that contain keys, each once.</summary>
    /// <remarks>This scans the keys of all buckets, so it costs more than listing one bucket's keys.</remarks>
    /// <param name="cancellationToken">Cancels the listing.</param>
    /// <exception cref="DynamoException">The listing failed, and the names returned so far are incomplete.</exception>
    internal async IAsyncEnumerable<string> Buckets(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var name in ListNames(null, cancellationToken).ConfigureAwait(false)) yield return Encoding.UTF8.GetString(name.Span);
    }

    /// <summary>Streams the names of a bucket type's plain buckets that contain keys, each once.</summary>
    /// <param name="type">The bucket type.</param>
    /// <param name="cancellationToken">Cancels the listing.</param>
    /// <exception cref="DynamoException">The listing failed, and the names returned so far are incomplete.</exception>
    internal IAsyncEnumerable<string> Buckets(string type, CancellationToken cancellationToken = default) =>
        BucketsIn(type, isSorted: false, cancellationToken);

    private async IAsyncEnumerable<ReadOnlyMemory<byte>> ListNames(string? bucket, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var key = RequestRouter.KeyOf(bucket);
        var step = new ReadListing((ulong)Random.Shared.NextInt64(), ListingStep.Begin, bucket);
        var page = Task.FromResult<Outcome>(new Listing(bucket, [], Last: true));
        try
        {
            while (true)
            {
                cancellationToken.ThrowIfCancellationRequested();
                page = Send("list", key, new AsyncRequest(step), CancellationToken.None);
                var outcome = await page.WaitAsync(cancellationToken).ConfigureAwait(false);
                if (outcome is not Listing listing) throw new DynamoException(key, outcome);
                foreach (var name in listing.Names)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    yield return name;
                }

                if (listing.Last) yield break;
                step = step with { Step = ListingStep.Continue };
            }
        }
        finally
        {
            _ = ReleaseListing(step, page);
        }
    }

    // Releases an unfinished listing. The page in flight is awaited first, since it identifies the node to notify.
    private async Task ReleaseListing(ReadListing listing, Task<Outcome> page)
    {
        if (await page.ConfigureAwait(false) is not Listing { Last: false }) return;
        await _asyncRequests.Send(new AsyncRequest(listing with { Step = ListingStep.Cancel }), Actor).ConfigureAwait(false);
    }
}
