namespace Dynamo.Http.Tests;

/// <summary>A captured request to which we deliberately respond differently from Riak.</summary>
/// <param name="File">The capture file.</param>
/// <param name="Title">The capture's title, or a prefix of it.</param>
/// <param name="Status">Our status; headers and body are not compared.</param>
/// <param name="Why">The reason.</param>
internal sealed record RiakDifference(string File, string Title, int Status, string Why)
{
    /// <summary>Formats the difference for the test output.</summary>
    public string Describe(Capture capture) => $"{File}: {capture.Title}: Riak {capture.Response.Status}, here {Status}: {Why}.";
}

/// <summary>Every deliberate difference from the recorded responses of Riak 3.2.3.</summary>
/// <remarks>
/// The comparison also allows these everywhere: 201, 204 and 304 carry X-Riak-Vclock; reason phrases are standard;
/// errors are text/plain where Riak has an HTML page; there is no Server header; allow_mult is true by default.
/// </remarks>
internal static class RiakDifferences
{
    private const string Garbage = "an invalid context is a client error, not a server error";
    private const string Range = "the same error, but our message names the parameter and its range";
    private const string Method = "every unsupported method is 405 with Allow, even an unknown one";
    private const string Hidden = "a live sibling hides a tombstone";

    public static readonly RiakDifference[] All =
    [
        new("04_http_putget", "PUT w larger than n", 400, Range),
        new("04_http_putget", "GET r larger than n", 400, Range),
        new("04_http_putget", "GET r=0", 400, "a read needs at least one replica"),
        new("04_http_putget", "GET timeout=1", 503, "our message adds how many replicas responded"),
        new("06_http_siblings", "PUT returnbody adding a sibling, multipart", 300, "the response to a PUT ignores Accept"),
        new("07_http_delete", "GET 5 s after delete", 404, "tombstones are reaped when it is safe, not after three seconds"),
        new("07_http_delete", "GET siblings with tombstone", 200, Hidden),
        new("07_http_delete", "GET siblings with tombstone multipart", 406, Hidden + ", and one value is not multipart"),
        new("07_http_delete", "GET vtag=50MA2pPa9EMekT9r0S8vr9", 404, Hidden),
        new("08_http_lists", "buckets without parameter", 400, "a missing parameter is a client error"),
        new("08_http_lists", "2i $key", 200, "every storage engine has indexes"),
        new("08_http_lists", "2i $bucket", 200, "every storage engine has indexes"),
        new("09_http_props", "put props not json", 400, "our message adds the position and the cause"),
        new("09_http_props", "put props invalid value", 400, "the error is plain text, not JSON"),
        new("09_http_props", "put props invalid allow_mult", 400, "the error is plain text, not JSON"),
        new("10_http_types", "PUT on write_once type", 200, "write_once is not supported, so this type keeps siblings"),
        new("13_http_errors", "PUT bad vclock, not base64", 400, Garbage),
        new("13_http_errors", "PUT bad vclock, base64 of rubbish", 400, Garbage),
        new("13_http_errors", "DELETE bad vclock", 400, Garbage),
        new("13_http_errors", "PATCH", 405, Method),
        new("13_http_errors", "unsupported method FOO", 405, Method),
        new("13_http_errors", "PUT pr unattainable", 400, Range),
        new("13_http_errors", "empty bucket PUT", 400, "our message says that the bucket is empty"),
        .. ((string[])["cachedtrees", "aaebucketlist", "queuename", "membership_request"])
            .Select(static title => new RiakDifference("15_http_misc", title, 404, "internal to Riak's node-to-node protocols")),
        new("12_http_datatypes", "set remove of an absent member", 204, "removing an absent element succeeds"),
        new("http-datatypes", "no JSON", 400, "our message adds the position and the cause"),
        new("http-datatypes", "a type without a datatype", 404, "its buckets accept any data type"),
        new("http-datatypes", "old counter, bucket without allow_mult", 409, "our message names both properties"),
        new("http-bucket", "set: no JSON", 400, "our message adds the position and the cause"),
        new("http-bucket", "set: a bad value", 400, "the error is plain text, not JSON"),
        new("http-index", "no integer", 400, "the same message as for a put"),
        new("http-index", "unknown suffix", 400, "the same message as for a put"),
    ];

    /// <summary>Returns the known difference for a capture, or null if the responses must match.</summary>
    public static RiakDifference? Of(Capture capture) => All
        .Where(d => d.File == capture.File && capture.Title.StartsWith(d.Title, StringComparison.Ordinal))
        .MaxBy(static d => d.Title.Length);
}
