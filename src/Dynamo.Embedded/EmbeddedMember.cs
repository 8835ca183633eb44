using System.Text;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Http;
using Dynamo.Riak;
using Dynamo.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace Dynamo.Embedded;

/// <summary>One node of an embedded cluster, up or down.</summary>
public sealed class EmbeddedMember : DataTypeStore, IAsyncDisposable
{
    private const int FirstIdleChecks = 50;
    private static readonly TimeSpan RepairCheckEvery = TimeSpan.FromMilliseconds(20);
    private readonly EmbeddedNodePort _port;
    private readonly Func<bool, IReadOnlyList<StoreChange>, EmbeddedNode> _boot;
    private readonly Lock _lock = new();
    private DynamoHttp? _http;
    private DynamoRiak? _riak;

    internal EmbeddedMember(EmbeddedNodePort port, Func<bool, IReadOnlyList<StoreChange>, EmbeddedNode> boot, TimeSpan usualTimeout)
    {
        _port = port;
        _boot = boot;
        UsualTimeout = usualTimeout;
    }

    /// <summary>The node's name.</summary>
    public NodeId Name => _port.Self;

    /// <summary>Whether the node runs.</summary>
    public bool IsUp => _port.IsUp;

    /// <summary>Where it serves HTTP; empty when it does not.</summary>
    public string Url => _http?.Url ?? "";

    /// <summary>The port where it serves Riak's protocol buffers; 0 when it does not.</summary>
    public int RiakPort => _riak?.Port ?? 0;

    /// <summary>The node for code that speaks the port's language: requests with all options, listings, status.</summary>
    public INodePort Port => _port;

    /// <summary>The cluster as the node sees it; null while it is down.</summary>
    internal ClusterView? View => _port.Node?.View;

    /// <summary>Reads a key.</summary>
    public Task<Outcome> Get(string bucket, string key, GetOptions? options = null) =>
        Get(Key.Of(bucket, key), options);

    /// <summary>Reads a key, in a bucket of a type for instance: <c>Key.Of("type", "bucket", "key")</c>.</summary>
    public Task<Outcome> Get(Key key, GetOptions? options = null) => _port.Execute(new GetRequest(key, options ?? GetOptions.None));

