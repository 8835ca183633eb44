using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>
/// Requests with a TTL or a bucket type are not sent to older nodes, which would drop the whole batch.
/// </summary>
public sealed class RouterTtlTests
{
    private static readonly Instant Now = new(3_600_000_000);

    private static readonly PutRequest Put = new(
        RouterDriver.Cart, default, new Value(), new PutOptions { Ttl = TimeSpan.FromMinutes(1) });

    private static readonly Key Typed = Key.Of("kv", "carts", "alice");

    private readonly RequestRouter _router = new(new RouterSettings { NeedsConnections = true });
    private readonly List<RouterEffect> _effects = [];
    private readonly Founding _founding = new RouterDriver().Founding;

    [Fact]
    public void A_TTL_is_rejected_until_every_member_supports_it()
    {
        // This also applies to a request made before any node responded.
        _router.Request(Put, "early", Now, _effects);
        Assert.Empty(TakeRejected());
        ReportLevel(level: 0);
        Assert.Equal(["early"], TakeRejected());
        _router.Request(Put, "next", Now, _effects);
        Assert.Equal(["next"], TakeRejected());
        Assert.True(_router.Deadline <= Now + TimeSpan.FromSeconds(1), "The ring should be requested again soon.");
        ReportLevel(level: 1);
        _router.Request(Put, "later", Now, _effects);
        Assert.Empty(TakeRejected());
        Assert.Equal(1, _router.InFlight);
    }

    [Fact]
    public void A_bucket_type_is_rejected_until_every_member_supports_it()
    {
        ClientRequest[] typed =
        [
            new GetRequest(Typed, GetOptions.None), new PutRequest(Typed, default, new Value(), PutOptions.None),
            new DeleteRequest(Typed, default, PutOptions.None, GetOptions.None), new IncrementRequest(Typed, 1, PutOptions.None),
        ];
        ReportLevel(level: 0);
        foreach (var request in typed) _router.Request(request, request.GetType().Name, Now, _effects);
        Assert.Equal(typed.Select(static r => r.GetType().Name), TakeRejected());
        ReportLevel(level: 1);
        foreach (var request in typed) _router.Request(request, request.GetType().Name, Now, _effects);
        Assert.Empty(TakeRejected());
        Assert.Equal(typed.Length, _router.InFlight);
    }

    [Theory]
    [InlineData(7, 0)]
    [InlineData(8, 3)]
    [InlineData(9, 4)]
    public void Change_logs_are_used_only_if_every_member_supports_them(int level, int sent)
    {
        var (key, log) = (Key.Of(BucketName.Sorted("journals", "akka"), "a/head"), new LogId(1, Shards: 1));
        ClientRequest[] requests =
        [
            new ConsistentWriteRequest(key, new Value(), WriteCondition.None, PutOptions.None) { Capture = new(log) },
            new LogExtentRequest(key.Bucket, log, Drains: true), new ReadLogRequest(key.Bucket, log, Shard: 0, Page: 0),
            new TrimLogRequest(key.Bucket, log, [default]),
        ];
        ReportLevel(level);
        foreach (var request in requests) _router.Request(request, request.GetType().Name, Now, _effects);
        Assert.Equal((requests.Length - sent, sent), (TakeRejected().Count, _router.InFlight));
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(6, true)]
    public void Expiry_times_are_requested_only_if_every_member_supports_it(int level, bool isRequested)
    {
        ReportLevel(level);
        var get = new GetRequest(RouterDriver.Cart, new GetOptions { IncludeExpiry = true });
        _router.Request(get, "get", Now, _effects);
        var sent = Assert.IsType<GetRequest>(Assert.Single(_effects.OfType<RouterEffect.Send>()).Request);
        Assert.Equal(isRequested, sent.Options.IncludeExpiry);
    }

    [Theory]
    [InlineData(6, false)]
    [InlineData(7, true)]
    public void The_age_is_requested_only_if_every_member_supports_it(int level, bool isRequested)
    {
        ReportLevel(level);
        _router.Request(new GetRequest(RouterDriver.Cart, new GetOptions { IncludeAge = true }), "get", Now, _effects);
        var sent = Assert.IsType<GetRequest>(Assert.Single(_effects.OfType<RouterEffect.Send>()).Request);
        Assert.Equal(isRequested, sent.Options.IncludeAge);
    }

    private void ReportLevel(int level)
    {
        ImmutableArray<RingSnapshot.Node> nodes = [.. _founding.Members.Select(static m => new RingSnapshot.Node(m.Node, "", true))];
        var reporter = _founding.Members[0].Node;
        var snapshot = new RingSnapshot(_founding, 0, nodes, []) { Teller = reporter, FormatLevel = level };

        // The level has lasted too long to be that of a starting node.
        _router.OnRing(reporter, snapshot, Now + -new RouterSettings().Timeout, _effects);
        _router.OnRing(reporter, snapshot, Now, _effects);
    }

    private List<string> TakeRejected()
    {
        List<RouterEffect.Done> done = [.. _effects.OfType<RouterEffect.Done>()];
        _effects.Clear();
        Assert.All(done, static d => Assert.Contains("Every node", Assert.IsType<NotReady>(d.Outcome).Reason, StringComparison.Ordinal));
        return [.. done.Select(static d => (string)d.Caller)];
    }
}
