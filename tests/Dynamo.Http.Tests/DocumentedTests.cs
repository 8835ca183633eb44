using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using Dynamo.Core;

namespace Dynamo.Http.Tests;

/// <summary>Checks the documented paths, methods, status codes and limits against a running server.</summary>
public sealed class DocumentedTests
{
    private const string Target = "/buckets/b/keys/k";

    [Fact]
    public async Task Every_documented_path_accepts_its_documented_methods()
    {
        await using var service = await Service.Start();
        var seen = 0;
        foreach (var cell in Document("reference/http-api.md").Where(static l => l.StartsWith("| `", StringComparison.Ordinal)).Select(static l => l.Split('|')[1]))
        {
            var words = Regex.Matches(cell, "`([^`]+)`").Select(static m => m.Groups[1].Value).ToList();
            if (words.Find(static w => w.Contains('/')) is not { } first || !char.IsAsciiLetterUpper(words[0][0])) continue;
            var methods = Regex.Matches(cell, "[A-Z]{3,}").Select(static m => m.Value).ToList();
            var path = first[first.IndexOf('/')..];
            // `POST /admin/cluster/join`, `leave` names /admin/cluster/leave as well.
            var paths = words.Skip(words.IndexOf(first) + 1).Where(static w => !char.IsAsciiLetterUpper(w[0]))
                .Select(w => w[0] == '/' ? w : path[..(path.LastIndexOf('/') + 1)] + w).Prepend(path);
            foreach (var each in paths)
            {
                var response = await service.Request("FOO", Regex.Replace(each, @"\{[a-z]+\}", "x"));
                Assert.True(response.Status == 405, $"{cell} names {each}, which is not a route: {response.Status}");
                Assert.True(methods.TrueForAll(response.Header("Allow")!.Split(", ").Contains), $"{each} takes {response.Header("Allow")}, not {cell}");
                seen++;
            }
        }

        Assert.True(seen > 25, $"only {seen} paths were found in the document");
    }

    [Fact]
    public async Task Every_path_mentioned_in_the_docs_exists()
    {
        await using var service = await Service.Start();
        var mentioned = ((string[])["guide", "operations", "reference"]).SelectMany(static section => Directory.GetFiles(Path.Combine(DocsDirectory(), section), "*.md"))
            .Concat(Directory.GetFiles(DocsDirectory(), "*.md")).Append(Path.Combine(DocsDirectory(), "..", "README.md"))
            .SelectMany(static file => Regex.Matches(File.ReadAllText(file), @"(?:`(?:GET |PUT |POST |DELETE )?|:80(?:98|99)|:8100)(/(?:admin|health|stats|metrics|ping|mapred)[a-z/-]*)")
                .Select(m => (File: Path.GetFileName(file), Path: m.Groups[1].Value))).Distinct().ToList();
        Assert.True(mentioned.Count > 10, $"only {mentioned.Count} paths were found");
        foreach (var (file, path) in mentioned.Where(static m => !m.Path.EndsWith('/')))
            Assert.True((await service.Request("FOO", path)).Status == 405, $"{file} mentions {path}, which is not a route");
    }

    [Fact]
    public async Task The_documented_status_codes_match_the_server()
    {
        await using var open = await Service.Start();
        await using var closed = await Service.Start(new HttpOptions { BearerToken = "secret" });
        open.Node.Seed("b", "two", Service.Text("one"));
        open.Node.Seed("b", "two", Service.Text("two"));
        await open.Node.SetProperties("lww", BucketProperties.Standard with { AllowMult = false });
        const string typed = "Content-Type: text/plain";
        List<int> given =
        [
            (await open.Request("PUT", Target, "v", typed)).Status,
            (await open.Request("GET", Target)).Status,
            (await open.Request("POST", "/buckets/b/keys", "v", typed)).Status,
            (await open.Request("GET", "/buckets/b/keys/two")).Status,
            (await open.Request("GET", Target, "", "If-None-Match: *")).Status,
            (await open.Request("GET", Target, "", "If-Match: \"x\"")).Status,
            (await open.Request("GET", $"{Target}?r=x")).Status,
            (await closed.Request("GET", "/stats")).Status,
            (await open.Request("PUT", Target, "v", typed, "Origin: http://elsewhere")).Status,
            (await open.Request("GET", "/buckets/b/keys/none")).Status,
            (await open.Request("POST", "/stats")).Status,
            (await open.Request("GET", Target, "", "Accept: image/png")).Status,
            (await open.Request("PUT", "/buckets/b/props", "{}", typed)).Status,
            (await open.Request("POST", "/buckets/lww/counters/c", "1")).Status,
            (await open.Request("PUT", Target, new string('x', (1 << 20) + 1), typed)).Status,
            (await open.Request("GET", "/" + new string('x', 40_000))).Status,
            (await open.Request("GET", "/", "", $"X: {new string('x', 140_000)}")).Status,
            (await open.Request("POST", "/mapred")).Status,
            (await open.Request("GET", Target, "", "X-Dynamo-Node: node9")).Status,
            (await RawHttp.Send(open.Port, "GET / HTTP/3.7\r\nHost: h\r\n\r\n")).Status,
        ];
        open.Node.Busy = new Overloaded("Too much.");
        given.Add((await open.Request("GET", Target)).Status);
        open.Node.Busy = null;
        open.Node.Intercept = static _ => throw new InvalidOperationException("planted");
        given.Add((await open.Request("GET", Target)).Status);

        var documented = Rows("| Status |").SelectMany(static cells => cells[0].Split(", ")).Select(int.Parse).ToList();
        // 408 takes several seconds to provoke, so it is not exercised.
        Assert.Equal(given.Append(408).Order(), documented.Order());
    }

