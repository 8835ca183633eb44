using System.Text.Json;
using System.Text.RegularExpressions;

namespace Dynamo.Http.Tests;

/// <summary>A part of a multipart body: its vtag, and the headers that do not differ between servers.</summary>
internal sealed record Part(string Tag, string Headers);

/// <summary>Compares our response with a captured one.</summary>
internal static class Comparison
{
    // These values differ between servers, so only their presence is compared.
    private static readonly string[] SamePresence = ["X-Riak-Vclock", "ETag", "Last-Modified", "Location"];
    private static readonly string[] SameValue = ["X-Riak-Deleted", "X-Riak-Meta-Owner", "X-Riak-Meta-N", "Allow", "x-riak-index-age_int", "x-riak-index-mail_bin"];

    /// <summary>Describes each unexpected difference.</summary>
    public static IEnumerable<string> Of(Capture capture, RawResponse ours, Func<string, string> translate)
    {
        var theirs = capture.Response;
        foreach (var name in SamePresence)
            if ((ours.Header(name) is null) != (theirs.Header(name) is null)
                && !(name == "X-Riak-Vclock" && ours.Status is 201 or 204 or 304)) yield return $"{name} is {ours.Header(name) ?? "absent"}";
        foreach (var name in SameValue)
            if (ours.Header(name) != theirs.Header(name)) yield return $"{name} is {ours.Header(name)}, not {theirs.Header(name)}";
        if (theirs.Header("Link") is { } link && link.Contains("rel=\"up\"") && ours.Header("Link") != link)
            yield return $"Link is {ours.Header("Link")}, not {link}";
        if (theirs.Status is 204 or 304 && ours.Body.Length > 0) yield return "there is a body";

        var type = theirs.Header("Content-Type") ?? "";
        if (theirs.Status is 201 or 204 && ours.Header("Content-Type") != type)
            yield return $"Content-Type is {ours.Header("Content-Type")}, not {type}";
        if (theirs.Status is 204 or 304 || (type == "text/html" && (capture.Target, theirs.Status) != ("/ping", 200))) yield break;
        var ourType = ours.Header("Content-Type") ?? "";
        if (theirs.Header("Content-Length") == "0" && theirs.Status == 201) yield break;
        if (theirs.Header("Content-Type") is not null && Kind(ourType) != Kind(type))
            yield return $"Content-Type is {ourType}, not {type}";
        if (capture.Method != "HEAD" && !SameBody(capture, ours, Kind(type), translate))
            yield return $"the body is not {theirs.Body.TrimEnd()}";
    }

    /// <summary>Returns the parts of a multipart response, keyed by body; empty for other responses.</summary>
    public static SortedDictionary<string, Part> Parts(RawResponse response)
    {
        var parts = new SortedDictionary<string, Part>(StringComparer.Ordinal);
        var type = response.Header("Content-Type") ?? "";
        var at = type.IndexOf("boundary=", StringComparison.Ordinal);
        if (at < 0) return parts;
        foreach (var text in response.Body.Replace("\r\n", "\n").Split("\n--" + type[(at + 9)..]).Skip(1).SkipLast(1))
        {
            var end = text.IndexOf("\n\n", StringComparison.Ordinal);
            var headers = text[1..end].Split('\n').ToLookup(static l => l[..l.IndexOf(':')], static l => l[(l.IndexOf(':') + 2)..]);
            var same = headers.Where(static h => h.Key is not ("Etag" or "Last-Modified" or "Link")).Select(static h => $"{h.Key}: {h.First()}");
            parts.Add(text[(end + 2)..], new Part(headers["Etag"].Single(), string.Join('\n', same)));
        }

        return parts;
    }

    private static bool SameBody(Capture capture, RawResponse ours, string kind, Func<string, string> translate)
    {
        var theirs = capture.Response;
        if (capture.Target is "/stats" or "/") return true;
        if (capture.Target.Contains("/index/") && theirs.Status == 200) return Matches(theirs.Body) == Matches(ours.Body);
        if (kind == "multipart/mixed")
            return Parts(theirs).Select(static p => (p.Key, p.Value.Headers))
                .SequenceEqual(Parts(ours).Select(static p => (p.Key, p.Value.Headers)));
        if (theirs.Body.StartsWith("Siblings:\n", StringComparison.Ordinal))
            return ours.Body.StartsWith("Siblings:\n", StringComparison.Ordinal)
                && ours.Body.Count(static c => c == '\n') == theirs.Body.Count(static c => c == '\n');
        if (theirs.Body.StartsWith("{\"type\":", StringComparison.Ordinal)) return WithoutContext(ours.Body) == WithoutContext(theirs.Body);
        if (kind == "application/json" && theirs.Body != "{}" && !theirs.Body.Contains("{\"a\":1}")) return SameJson(theirs.Body, ours.Body);
        return ours.Body.TrimEnd('\n') == translate(theirs.Body).TrimEnd('\n');
    }

    // Ignores order and chunking, which vary in Riak.
    private static string Matches(string body)
    {
        var (matches, rest) = (new List<string>(), "");
        foreach (var line in body.Split('\n').Where(static l => l.StartsWith('{')))
        {
            using var document = JsonDocument.Parse(line);
            foreach (var property in document.RootElement.EnumerateObject())
                if (property.Value.ValueKind == JsonValueKind.Array) matches.AddRange(property.Value.EnumerateArray().Select(m => $"{property.Name}: {m.GetRawText()}"));
                else rest += property.ToString();
        }

        return string.Join('\n', matches.Order(StringComparer.Ordinal)) + rest;
    }

    private static string WithoutContext(string body) => Regex.Replace(body, "\"context\":\"[^\"]+\"", "\"context\":\"…\"").TrimEnd('\n');

    // Ignores the order and chunking of names, and compares only the properties that we return.
    private static bool SameJson(string theirs, string ours)
    {
        var (their, our) = (Read(theirs), Read(ours));
        return their.Names.SetEquals(our.Names)
            && our.Props.Count > 0 == their.Props.Count > 0
            && our.Props.All(p => p.Key == "allow_mult" || their.Props.GetValueOrDefault(p.Key) == p.Value);
    }

    private static (HashSet<string> Names, Dictionary<string, string> Props) Read(string body)
    {
        var names = new HashSet<string>();
        var props = new Dictionary<string, string>();
        foreach (var line in body.Replace("}{", "}\n{").Split('\n').Where(static l => l.StartsWith('{')))
        {
            using var document = JsonDocument.Parse(line);
            foreach (var property in document.RootElement.EnumerateObject())
                if (property.Name is "keys" or "buckets") names.UnionWith(property.Value.EnumerateArray().Select(static k => k.GetString()!));
                else if (property.Name == "props")
                    foreach (var prop in property.Value.EnumerateObject()) props[prop.Name] = prop.Value.GetRawText();
        }

        return (names, props);
    }

    private static string Kind(string contentType) => contentType.Split("boundary=")[0].TrimEnd(' ', ';');
}
