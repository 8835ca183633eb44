using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Http;
using Dynamo.Riak.Messages;
using Google.Protobuf;

namespace Dynamo.Riak.Tests;

/// <summary>Stalled clients do not block others and are disconnected after a minute.</summary>
public sealed class TimeoutTests : IAsyncLifetime
{
    private static readonly ByteString Bucket = ByteString.CopyFromUtf8("b"), Name = ByteString.CopyFromUtf8("k");
    private static readonly RpbGetReq Get = new() { Bucket = Bucket, Key = Name };
    private readonly SteppedTime _time = new();
    private EmbeddedCluster _cluster = null!;
    private DynamoRiak _riak = null!;

    public async Task InitializeAsync()
    {
        _cluster = EmbeddedCluster.Start(new EmbeddedOptions { Partitions = 8 });
        _riak = await DynamoRiak.StartAsync(_cluster["node1"].Port, new HttpOptions { Time = _time });
    }

    public async Task DisposeAsync()
    {
        await _riak.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    [InlineData(10)]
    public async Task A_partial_message_times_out_after_a_minute(int sent)
    {
        using var other = new Wire(_riak.Port);
        using var wire = new Wire(_riak.Port);
        var get = Wire.Frame(MessageCodes.Get, Get);
        for (var isWhole = true; ; isWhole = false)
        {
            await wire.Send(get.AsMemory(0, sent));
            await Eventually(() => _time.Waiting > 0);
            await other.Request(MessageCodes.Get, Get, RpbGetResp.Parser);
            if (!isWhole) break;
            _time.Step(TimeSpan.FromSeconds(59));
            await wire.Send(get.AsMemory(sent));
            Assert.Equal(MessageCodes.Get + 1, (await wire.Read())!.Value.Code);
        }

        await AssertTimesOut(wire);
        await other.Request(MessageCodes.Get, Get, RpbGetResp.Parser);
    }

    [Fact]
    public async Task A_client_may_be_idle_between_messages()
    {
        using var wire = new Wire(_riak.Port);
        await wire.Request(MessageCodes.Ping, null, RpbGetResp.Parser);
        _time.Step(TimeSpan.FromDays(1));
        await wire.Request(MessageCodes.Ping, null, RpbGetResp.Parser);
    }

    [Fact]
    public async Task An_idle_unauthenticated_client_is_disconnected()
    {
        await using var closed = await DynamoRiak.StartAsync(_cluster["node1"].Port, new HttpOptions { Time = _time, BearerToken = "secret" });
        using var idle = new Wire(closed.Port);
        using var authenticated = new Wire(closed.Port);
        await authenticated.Request(MessageCodes.Authenticate, new RpbAuthReq { User = ByteString.CopyFromUtf8("u"), Password = ByteString.CopyFromUtf8("secret") }, RpbGetResp.Parser);
        await AssertTimesOut(idle);
        await authenticated.Request(MessageCodes.Get, Get, RpbGetResp.Parser);
    }

    [Fact]
    public async Task Near_the_file_limit_idle_connections_are_evicted_and_then_new_ones_are_rejected()
    {
        var isNearLimit = false;
        await using var small = await DynamoRiak.StartAsync(_cluster["node1"].Port, new HttpOptions { Connections = new ConnectionLimiter(() => Volatile.Read(ref isNearLimit)) });
        using var active = new Wire(small.Port);
        await active.Request(MessageCodes.Get, Get, RpbGetResp.Parser);
        using var idle = new Wire(small.Port);
        using var next = new Wire(small.Port);
        await next.Request(MessageCodes.Get, Get, RpbGetResp.Parser);
        Volatile.Write(ref isNearLimit, true);
        using var last = new Wire(small.Port);
        await last.Request(MessageCodes.Get, Get, RpbGetResp.Parser);
        Assert.Null(await ReadOrNull(idle));
        using var rejected = new Wire(small.Port);
        Assert.Equal("This node has too many open connections.", await rejected.ExpectError(MessageCodes.Get, Get));
        await active.Request(MessageCodes.Get, Get, RpbGetResp.Parser);
    }

    [Fact]
    public async Task A_client_that_stops_reading_is_disconnected_after_a_minute()
    {
        using var other = new Wire(_riak.Port);
        var value = new RpbContent { Value = ByteString.CopyFrom(new byte[1 << 20]) };
        await other.Request(MessageCodes.Put, new RpbPutReq { Bucket = Bucket, Key = Name, Content = value }, RpbPutResp.Parser);
        using var wire = new Wire(_riak.Port);
        const int requests = 100;
        for (var i = 0; i < requests; i++) await wire.Send(Wire.Frame(MessageCodes.Get, Get));
        await Eventually(() => _time.Waiting > 0);
        await other.Request(MessageCodes.Get, Get, RpbGetResp.Parser);
        await PassMinutes();
        var read = 0;
        while (await ReadOrNull(wire) is not null) read++;
        Assert.InRange(read, 0, requests - 1);
        await other.Request(MessageCodes.Get, Get, RpbGetResp.Parser);
    }

    // The timer seen earlier may not be the one under test, which can start slightly later, so step repeatedly.
    private async Task AssertTimesOut(Wire wire)
    {
        var response = ReadOrNull(wire);
        await Eventually(() =>
        {
            _time.Step(TimeSpan.FromSeconds(60));
            return response.IsCompleted;
        });
        Assert.Null(await response);
    }

    // Steps a fixed number of times, because reading to detect the disconnect would unblock the server.
    private async Task PassMinutes()
    {
        for (var i = 0; i < 20; i++)
        {
            _time.Step(TimeSpan.FromSeconds(60));
            await Task.Delay(20);
        }
    }

    // Returns the next response, or null if the connection was closed or reset.
    private static async Task<(byte Code, byte[] Message)?> ReadOrNull(Wire wire)
    {
        try
        {
            return await wire.Read();
        }
        catch (IOException)
        {
            return null;
        }
    }
}
