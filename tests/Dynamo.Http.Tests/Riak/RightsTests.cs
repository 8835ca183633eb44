using System.Reflection;
using Dynamo.Embedded;
using Dynamo.Http;
using Dynamo.Riak.Messages;
using Dynamo.Telemetry;
using Google.Protobuf;

namespace Dynamo.Riak.Tests;

/// <summary>Token permissions and token rotation over Protocol Buffers.</summary>
public sealed class RightsTests
{
    private static readonly ByteString Bucket = ByteString.CopyFromUtf8("b"), Name = ByteString.CopyFromUtf8("k");
    private static readonly RpbGetReq Get = new() { Bucket = Bucket, Key = Name };
    private static readonly RpbPutReq Put = new() { Bucket = Bucket, Key = Name, Content = new RpbContent { Value = Name } };

    private static readonly Dictionary<Right, string[]> Needed = new()
    {
        [Right.None] = [nameof(MessageCodes.Ping), nameof(MessageCodes.Authenticate), nameof(MessageCodes.StartTls)],
        [Right.Read] =
        [
            nameof(MessageCodes.GetClientId), nameof(MessageCodes.SetClientId), nameof(MessageCodes.GetServerInfo), nameof(MessageCodes.Get), nameof(MessageCodes.ListBuckets),
            nameof(MessageCodes.ListKeys), nameof(MessageCodes.GetBucket), nameof(MessageCodes.GetBucketType), nameof(MessageCodes.Preflist), nameof(MessageCodes.GetCounter),
            nameof(MessageCodes.FetchData), nameof(MessageCodes.MapReduce), nameof(MessageCodes.Index), nameof(MessageCodes.Search),
        ],
        [Right.Write] = [nameof(MessageCodes.Put), nameof(MessageCodes.Delete), nameof(MessageCodes.UpdateCounter), nameof(MessageCodes.UpdateData)],
        [Right.Administer] = [nameof(MessageCodes.SetBucket), nameof(MessageCodes.ResetBucket), nameof(MessageCodes.SetBucketType)],
    };

    [Fact]
    public async Task Every_supported_message_requires_the_permission_in_the_table()
    {
        var codes = typeof(MessageCodes).GetFields(BindingFlags.Public | BindingFlags.Static)
            .ToDictionary(static f => f.Name, static f => (byte)f.GetRawConstantValue()!);
        Assert.True(codes.Remove(nameof(MessageCodes.Error)));
        Assert.Equal(codes.Keys.Order(), Needed.Values.SelectMany(static names => names).Order());
        AccessToken[] tokens = [new("reader", Right.Read) { Token = "Read" }, new("shop", Right.Write) { Token = "Write" }, new("ops", Right.Administer) { Token = "Administer" }];
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Partitions = 8 });
        await using var riak = await DynamoRiak.StartAsync(cluster["node1"].Port, new HttpOptions { Tokens = tokens });
        foreach (var token in tokens)
        {
            foreach (var (needed, names) in Needed.Where(static n => n.Key > Right.None))
                foreach (var name in names)
                {
                    // The message is empty, so an authorized client gets either a validation error or a result.
                    using var wire = new Wire(riak.Port);
                    await wire.Request(MessageCodes.Authenticate, Login(token.Token), RpbGetResp.Parser);
                    await wire.Send(Wire.Frame(codes[name]));
                    var (code, bytes) = (await wire.Read())!.Value;
                    var reported = code == MessageCodes.Error ? RpbErrorResp.Parser.ParseFrom(bytes).Errmsg.ToStringUtf8() : "";
                    var denied = $"Permission denied: The token \"{token.Name}\" has {token.May.ToString().ToLowerInvariant()} permission; this request requires {needed.ToString().ToLowerInvariant()} permission.";
                    Assert.True((reported == denied) == (token.May < needed), $"{name} of {token.Name}: {reported}");
                }

            using var other = new Wire(riak.Port);
            await other.Request(MessageCodes.Authenticate, Login(token.Token), RpbGetResp.Parser);
            Assert.Equal("Unknown message code: 99", await other.ExpectError(99));
        }
    }

    [Fact]
    public async Task Token_file_changes_apply_to_open_connections_and_a_partial_file_is_ignored()
    {
        var (file, time, log) = (Path.GetTempFileName(), new SteppedTime(), new List<NodeEvent>());
        await File.WriteAllTextAsync(file, "old");
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Partitions = 8 });
        await using var riak = await DynamoRiak.StartAsync(
            cluster["node1"].Port, new HttpOptions { Time = time, Log = new HttpLog(log.Add), Tokens = [new("shop", Right.Write) { File = file }] });
        using var wire = new Wire(riak.Port);
        await wire.Request(MessageCodes.Authenticate, Login("old"), RpbGetResp.Parser);
        await WriteTokenFile("old\nnew\n");
        using var next = new Wire(riak.Port);
        await next.Request(MessageCodes.Authenticate, Login("new"), RpbGetResp.Parser);
        foreach (var good in (Wire[])[wire, next]) await good.Request(MessageCodes.Put, Put, RpbPutResp.Parser);

        foreach (var half in (string[])["", "two words", "\n\n"])
        {
            await WriteTokenFile(half);
            foreach (var good in (Wire[])[wire, next]) await good.Request(MessageCodes.Get, Get, RpbGetResp.Parser);
        }

        await WriteTokenFile("new");
        await next.Request(MessageCodes.Get, Get, RpbGetResp.Parser);
        Assert.Contains("no longer valid", await wire.ExpectError(MessageCodes.Get, Get), StringComparison.Ordinal);
        // The node closes the connection, so that the client reconnects with its new token.
        Assert.Null(await wire.Read());
        using var late = new Wire(riak.Port);
        Assert.Equal("Authentication failed", await late.ExpectError(MessageCodes.Authenticate, Login("old")));
        File.Delete(file);
        Assert.Equal(["secret_taken", "secret_refused", "secret_refused", "secret_refused", "secret_taken"], log.Select(static reported => reported.Name));
        Assert.Equal($"The Protocol Buffers port loaded 2 tokens from {file}.", log[0].Sentence);

        async Task WriteTokenFile(string text)
        {
            await File.WriteAllTextAsync(file, text);
            time.Step(TimeSpan.FromSeconds(1));
            time.Step(TimeSpan.FromSeconds(1));
        }
    }

    private static RpbAuthReq Login(string token) => new() { User = ByteString.Empty, Password = ByteString.CopyFromUtf8(token) };
}
