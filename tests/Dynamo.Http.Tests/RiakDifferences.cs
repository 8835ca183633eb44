namespace Dynamo.Http.Tests;

/// <summary>A captured request to which we deliberately respond differently from Riak.</summary>
/// <param name="File">The capture file.</param>
/// <param name="Title">The capture's title, or a prefix of it.</param>
/// <param name="Status">Our status; headers and body are not compared.</param>
/// <param name="Why">The reason.</param>
internal sealed record RiakDifference(string File, string Title, int Status, string Why)
{
    /// <summary>Formats the difference for the test output.</summary>
    public string Tell(Capture capture) => $"{File}: {capture.Title}: Riak {capture.Answer.Status}, here {Status}: {Why}.";
}

/// <summary>Every deliberate difference from the recorded responses of Riak 3.2.3.</summary>
/// <remarks>
/// The comparison also allows these everywhere: 201, 204 and 304 carry X-Riak-Vclock; reason phrases are standard;
/// errors are text/plain where Riak has an HTML page; there is no Server header; allow_mult is true by default.
/// </remarks>
internal static class RiakDifferences
{
    private const string Garbage = "a context that is garbage is the client's mistake, not a fault of the server";
    private const string Range = "the same refusal; the sentence names the parameter and its range";
    private const string Method = "a method that is not possible here is 405 with Allow, known or not";
    private const string Hidden = "a live sibling hides a tombstone";

    public static readonly RiakDifference[] All =
    [
        new("04_http_putget", "PUT w larger than n", 400, Range),
        new("04_http_putget", "GET r larger than n", 400, Range),
        new("04_http_putget", "GET r=0", 400, "no read is satisfied by nobody"),
        new("04_http_putget", "GET timeout=1", 503, "the sentence goes on with how many replicas answered"),
        new("06_http_siblings", "PUT returnbody adding a sibling, multipart", 300, "what a PUT answers does not follow Accept"),
        new("07_http_delete", "GET 5 s after delete", 404, "tombstones are reaped when it is safe, not after three seconds"),
        new("07_http_delete", "GET siblings with tombstone", 200, Hidden),
        new("07_http_delete", "GET siblings with tombstone multipart", 406, Hidden + ", and one value is not multipart"),
        new("07_http_delete", "GET vtag=50MA2pPa9EMekT9r0S8vr9", 404, Hidden),
        new("08_http_lists", "buckets without parameter", 400, "a missing parameter is no fault of the server"),
        new("08_http_lists", "2i $key", 200, "every storage engine has indexes"),
        new("08_http_lists", "2i $bucket", 200, "every storage engine has indexes"),
        new("09_http_props", "put props not json", 400, "the sentence goes on with the place and the cause"),
        new("09_http_props", "put props invalid value", 400, "one sentence as text, not JSON"),
        new("09_http_props", "put props invalid allow_mult", 400, "one sentence as text, not JSON"),
        new("10_http_types", "PUT on write_once type", 200, "there are no types that are written once; this one keeps siblings"),
        new("13_http_errors", "PUT bad vclock, not base64", 400, Garbage),
        new("13_http_errors", "PUT bad vclock, base64 of rubbish", 400, Garbage),
        new("13_http_errors", "DELETE bad vclock", 400, Garbage),
        new("13_http_errors", "PATCH", 405, Method),
        new("13_http_errors", "unsupported method FOO", 405, Method),
        new("13_http_errors", "PUT pr unattainable", 400, Range),
        new("13_http_errors", "empty bucket PUT", 400, "the sentence says that the bucket is empty"),
        .. ((string[])["cachedtrees", "aaebucketlist", "queuename", "membership_request"])
            .Select(static title => new RiakDifference("15_http_misc", title, 404, "how Riak's own nodes talk to each other")),
        new("12_http_datatypes", "set remove of an absent member", 204, "what is not there need not be removed"),
        new("http-datatypes", "no JSON", 400, "the sentence goes on with the place and the cause"),
        new("http-datatypes", "a type without a datatype", 404, "its buckets take data types of all kinds"),
        new("http-datatypes", "old counter, bucket without allow_mult", 409, "the sentence names both properties"),
        new("http-bucket", "set: no JSON", 400, "the sentence goes on with the place and the cause"),
        new("http-bucket", "set: a bad value", 400, "one sentence as text, not JSON"),
        new("http-index", "no integer", 400, "the sentence that a put has"),
        new("http-index", "unknown suffix", 400, "the sentence that a put has"),
    ];

    /// <summary>Returns the known difference for a capture, or null if the responses must match.</summary>
    public static RiakDifference? Of(Capture capture) => All
        .Where(d => d.File == capture.File && capture.Title.StartsWith(d.Title, StringComparison.Ordinal))
        .MaxBy(static d => d.Title.Length);
}