    /// <summary>Writes a value; with the context of a get it replaces what that get showed.</summary>
    public Task<Outcome> Put(
        string bucket, string key, ReadOnlyMemory<byte> value,
        ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        Put(Key.Of(bucket, key), value, context, options);

    /// <summary>Writes bytes to a key, in a bucket of a type for instance.</summary>
    public Task<Outcome> Put(Key key, ReadOnlyMemory<byte> value, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        Put(key, new Value { Body = value }, context, options);

    /// <summary>Writes a value to a key, in a bucket of a type for instance.</summary>
    public Task<Outcome> Put(Key key, Value value, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        _port.Execute(new PutRequest(key, context, value, options ?? PutOptions.None));

    /// <summary>Writes a text.</summary>
    public Task<Outcome> Put(
        string bucket, string key, string text, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        Put(Key.Of(bucket, key), text, context, options);

    /// <summary>Writes a text to a key, in a bucket of a type for instance.</summary>
    public Task<Outcome> Put(Key key, string text, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        Put(key, new Value { Body = Encoding.UTF8.GetBytes(text), ContentType = "text/plain; charset=utf-8" }, context, options);

    /// <summary>Deletes a key; without a context, what the node reads at that moment.</summary>
    public Task<Outcome> Delete(
        string bucket, string key, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        Delete(Key.Of(bucket, key), context, options);

    /// <summary>Deletes a key, in a bucket of a type for instance.</summary>
    public Task<Outcome> Delete(Key key, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        _port.Execute(new DeleteRequest(key, context, options ?? PutOptions.None, GetOptions.None));

    /// <summary>Adds to a counter; what it comes to is <see cref="Counter.ValueOf"/> of a get's siblings.</summary>
    public Task<Outcome> Increment(string bucket, string key, long delta = 1, PutOptions? options = null) =>
        Increment(Key.Of(bucket, key), delta, options);

    /// <summary>Adds to a counter, in a bucket of a type for instance.</summary>
    public Task<Outcome> Increment(Key key, long delta = 1, PutOptions? options = null) =>
        _port.Execute(new IncrementRequest(key, delta, options ?? PutOptions.None));

    /// <summary>Whether this node believes that it can reach another.</summary>
    public bool CanReach(NodeId other) => _port.Node?.View?.IsReachable(other) ?? false;

    private protected override TimeSpan UsualTimeout { get; }

    private protected override Task<Outcome> Execute(ClientRequest request, CancellationToken cancellationToken) =>
        _port.Execute(request).WaitAsync(cancellationToken);

    // A node that is no member reaches nobody, and is reached by nobody.
    internal bool CanReachOrNeedNot(NodeId other) => _port.Node?.View is { } view
        && (!view.Everybody.Contains(Name) || !view.Everybody.Contains(other) || view.IsReachable(other));

    // Makes the node without starting it, over an empty folder when it is to be wiped; null when it is up already.
    internal EmbeddedNode? Boot(bool wipe = false)
    {
        lock (_lock) return _port.Node is null ? _port.Node = _boot(wipe, []) : null;
    }

    // Ends the node and begins it again over an empty folder; nothing when it has been stopped or started anew meanwhile.
    internal void StartOver(EmbeddedNode node, IReadOnlyList<StoreChange> first)
    {
        lock (_lock)
        {
            if (_port.Node != node) return;
            _port.Node = null;
            node.Dispose();
            try
            {
                (_port.Node = _boot(true, first)).Start();
            }
            catch (StorageOpenException fault)
            {
                Console.Error.WriteLine($"{Name} is down: {fault.Message}");
            }
        }
    }

    // Repairs, and says what was done meanwhile; nothing when the node is killed before it is finished, since one that
    // was started again knows of no repair.
    internal async Task<SyncProgress> Repair(CancellationToken cancel)
    {
        var before = await _port.RepairProgress().ConfigureAwait(false);
        var now = await _port.Repair().ConfigureAwait(false);
        for (var (idle, most) = (0, FirstIdleChecks); now is { PairsOfRepair: > 0, PairsLeft: > 0 };)
        {
            var ended = now.Exchanges + now.Failed;
            await Task.Delay(RepairCheckEvery, cancel).ConfigureAwait(false);
            now = await _port.RepairProgress().ConfigureAwait(false);
            idle = now is not null && now.Exchanges + now.Failed == ended ? idle + 1 : 0;
            if (idle < most) continue;
            // A member has come back meanwhile; what it shares with this one would wait for its hints.
            now = await _port.Repair().ConfigureAwait(false);
            (idle, most) = (0, most * 2);
        }

        return before is null || now is not { PairsOfRepair: > 0 } ? new SyncProgress() : now with
        {
            Exchanges = now.Exchanges - before.Exchanges,
            Failed = now.Failed - before.Failed,
            KeysRepaired = now.KeysRepaired - before.KeysRepaired,
        };
    }

    internal void Kill() => Stop(inOrder: false);

    private void Stop(bool inOrder)
    {
        lock (_lock)
        {
            var node = _port.Node;
            _port.Node = null;
            node?.Stop(inOrder);
        }
    }

    internal async Task Serve(int port, int? riakPort, EmbeddedOptions options)
    {
        var served = new HttpOptions
        {
            Port = port,
            MaxValueBytes = options.Settings.MaxValueBytes,
            BearerToken = options.HttpToken,
            Certificate = options.HttpCertificate,
            CertificatePassword = options.HttpCertificatePassword,
            RequireStartTls = options.RiakRequiresTls,
            Log = options.Log is { } log ? new HttpLog(log) : NullLogger.Instance,
        };
        _http = await DynamoHttp.StartAsync(_port, served).ConfigureAwait(false);
        if (riakPort is { } at) _riak = await DynamoRiak.StartAsync(_port, served with { Port = at }).ConfigureAwait(false);
    }

    /// <summary>Stops the node and what it serves.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_riak is not null) await _riak.DisposeAsync().ConfigureAwait(false);
        _riak = null;
        if (_http is not null) await _http.DisposeAsync().ConfigureAwait(false);
        _http = null;
        Stop(inOrder: true);
    }
}
