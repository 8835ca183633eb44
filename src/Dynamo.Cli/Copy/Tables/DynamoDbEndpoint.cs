using System.Text.RegularExpressions;
using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Endpoints;
using Amazon.DynamoDBv2.Internal;
using Amazon.Runtime;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Copy.Tables;

/// <summary>A DynamoDB endpoint that <c>--from</c> names, and the region for which requests are signed.</summary>
internal sealed partial record DynamoDbEndpoint(Uri Url, string Region)
{
    /// <summary>The prefix that marks a URL as a DynamoDB endpoint.</summary>
    public const string Prefix = "dynamodb+";

    private const string DefaultRegion = "us-east-1";

    /// <summary>Whether requests go to AWS itself, over TLS.</summary>
    public bool IsAws => Url.Scheme == "https" && AwsHost(Url) is not null;

    /// <summary>Returns whether both this endpoint and that of the Streams API, if any, are at AWS.</summary>
    public bool IsAwsWith(Uri? streams) => IsAws && (streams is null || (this with { Url = streams }).IsAws);

    /// <summary>Returns the endpoint, or null if the source is of another kind.</summary>
    /// <param name="from">The value of <c>--from</c>.</param>
    /// <param name="region">The value of <c>--from-region</c>; null for none.</param>
    /// <param name="terminal">Provides the environment variables.</param>
    /// <exception cref="CommandFailure">The endpoint is malformed.</exception>
    public static DynamoDbEndpoint? Parse(string from, string? region, Terminal terminal)
    {
        if (!from.StartsWith(Prefix, StringComparison.Ordinal) || Directory.Exists(from)) return null;

        // A malformed URL may contain a password, so it is not repeated.
        if (!Uri.TryCreate(from[Prefix.Length..], UriKind.Absolute, out var url)
            || url is not { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" })
        {
            throw UsageError(
                $"--from must name the endpoint, without credentials: {Prefix}https://dynamodb.REGION.amazonaws.com.");
        }

        region ??= AwsHost(url) is { } host
            ? host.Groups["region"].Value
            : terminal.Variable("AWS_REGION") ?? terminal.Variable("AWS_DEFAULT_REGION") ?? DefaultRegion;
        return IsRegion(region)
            ? new DynamoDbEndpoint(url, region)
            : throw UsageError($"The region must be a name such as {DefaultRegion}.");
    }

    /// <summary>Returns the endpoint of the Streams API: a separate host at AWS, and otherwise this one.</summary>
    /// <exception cref="CommandFailure">It cannot be derived.</exception>
    public Uri StreamsUrl()
    {
        if (AwsHost(Url) is not { } host) return Url;
        if (host.Groups["vpc"].Success)
            throw UsageError("With a VPC endpoint, --follow needs --from-streams.");

        // The Streams API has the same domains. In GovCloud, its ordinary IPv4 endpoint is the one for FIPS.
        var region = host.Groups["region"].Value;
        var isDualStack = !HasDomain(host, isDualStack: false);
        var isGovCloud = region.StartsWith("us-gov-", StringComparison.Ordinal);
        var fips = isGovCloud && !isDualStack ? "" : host.Groups["fips"].Value;
        var service = $"streams{(isDualStack ? '-' : '.')}dynamodb{fips}";
        return new UriBuilder(Url) { Host = $"{service}.{region}.{host.Groups["domain"].Value}" }.Uri;
    }

    /// <summary>Creates a client that sends requests only to this endpoint, and leaves retries to its caller.</summary>
    public AmazonDynamoDBClient CreateClient(NodeAccess access, SourceCredentials credentials) =>
        new(credentials, new AmazonDynamoDBConfig
        {
            ServiceURL = Url.AbsoluteUri,
            AuthenticationRegion = Region,
            DefaultConfigurationMode = DefaultConfigurationMode.Standard,
            EndpointDiscoveryEnabled = false,
            UseFIPSEndpoint = false,
            UseDualstackEndpoint = false,
            MaxErrorRetry = 0,
            HttpClientFactory = new Connections(Url, access),
        });

    private static bool IsRegion(string name) => name is [not '-', ..] and [.., not '-'] and { Length: < 64 }
        && name.All(static c => char.IsAsciiLetterOrDigit(c) || c == '-');

    private static Match? AwsHost(Uri url) =>
        HostParts().Match(url.Host) is { Success: true } host && IsRegion(host.Groups["region"].Value)
        && (HasDomain(host, isDualStack: false) || HasDomain(host, isDualStack: true)) ? host : null;

    // The SDK's endpoint rules know the domains of every AWS partition. Evaluating them sends no request.
    private static bool HasDomain(Match host, bool isDualStack)
    {
        var region = host.Groups["region"].Value;
        try
        {
            var endpoint = new AmazonDynamoDBEndpointProvider().ResolveEndpoint(
                new DynamoDBEndpointParameters { Region = region, UseDualStack = isDualStack });
            return new Uri(endpoint.URL).Host == $"dynamodb.{region}.{host.Groups["domain"].Value}";
        }
        catch (AmazonClientException)
        {
            // The region has no endpoint of this kind.
            return false;
        }
    }

    [GeneratedRegex(
        @"(^|\.)(streams-)?(dynamodb|ddb)(?<fips>-fips)?\.(?<region>[a-z0-9-]+)\.(?<vpc>vpce\.)?(?<domain>.+)$")]
    private static partial Regex HostParts();

    private sealed class Connections(Uri url, NodeAccess access) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) =>
            new(HttpConnections.CreateHandler(access, usesProxy: !url.IsLoopback, acceptSeconds: 10));
    }
}
