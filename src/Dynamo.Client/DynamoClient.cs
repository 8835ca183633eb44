using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>
/// A Dynamo cluster, as another actor system sees it: gets, puts and deletes that go straight to a replica.
/// Thread-safe.
/// </summary>
/// <remarks>
/// It asks a contact for the ring, refreshes it every ten seconds, and sends each request to an owner of its key, the first that
/// is reachable and not held up; so it saves the hop that a request to any other node costs. Every task ends with an answer that says how
/// the request ended; a task fails only when the application's own <see cref="Resolver"/> does.
/// <code>
/// var client = DynamoClient.Start(system, new DynamoClientOptions { Contacts = ["127.0.0.1:18098"] });
/// var read = await client.Get("carts", "alice");
/// await client.Put("carts", "alice", "milk"u8.ToArray(), read.Context);
/// </code>
/// Source: DeCandia et al., Dynamo (SOSP 2007), sections 4.5 and 6.4 (the partition-aware client).
/// </remarks>
public sealed partial class DynamoClient : DataTypeStore, IAsyncDisposable
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);
    private readonly OpenQuestions _questions;
    private readonly ImmutableSortedDictionary<string, Resolver> _resolvers;
    private readonly ImmutableSortedDictionary<string, BucketIndex> _indexes;
    private readonly IValueFormat _format;
    private readonly ILoggingAdapter _log;
    private readonly ConcurrentDictionary<string, bool> _warned = new(StringComparer.Ordinal);
    private readonly KeyTurns _turns = new();

    private DynamoClient(IActorRef actor, OpenQuestions questions, DynamoClientOptions options, ILoggingAdapter log)
    {
        (Actor, Timeout, _log) = (actor, options.Timeout, log);
        _questions = questions;
        _resolvers = options.Resolvers.ToImmutableSortedDictionary(StringComparer.Ordinal);
        _indexes = options.Indexes;
        _format = options.Format;
    }

    /// <summary>
    /// The client's actor. It accepts <see cref="Client.Get"/>, <see cref="Client.Put"/>, <see cref="Client.Delete"/>
    /// and <see cref="Client.Increment"/> as messages and responds to each with a <see cref="DynamoReply"/>.
    /// </summary>
    public IActorRef Actor { get; }

    /// <summary>
    /// What an application needs that tells actors of nodes by their paths; a client needs none of it.
    /// </summary>
    /// <remarks>
    /// A serializer for the messages of <see cref="ClientProtocol"/>, a dispatcher, and Akka.Remote on a free port of
    /// 127.0.0.1 where the application has no <c>akka.actor.provider</c>. What it has configured itself stays as it is.
    /// </remarks>
    public static Config DefaultConfig() => ConfigurationFactory.ParseString(ClientProtocol.Additions)
        .WithFallback(ConfigurationFactory.ParseString(ReleasedProvider.Setting));

    /// <summary>
    /// <see cref="DynamoClientOptions.Tls"/> as HOCON, and the same certificate for the Akka.Remote of the application
    /// itself, if it has one.
    /// </summary>
    /// <remarks>
    /// Settings of the application win where they come first. Whoever wants TLS for the client alone uses the options.
    /// </remarks>
    /// <param name="certificate">A PKCS #12 file with a certificate and its private key.</param>
    /// <param name="password">The file's password; "" for none.</param>
    /// <param name="verifyDialled">
    /// Whether to speak only to nodes whose certificate this machine trusts and that bears the first DNS name of this one.
    /// </param>
    /// <param name="verifyCallers">Whether to listen only to nodes that show such a certificate; not without <paramref name="verifyDialled"/>.</param>
    /// <exception cref="ArgumentException">Callers are to be verified, and those who are called are not.</exception>
    public static Config TlsConfig(string certificate, string password = "", bool verifyDialled = false, bool verifyCallers = false)
    {
        if (verifyCallers && !verifyDialled) throw new ArgumentException("Whoever verifies callers verifies whom it calls.", nameof(verifyCallers));
        var tls = new DynamoClientTls
        {
            Certificate = certificate, Password = password, VerifyNodes = verifyDialled, VerifyCallers = verifyCallers,
        };
        return tls.ToConfig().WithFallback(OwnSystem.Tls(tls));
    }

    /// <summary>
    /// Starts a client in an actor system, of which it uses and changes nothing but that its actor lives there. It returns at once; requests wait until a contact has told the ring.
    /// </summary>
    /// <param name="system">Any actor system.</param>
    /// <param name="options">Where the cluster is, times and limits.</param>
    /// <exception cref="ArgumentException">The options are wrong.</exception>
    public static DynamoClient Start(ActorSystem system, DynamoClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(options);
        var places = options.Check();
        var tls = options.Tls ?? DynamoClientTls.Of(system.Settings.Config);
        var handshake = tls is null ? null : new ClientHandshake(tls);
        var questions = new OpenQuestions();
        var props = Props.Create(() => new ClientActor(options, places, tls, handshake, questions)).WithDeploy(Deploy.Local);
        if (system.Dispatchers.HasDispatcher(ClientProtocol.Dispatcher)) props = props.WithDispatcher(ClientProtocol.Dispatcher);
        var actor = system.ActorOf(props);
        return new DynamoClient(actor, questions, options, Logging.GetLogger(system, ClientActor.LogSource));
    }

    /// <summary>Reads a key.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="writeBack">
    /// Whether siblings that the bucket's resolver has merged are replaced by the merged value in the store; without a
    /// resolver it does nothing.
    /// </param>
    /// <param name="coordinate">
    /// Whether the client coordinates it without a node in between; <see cref="DynamoClientOptions.CoordinateGets"/> when null.
    /// </param>
    public Task<ReadAnswer> Get(
        string bucket, string key, GetOptions? options = null, bool writeBack = false, bool? coordinate = null) =>
        Get(Key.Of(bucket, key), options, writeBack, coordinate);

    /// <inheritdoc cref="Get(string,string,GetOptions,bool,bool?)"/>
    public Task<ReadAnswer> Get(Key key, GetOptions? options = null, bool writeBack = false, bool? coordinate = null) =>
        Get(key, CancellationToken.None, options, writeBack, coordinate);

    /// <summary>Writes bytes.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="body">The bytes; not changed afterwards.</param>
    /// <param name="context">
    /// The token that a get of this key returned: the put replaces what it covers. Empty makes it a concurrent write.
    /// </param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    public Task<WriteAnswer> Put(
        string bucket, string key, ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> context = default,
        PutOptions? options = null) =>
        Put(Key.Of(bucket, key), new Value { Body = body }, context, options);

    /// <summary>Writes a value.</summary>
    /// <inheritdoc cref="Put(string,string,ReadOnlyMemory{byte},ReadOnlyMemory{byte},PutOptions)"/>
    public Task<WriteAnswer> Put(
        Key key, Value value, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        Put(key, value, context, CancellationToken.None, options);

    /// <summary>Deletes a key.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="context">
    /// The token that a get of this key returned; empty covers what the node reads at that moment.
    /// </param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    public Task<WriteAnswer> Delete(
        string bucket, string key, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        Delete(Key.Of(bucket, key), context, options);

    /// <inheritdoc cref="Delete(string,string,ReadOnlyMemory{byte},PutOptions)"/>
    public Task<WriteAnswer> Delete(Key key, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        Delete(key, context, CancellationToken.None, options);

    /// <summary>Adds to a counter.</summary>
    /// <remarks>
    /// Acknowledged, it counts exactly once. A failure that may take effect counts once or not at all, so whoever tries again
    /// may count twice; the client itself never does.
    /// </remarks>
    /// <param name="bucket">The bucket, 1..255 bytes; it must keep siblings.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="delta">What to add; negative takes away.</param>
    /// <param name="options">Overrides; with ReturnBody the answer has a <see cref="WriteAnswer.Count"/>.</param>
    public Task<WriteAnswer> Increment(string bucket, string key, long delta = 1, PutOptions? options = null) =>
        Increment(Key.Of(bucket, key), delta, options);

    /// <inheritdoc cref="Increment(string,string,long,PutOptions)"/>
    public Task<WriteAnswer> Increment(Key key, long delta = 1, PutOptions? options = null) =>
        Increment(key, delta, CancellationToken.None, options);

    /// <summary>
    /// Stops the client; requests under way end at once, writes among them as time-outs that may take effect.
    /// </summary>
    // Akka awaits in there on the thread that calls, which may be one that waits for this.
    public async ValueTask DisposeAsync() => await Task.Run(() => Actor.GracefulStop(StopTimeout)).ConfigureAwait(false);

    // The calls with a CancellationToken, which stands before what may be left out.
    //
    // Cancelled, a call ends at once with OperationCanceledException; a write that has left may take effect all the same. Overloads
    // of the same name without a token come first where an old program says default.

    /// <summary>Reads a key.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="writeBack">Whether siblings that the bucket's resolver has merged are replaced by the merged value in the store.</param>
    /// <param name="coordinate">
    /// Whether the client coordinates it without a node in between; <see cref="DynamoClientOptions.CoordinateGets"/> when null.
    /// </param>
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
        var call = new Call(options?.Timeout ?? Timeout);
        var outcome = await Ask("get", key, new Question(new GetRequest(key, options ?? GetOptions.None), coordinate), cancellationToken).ConfigureAwait(false);
        var merged = Merged(key, outcome);
        if (merged is null || !writeBack || !call.HasTime) return new ReadAnswer(key, outcome, merged);
        var written = await Put(key, Indexed(key, merged), ((Found)outcome).Context, cancellationToken, new PutOptions { Timeout = call.Left }).ConfigureAwait(false);
        return new ReadAnswer(key, outcome, merged) { WrittenBack = written.Outcome };
    }

    /// <summary>Writes bytes.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="body">The bytes; not changed afterwards.</param>
    /// <param name="context">The token that a get of this key returned; <c>default</c> makes it a concurrent write.</param>
    /// <param name="cancellationToken">Ends the waiting; the write may take effect.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    [OverloadResolutionPriority(-1)]
    public Task<WriteAnswer> Put(
        string bucket, string key, ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> context, CancellationToken cancellationToken, PutOptions? options = null) =>
        Put(Key.Of(bucket, key), new Value { Body = body }, context, cancellationToken, options);

    /// <inheritdoc cref="Put(string,string,ReadOnlyMemory{byte},ReadOnlyMemory{byte},CancellationToken,PutOptions)"/>
    /// <summary>Writes a value.</summary>
    [OverloadResolutionPriority(-1)]
    public async Task<WriteAnswer> Put(
        Key key, Value value, ReadOnlyMemory<byte> context, CancellationToken cancellationToken, PutOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(value);
        var request = new PutRequest(key, context, value, options ?? PutOptions.None);
        return new WriteAnswer(key, await Ask("put", key, new Question(request), cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Deletes a key.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="context">The token that a get of this key returned; <c>default</c> covers what the node reads at that moment.</param>
    /// <param name="cancellationToken">Ends the waiting; the delete may take effect.</param>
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
        var request = new DeleteRequest(key, context, options ?? PutOptions.None, GetOptions.None);
        return new WriteAnswer(key, await Ask("delete", key, new Question(request), cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Adds to a counter; see <see cref="Increment(string,string,long,PutOptions)"/>.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes; it must keep siblings.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="delta">What to add; negative takes away.</param>
    /// <param name="cancellationToken">Ends the waiting; the increment may count.</param>
    /// <param name="options">Overrides; with ReturnBody the answer has a <see cref="WriteAnswer.Count"/>.</param>
    [OverloadResolutionPriority(-1)]
    public Task<WriteAnswer> Increment(string bucket, string key, long delta, CancellationToken cancellationToken, PutOptions? options = null) =>
        Increment(Key.Of(bucket, key), delta, cancellationToken, options);

    /// <inheritdoc cref="Increment(string,string,long,CancellationToken,PutOptions)"/>
    [OverloadResolutionPriority(-1)]
    public async Task<WriteAnswer> Increment(Key key, long delta, CancellationToken cancellationToken, PutOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(key);
        var request = new IncrementRequest(key, delta, options ?? PutOptions.None);
        return new WriteAnswer(key, await Ask("increment", key, new Question(request), cancellationToken).ConfigureAwait(false));
    }

    private Task<Outcome> Ask(string operation, Key key, Question question, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested) return Task.FromCanceled<Outcome>(cancellationToken);
        var outcome = ClientTelemetry.IsOn
            ? ClientTelemetry.Watch(operation, key, () => _questions.Ask(question, Actor))
            : _questions.Ask(question, Actor);
        return cancellationToken.CanBeCanceled ? outcome.WaitAsync(cancellationToken) : outcome;
    }

    // Lists of keys and buckets.

    /// <summary>The keys of a bucket, each once and in no order that means anything; got as they are read.</summary>
    /// <remarks>
    /// It has every key that a get would find, or ends with an exception: then what came before is not all. Nodes read
    /// through all that they have for it, so it is for chores and not for each request of an application.
    /// <code>
    /// await foreach (var key in client.Keys("carts")) Console.WriteLine(key.NameText);
    /// </code>
    /// </remarks>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="cancellationToken">Ends the listing.</param>
    /// <exception cref="DynamoException">The list cannot be told whole, or not any further.</exception>
    public IAsyncEnumerable<Key> Keys(string bucket, CancellationToken cancellationToken = default) =>
        Keys(TypedBucket.Default, bucket, cancellationToken);

    /// <summary>The same for a bucket of a type.</summary>
    /// <param name="type">The bucket's type.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="cancellationToken">Ends the listing.</param>
    /// <exception cref="DynamoException">The list cannot be told whole, or not any further.</exception>
    public async IAsyncEnumerable<Key> Keys(string type, string bucket, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var name in Names(TypedBucket.Name(type, bucket), cancellationToken).ConfigureAwait(false))
            if (Key.TryCreate(type, bucket, name.Span, out var key, out _)) yield return key;
    }

    /// <summary>The buckets that have keys, each once.</summary>
    /// <remarks>As <see cref="Keys(string,CancellationToken)"/>, and slower: nodes read through the keys of all buckets.</remarks>
    /// <param name="cancellationToken">Ends the listing.</param>
    /// <exception cref="DynamoException">The list cannot be told whole, or not any further.</exception>
    public async IAsyncEnumerable<string> Buckets(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var name in Names(null, cancellationToken).ConfigureAwait(false)) yield return Encoding.UTF8.GetString(name.Span);
    }

    /// <summary>The buckets of a type that have keys, each once.</summary>
    /// <param name="type">The type.</param>
    /// <param name="cancellationToken">Ends the listing.</param>
    /// <exception cref="DynamoException">The list cannot be told whole, or not any further.</exception>
    public async IAsyncEnumerable<string> Buckets(string type, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var name in Names(type == TypedBucket.Default ? null : TypedBucket.OfType(type), cancellationToken).ConfigureAwait(false))
            yield return Encoding.UTF8.GetString(name.Span);
    }

    private async IAsyncEnumerable<ReadOnlyMemory<byte>> Names(string? bucket, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var key = RequestRouter.KeyOf(bucket);
        var step = new ReadListing((ulong)Random.Shared.NextInt64(), ListingStep.Begin, bucket);
        var page = Task.FromResult<Outcome>(new Listing(bucket, [], Last: true));
        try
        {
            while (true)
            {
                cancellationToken.ThrowIfCancellationRequested();
                page = Ask("list", key, new Question(step), CancellationToken.None);
                var outcome = await page.WaitAsync(cancellationToken).ConfigureAwait(false);
                if (outcome is not Listing listing) throw new DynamoException(key, outcome);
                foreach (var name in listing.Names) yield return name;
                if (listing.Last) yield break;
                step = step with { Step = ListingStep.GoOn };
            }
        }
        finally
        {
            _ = Leave(step, page);
        }
    }

    // The node keeps a page for whoever has not read to the end. The one on its way is waited for: it names the node.
    private async Task Leave(ReadListing listing, Task<Outcome> page)
    {
        if (await page.ConfigureAwait(false) is not Listing { Last: false }) return;
        await _questions.Ask(new Question(listing with { Step = ListingStep.Leave }), Actor).ConfigureAwait(false);
    }
}