    [Fact]
    public async Task The_documented_limits_match_the_server()
    {
        await using var service = await Service.Start();
        var rows = Rows("| Item | Maximum |").ToList();
        Assert.Equal(11, rows.Count);
        foreach (var cells in rows)
        {
            var max = int.Parse(Regex.Match(cells[1], "[0-9,]+").Value, NumberStyles.AllowThousands, CultureInfo.InvariantCulture);
            var rejected = int.Parse(cells[2]);
            // Kestrel counts header bytes slightly differently, so allow a margin.
            var margin = cells[0] == "Total header size" ? 100 : 0;
            foreach (var size in (int[])[max - margin, max + 1 + margin])
            {
                var response = await RawHttp.Send(service.Port, Request(cells[0], size));
                Assert.True((response.Status == rejected) == (size > max), $"{cells[0]} of {size}: {response.Status} {response.Body}");
                if (size > max) Assert.True(response.Body.Length > 10, $"{cells[0]} is rejected without an error message");
            }
        }
    }

    // Builds a request in which the given item has exactly this size.
    private static string Request(string what, int size)
    {
        var (target, body, headers) = (Target, "v", new List<string> { "Host: h", "Connection: close" });
        var type = "text/plain";
        switch (what)
        {
            case "Bucket name":
                target = $"/buckets/{Filler(size)}/keys/k";
                break;
            case "Key":
                target = $"/buckets/b/keys/{Filler(size)}";
                break;
            case var _ when what.StartsWith("Value", StringComparison.Ordinal):
                body = Filler(size);
                break;
            case var _ when what.StartsWith("Metadata entries", StringComparison.Ordinal):
                headers.AddRange(Enumerable.Range(2, size - 2).Select(static i => $"X-Riak-Meta-{i}: x"));
                headers.AddRange(["Link: </buckets/b/keys/x>; riaktag=\"t\"", "X-Riak-Index-a_int: 1"]);
                break;
            case var _ when what.StartsWith("Total metadata size", StringComparison.Ordinal):
                headers.Add($"X-Riak-Meta-a: {Filler(size - 1)}");
                break;
            case var _ when what.StartsWith("`Content-Type`", StringComparison.Ordinal):
                type = $"a/{Filler(size - 2)}";
                headers.Add($"Content-Encoding: {Filler(size)}");
                break;
            case "Context":
                return ContextRequest(size);
            case "`timeout`":
                target = $"{Target}?timeout={size}";
                break;
            case "Request line":
                // With the line break.
                return $"GET /ping?{Filler(size - "GET /ping? HTTP/1.1\r\n".Length)} HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n";
            case "Total header size":
                const string rest = "Host: h\r\nConnection: close\r\nX: \r\n\r\n";
                return $"GET /ping HTTP/1.1\r\n{rest[..^4]}{Filler(size - rest.Length)}\r\n\r\n";
            case "Number of headers":
                return $"GET /ping HTTP/1.1\r\nHost: h\r\nConnection: close\r\n{string.Concat(Enumerable.Range(2, size - 2).Select(static i => $"X{i}: x\r\n"))}\r\n";
            default:
                Assert.Fail($"No test request exists for the limit on {what}.");
                break;
        }

        headers.AddRange([$"Content-Type: {type}", $"Content-Length: {body.Length}"]);
        return $"PUT {target} HTTP/1.1\r\n{string.Join("\r\n", headers)}\r\n\r\n{body}";
    }

    // A context of the maximum size fails as invalid, so only the error text shows whether the limit was hit.
    private static string ContextRequest(int size)
    {
        var codec = new ContextCodec("a cluster"u8);
        Assert.False(codec.TryDecode(Key.Of("b", "k"), new byte[size], out _, out var error));
        Assert.Equal(size > ContextCodec.MaxTokenBytes, error.Contains("more than", StringComparison.Ordinal));
        return size > ContextCodec.MaxTokenBytes
            ? $"PUT {Target} HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Type: a/b\r\nContent-Length: 0\r\nX-Riak-Vclock: {Convert.ToBase64String(new byte[size])}\r\n\r\n"
            : "GET /ping HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n";
    }

    private static string Filler(int length) => new('x', length);

    // Returns the rows of the table whose header starts with the given text.
    private static IEnumerable<string[]> Rows(string head) => Document("reference/http-api.md")
        .SkipWhile(l => !l.StartsWith(head, StringComparison.Ordinal)).Skip(2).TakeWhile(static l => l.StartsWith('|'))
        .Select(static l => l.Split('|')[1..^1].Select(static c => c.Trim()).ToArray());

    private static string[] Document(string name) => File.ReadAllText(Path.Combine(DocsDirectory(), name), Encoding.UTF8).Split('\n');

    private static string DocsDirectory([CallerFilePath] string here = "") => Path.Combine(Path.GetDirectoryName(here)!, "..", "..", "docs");
}
