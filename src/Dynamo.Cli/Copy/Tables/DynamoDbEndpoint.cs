using System.Text.RegularExpressions;
using Amazon.DynamoDBv2;
using Amazon.Runtime;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Copy.Tables;

/// <summary>A DynamoDB endpoint that <c>--from</c> names, and the region for which requests are signed.</summary>
/// <remarks>
/// The SDK's own defaults would contact AWS or an instance metadata address, so it is given the endpoint, the region
/// and the credentials explicitly.
/// </remarks>
internal sealed partial record DynamoDbEndpoint(Uri Url, string Region)
{
    /// <summary>The prefix that marks a URL as a DynamoDB endpoint.</summary>
    public const string Prefix = "dynamodb+";

    private const string DefaultRegion = "us-east-1";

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
            throw new CommandFailure(
                ExitCode.Usage,
                $"--from must name the endpoint, without credentials: {Prefix}https://dynamodb.REGION.amazonaws.com.");
        }

        region ??= AwsHost().Match(url.Host) is { Success: true } host
            ? host.Groups["region"].Value
            : terminal.Variable("AWS_REGION") ?? terminal.Variable("AWS_DEFAULT_REGION") ?? DefaultRegion;
        return region.Length > 0 && region.All(static c => char.IsAsciiLetterOrDigit(c) || c == '-')
            ? new DynamoDbEndpoint(url, region)
            : throw new CommandFailure(ExitCode.Usage, $"The region must be a name such as {DefaultRegion}.");
    }

    /// <summary>Returns the endpoint of the Streams API: a separate host at AWS, and otherwise this one.</summary>
    /// <exception cref="CommandFailure">It cannot be derived.</exception>
    public Uri StreamsUrl()
    {
        if (AwsHost().Match(Url.Host) is not { Success: true } host) return Url;
        if (host.Groups["vpc"].Success)
            throw new CommandFailure(ExitCode.Usage, "With a VPC endpoint, --follow needs --from-streams.");
        var domain = host.Groups["domain"].Value;
        var service = $"streams{(domain == "api.aws" ? '-' : '.')}dynamodb{host.Groups["fips"].Value}";
        return new UriBuilder(Url) { Host = $"{service}.{host.Groups["region"].Value}.{domain}" }.Uri;
    }

    /// <summary>Creates a client that sends requests only to this endpoint, and leaves retries to its caller.</summary>
    /// <param name="access">The TLS settings.</param>
    /// <param name="terminal">Provides the environment variables that hold the credentials.</param>
    /// <exception cref="CommandFailure">The credentials are not set.</exception>
    public AmazonDynamoDBClient CreateClient(NodeAccess access, Terminal terminal)
    {
        if (terminal.Variable("AWS_ACCESS_KEY_ID") is not { } id
            || terminal.Variable("AWS_SECRET_ACCESS_KEY") is not { } secret)
        {
            throw new CommandFailure(
                ExitCode.Usage,
                "Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for the source; no other credentials are used. "
                + "'aws configure export-credentials --format env' prints those of a profile.");
        }

        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        AWSCredentials credentials = terminal.Variable("AWS_SESSION_TOKEN") is { } session
            ? new SessionAWSCredentials(id, secret, session)
            : new BasicAWSCredentials(id, secret);
        return new AmazonDynamoDBClient(credentials, new AmazonDynamoDBConfig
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
    }

    [GeneratedRegex(
        @"(^|\.)(dynamodb(?<fips>-fips)?|ddb)\.(?<region>[a-z0-9-]+)\.(?<vpc>vpce\.)?"
        + @"(?<domain>amazonaws\.com(\.cn)?|api\.aws)$")]
    private static partial Regex AwsHost();

    private sealed class Connections(Uri url, NodeAccess access) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) =>
            new(HttpConnections.CreateHandler(access, usesProxy: !url.IsLoopback, acceptSeconds: 10));
    }
}
