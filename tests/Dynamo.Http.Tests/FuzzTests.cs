using System.Text;
using Dynamo.Core;

namespace Dynamo.Http.Tests;

/// <summary>Random input must never cause an internal error.</summary>
[Trait("Speed", "Slow")]
public sealed class FuzzTests
{
    private static readonly string[] Words =
    [
        "/", "buckets", "riak", "keys", "props", "admin", "local", "preflist", "stats", "?", "&", "=", "%", "%2F", "%FF", "%zz", "%c3",
        "+", "..", "//", "r=", "w=", "pr=", "dw=", "timeout=", "returnbody=", "vtag=", "keys=", "buckets=", "true", "stream", "quorum",
        "-1", "0", "1", "99999999999999999999", "1e9", "\"", "*", ",", ";q=", ";", "a", "W/", "!!", "AA==", "{", "}", "\"props\":", "é", ":",
    ];

    private static readonly string[] HeaderNames =
    [
        "Accept", "If-Match", "If-None-Match", "If-Modified-Since", "If-Unmodified-Since", "X-Riak-Vclock", "Content-Type", "Content-Encoding",
        "X-Riak-Meta-A", "X-Riak-Meta-", "X-Riak-If-Not-Modified", "Authorization", "Range", "Expect", "Link", "Date", "Cookie",
    ];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Random_requests_never_give_500(int seed)
    {
        await using var service = await Service.Start();
        var random = new Random(seed);
        var seen = new SortedDictionary<int, int>();
        for (var i = 0; i < 1_500; i++)
        {
            var request = Request(random);
            var response = await RawHttp.Send(service.Port, request);
            Assert.True(response.Status is >= 200 and < 500 or 503, $"{request}\n\n{response.Wire}");
            seen[response.Status] = seen.GetValueOrDefault(response.Status) + 1;
        }

        foreach (var status in (int[])[200, 204, 400, 404, 405]) Assert.True(seen.GetValueOrDefault(status) > 0, $"no {status}");
        Assert.Equal(200, (await service.Request("GET", "/ping")).Status);
    }

    [Fact]
    public void Random_queries_are_parsed_or_rejected_with_a_message()
    {
        var random = new Random(3);
        var (read, rejected) = (0, 0);
        for (var i = 0; i < 20_000; i++)
        {
            var target = RequestTarget.Parse("/x?" + RandomText(random, 8));
            if (OperationQuery.Parse(target, 3, out var query) is { Message: var message })
            {
                rejected++;
                Assert.InRange(message.Length, 10, 200);
            }
            else
            {
                read++;
                Assert.True(query.Get.R.Resolve(3) is >= 1 and <= 3 && query.Put.W.Resolve(3) is >= 1 and <= 3);
            }
        }

        Assert.True(read > 100 && rejected > 100, $"{read} read, {rejected} refused");
    }

    [Fact]
    public void Random_properties_are_parsed_or_rejected_without_throwing()
    {
        var random = new Random(4);
        string[] words = ["{", "}", "\"props\"", ":", ",", "\"n_val\"", "\"r\"", "1", "-5", "1e400", "\"all\"", "true", "null", "[", "]", "\"\\ud800\"", " "];
        for (var i = 0; i < 20_000; i++)
        {
            var body = i % 2 == 0 ? "{\"props\":{\"n_val\":" : "";
            for (var j = random.Next(8); j > 0; j--) body += words[random.Next(words.Length)];
            if (i % 2 == 0) body += "}}";
            if (PropertiesEndpoint.ParseUpdate(Encoding.UTF8.GetBytes(body), BucketProperties.Standard, out var changed) is null)
                _ = changed.Validate();
        }
    }

    [Fact]
    public void Random_data_type_updates_are_parsed_or_rejected_with_a_message()
    {
        string[] leaves =
        [
            "\"a\"", "5", "-1.0", "1e30", "true", "null", "\"enable\"", "[]", "{}", "[\"a\",\"b\"]", "[5]", "\"\\ud800\"", "\"\"",
            "\"a_set\"", "[\"n_counter\",\"m_map\"]", "9223372036854775807",
        ];
        string[] names =
        [
            "add", "add_all", "remove", "remove_all", "update", "increment", "decrement", "assign", "context", "type", "a_set", "n_counter",
            "m_map", "r_register", "f_flag", "h_hll", "g_gset", "a", "_set", "a_", "\\ud800_set", new string('x', 256) + "_set",
        ];
        var random = new Random(5);
        var seen = new SortedDictionary<DataKind, (int Read, int Refused)>();
        for (var i = 0; i < 40_000; i++)
        {
            using var document = System.Text.Json.JsonDocument.Parse(Any(0));
            var kind = (DataKind)random.Next(1, 8);
            if (!DataKinds.IsOfBuckets(kind)) continue;
            var (read, rejected) = seen.GetValueOrDefault(kind);
            try
            {
                if (DataOperationParser.Read(document.RootElement, kind, out var operation) is { Message: var message })
                {
                    Assert.InRange(message.Length, 10, 400);
                    rejected++;
                }
                else
                {
                    read++;
                    // The cluster must be able to decode every update that the endpoint accepts.
                    if (operation.Update is { } update) Assert.NotNull(DataUpdate.Read(update.ToValue(), out _));
                }
            }
            catch (InvalidOperationException)
            {
                // An unpaired surrogate, which the endpoint rejects.
            }

            seen[kind] = (read, rejected);
        }

        Assert.Equal(5, seen.Count);
        Assert.All(seen.Values, static each => Assert.True(each is { Read: > 50, Refused: > 50 }, $"{each}"));

        string Any(int depth) => depth > 4 || random.Next(3) == 0 ? leaves[random.Next(leaves.Length)]
            : $"{{{string.Join(',', Enumerable.Range(0, random.Next(1, 3)).Select(_ => $"\"{names[random.Next(names.Length)]}\":{Any(depth + 1)}"))}}}";
    }

    private static string Request(Random random)
    {
        string[] methods = ["GET", "HEAD", "PUT", "POST", "DELETE", "PATCH"];
        string[] starts = ["/buckets/b/keys/k", "/buckets/b/props", "/buckets/b/keys", "/buckets/b/datatypes/k", "/riak/b/k", "/admin/local/b/", "/", ""];
        var method = methods[random.Next(random.Next(2) == 0 ? 2 : methods.Length)];
        var target = starts[random.Next(starts.Length)] + RandomText(random, 5);
        if (!target.StartsWith('/')) target = "/" + target;
        var text = new StringBuilder($"{method} {target.Replace(" ", "").Replace("é", "%C3%A9")} HTTP/1.1\r\nHost: h\r\nConnection: close\r\n");
        foreach (var name in HeaderNames)
            if (random.Next(4) == 0) text.Append($"{name}: {RandomText(random, 4)}\r\n");
        var body = random.Next(2) == 0 ? RandomText(random, 6) : "";
        if (method is not ("GET" or "HEAD")) text.Append($"Content-Length: {body.Length}\r\n\r\n{body}");
        else text.Append("\r\n");
        return text.ToString();
    }

    private static string RandomText(Random random, int maxWords)
    {
        var text = new StringBuilder();
        for (var i = random.Next(maxWords + 1); i > 0; i--)
            text.Append(random.Next(8) == 0 ? ((char)random.Next(33, 127)).ToString() : Words[random.Next(Words.Length)]);
        return text.ToString();
    }
}
