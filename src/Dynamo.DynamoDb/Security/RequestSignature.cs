using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Net.Http.Headers;

namespace Dynamo.DynamoDb;

/// <summary>A request's AWS Signature Version 4, from its <c>Authorization</c> header.</summary>
/// <param name="KeyId">The access key ID.</param>
/// <param name="Scope">The credential scope, <c>DATE/REGION/dynamodb/aws4_request</c>. Any region is accepted.</param>
/// <param name="SignedHeaders">The names of the signed headers.</param>
/// <param name="Timestamp">The time in <c>X-Amz-Date</c>, or else in <c>Date</c>.</param>
/// <param name="Value">The signature, in hexadecimal.</param>
internal sealed record RequestSignature(
    string KeyId, ReadOnlyMemory<char> Scope, string[] SignedHeaders, string Timestamp, ReadOnlyMemory<char> Value)
{
    private const string Algorithm = "AWS4-HMAC-SHA256", TimestampFormat = "yyyyMMdd'T'HHmmss'Z'";
    private const int MaxHeaderLength = 2048;
    private static readonly TimeSpan MaxSkew = TimeSpan.FromMinutes(15);

    // Without the target, a captured GetItem could be replayed as a DeleteItem.
    private static readonly string[] RequiredHeaders = ["host", "x-amz-target"];

    // A client signs the same headers in every request, so their list is rarely parsed.
    private static volatile Tuple<string, string[]> _lastSignedHeaders = new("", [""]);

    /// <summary>Parses a request's signature, and checks everything that needs neither a secret nor the body.</summary>
    /// <exception cref="ApiException">The signature is absent, malformed or expired.</exception>
    public static RequestSignature Read(IHeaderDictionary headers, DateTimeOffset now)
    {
        var header = headers.Authorization.ToString();
        if (header.Length == 0)
            throw new ApiException("MissingAuthenticationTokenException", "Request is missing Authentication Token");
        if (header.Length > MaxHeaderLength || !header.StartsWith(Algorithm + " ", StringComparison.Ordinal))
            throw Incomplete($"The Authorization header must contain an {Algorithm} signature. "
                + "The DynamoDB API takes access keys, not tokens.");
        var credential = Parameter(header, "Credential");
        Span<Range> parts = stackalloc Range[6];
        if (credential.Span.Split(parts, '/') != 5 || credential.Span[parts[4]] is not "aws4_request")
            throw Incomplete("Credential must have exactly 5 slash-delimited elements, "
                + "e.g. keyid/date/region/service/aws4_request.");
        if (credential.Span[parts[3]] is not "dynamodb")
            throw Invalid("Credential should be scoped to correct service: 'dynamodb'.");
        var signedHeaders = CheckSignedHeaders(Parameter(header, "SignedHeaders").Span, headers);
        var timestamp = TimestampOf(headers);
        CheckTimestamp(timestamp, now);
        if (!credential.Span[parts[1]].SequenceEqual(timestamp.AsSpan(0, 8)))
            throw Invalid("Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date from HTTP.");
        var hex = Parameter(header, "Signature");
        if (!TryDecode(hex.Span, stackalloc byte[HMACSHA256.HashSizeInBytes])) throw Mismatch();
        return new(credential[parts[0]].ToString(), credential[parts[1].Start..], signedHeaders, timestamp, hex);
    }

    /// <summary>Returns the error for a signature that no secret of its key produces.</summary>
    public static ApiException Mismatch() => Invalid(
        "The request signature we calculated does not match the signature you provided. Check your secret access key "
        + "and signing method, and that no proxy changes the Host header.");

    /// <summary>Derives the key with which a secret signs in this signature's scope.</summary>
    public byte[] SigningKey(string secret)
    {
        var key = Encoding.UTF8.GetBytes("AWS4" + secret);
        foreach (var part in Scope.ToString().Split('/'))
            key = HMACSHA256.HashData(key, Encoding.Latin1.GetBytes(part));
        return key;
    }

    /// <summary>Returns the string to sign, in the given buffer.</summary>
    /// <remarks>The body is always hashed here, whatever <c>X-Amz-Content-SHA256</c> claims.</remarks>
    public ReadOnlySpan<byte> StringToSign(HttpRequest request, ReadOnlySpan<byte> body, ArrayBufferWriter<byte> to)
    {
        var target = request.HttpContext.Features.Get<IHttpRequestFeature>()!.RawTarget;
        to.ResetWrittenCount();
        Write(to, request.Method, "\n");
        Write(to, target == "/" ? "/\n" : CanonicalTarget(target), "\n");
        foreach (var name in SignedHeaders)
        {
            Write(to, name, ":");
            var values = request.Headers[name];
            for (var i = 0; i < values.Count; i++) Write(to, Trim(values[i] ?? ""), i + 1 < values.Count ? "," : "");
            Write(to, "\n");
        }

        for (var i = 0; i < SignedHeaders.Length; i++) Write(to, i == 0 ? "\n" : ";", SignedHeaders[i]);
        Span<char> hash = stackalloc char[2 * SHA256.HashSizeInBytes];
        Write(to, "\n", Hash(body, hash));

        Hash(to.WrittenSpan, hash);
        to.ResetWrittenCount();
        Write(to, Algorithm, "\n");
        Write(to, Timestamp, "\n");
        Write(to, Scope.Span, "\n");
        Write(to, hash);
        return to.WrittenSpan;
    }

    /// <summary>Returns whether a signing key produces this signature, comparing in constant time.</summary>
    public bool IsSignedWith(byte[] signingKey, ReadOnlySpan<byte> stringToSign)
    {
        Span<byte> expected = stackalloc byte[HMACSHA256.HashSizeInBytes], given = stackalloc byte[expected.Length];
        HMACSHA256.HashData(signingKey, stringToSign, expected);
        return TryDecode(Value.Span, given) && CryptographicOperations.FixedTimeEquals(expected, given);
    }

    private static bool TryDecode(ReadOnlySpan<char> hex, Span<byte> bytes) =>
        hex.Length == 2 * bytes.Length && Convert.FromHexString(hex, bytes, out _, out _) == OperationStatus.Done;

    // The server decodes headers as Latin-1, so this restores the bytes that the client signed.
    private static void Write(ArrayBufferWriter<byte> to, ReadOnlySpan<char> text, ReadOnlySpan<char> next = default)
    {
        to.Advance(Encoding.Latin1.GetBytes(text, to.GetSpan(text.Length)));
        if (!next.IsEmpty) Write(to, next);
    }

    private static ReadOnlyMemory<char> Parameter(string header, string name)
    {
        var parameters = header.AsMemory(Algorithm.Length);
        foreach (var range in parameters.Span.SplitAny(',', ' '))
        {
            var parameter = parameters.Span[range];
            if (parameter.StartsWith(name, StringComparison.Ordinal) && parameter[name.Length..] is ['=', ..])
                return parameters[range][(name.Length + 1)..];
        }

        throw Incomplete($"Authorization header requires '{name}' parameter.");
    }

    private static string[] CheckSignedHeaders(ReadOnlySpan<char> signedHeaders, IHeaderDictionary headers)
    {
        var (known, names) = _lastSignedHeaders;
        if (!signedHeaders.SequenceEqual(known))
        {
            known = signedHeaders.ToString();
            names = known.Split(';');
            // A repeated name would multiply the size of the canonical request.
            if (names.Distinct(StringComparer.OrdinalIgnoreCase).Count() != names.Length)
                throw Incomplete("SignedHeaders must not name a header twice.");
            _lastSignedHeaders = new(known, names);
        }

        foreach (var name in RequiredHeaders)
            if (headers.ContainsKey(name) && !names.Contains(name))
                throw Incomplete($"'{name}' must be a 'SignedHeader' in the AWS Authorization.");
        return names;
    }

    // The string to sign has the ISO 8601 format, even if the header has that of HTTP.
    private static string TimestampOf(IHeaderDictionary headers)
    {
        if (headers.TryGetValue("X-Amz-Date", out var timestamp)) return timestamp.ToString();
        var date = headers.Date.ToString();
        return HeaderUtilities.TryParseDate(date, out var at) ? Format(at) : date;
    }

    // SDKs recognise these messages, and correct their clock from the response's Date header.
    private static void CheckTimestamp(string timestamp, DateTimeOffset now)
    {
        if (!DateTimeOffset.TryParseExact(
                timestamp, TimestampFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var at))
            throw Incomplete(
                "Authorization header requires an 'X-Amz-Date' header in ISO-8601 'basic format', or a 'Date' header.");
        if (at < now - MaxSkew)
            throw Invalid($"Signature expired: {timestamp} is now earlier than {Format(now - MaxSkew)} "
                + $"({Format(now)} - 15 min.)");
        if (at > now + MaxSkew)
            throw Invalid($"Signature not yet current: {timestamp} is still later than {Format(now + MaxSkew)} "
                + $"({Format(now)} + 15 min.)");
    }

    // Returns the lines of the path and the query. The path is encoded a second time, as for every service but S3.
    private static string CanonicalTarget(string target)
    {
        var parts = target.Split('?', 2);
        var path = string.Join('/', parts[0].Split('/').Select(static segment => Uri.EscapeDataString(segment)));
        var query = (parts.ElementAtOrDefault(1) ?? "").Split('&', StringSplitOptions.RemoveEmptyEntries)
            .Select(static pair => pair.Split('=', 2))
            .Select(static pair => (Name: Encode(pair[0]), Value: Encode(pair.ElementAtOrDefault(1) ?? "")))
            .OrderBy(static pair => pair.Name, StringComparer.Ordinal)
            .ThenBy(static pair => pair.Value, StringComparer.Ordinal)
            .Select(static pair => $"{pair.Name}={pair.Value}");
        return $"{path}\n{string.Join('&', query)}";

        static string Encode(string text) => Uri.EscapeDataString(Uri.UnescapeDataString(text));
    }

    private static string Trim(string value) =>
        value is [' ', ..] or [.., ' '] || value.Contains('\t') || value.Contains("  ", StringComparison.Ordinal)
            ? string.Join(' ', value.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
            : value;

    private static Span<char> Hash(ReadOnlySpan<byte> bytes, Span<char> hex)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(bytes, hash);
        Convert.TryToHexStringLower(hash, hex, out _);
        return hex;
    }

    private static string Format(DateTimeOffset at) =>
        at.UtcDateTime.ToString(TimestampFormat, CultureInfo.InvariantCulture);

    private static ApiException Incomplete(string message) => new("IncompleteSignatureException", message);

    private static ApiException Invalid(string message) => new("InvalidSignatureException", message);
}
