using System.Runtime.CompilerServices;
using Dynamo.Client;

namespace Dynamo.Actors.Tests;

/// <summary>Configuration errors never print secrets, and the shipped files are secure by default.</summary>
public sealed class SecureConfigurationTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName().Replace('\\', '/');

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("dynamo.http.url=https://app:s3cret@db1:8098")]
    [InlineData("dynamo.http.token:s3cret")]
    [InlineData("dynamo.cluster.key s3cret==")]
    [InlineData("dynamo.link.nodes=[\"ftp://app:s3cret@fra1\"]")]
    [InlineData("dynamo.link.nodes=[\"https://app:s3cret@fra1\", ")]
    public void Configuration_errors_do_not_print_secrets(string assignment) =>
        Assert.DoesNotContain("s3cret", Assert.Throws<ConfigException>(() => Load(assignment)).Message);

    [Fact]
    public void Loaded_settings_can_be_logged_without_their_secrets()
    {
        var config = Load(
            "dynamo.http.token=s3cret", "dynamo.cluster.key=s3cret", "dynamo.remote.tls.password=s3cret",
            "dynamo.http.tls.password=s3cret", "dynamo.link.name=fra", "dynamo.link.key=s3cret-s3cret-s3cret",
            "dynamo.link.nodes=[\"fra1:9001\", \"https://app:s3cret@fra1:8098\"]");

        Assert.DoesNotContain("s3cret", $"{config} {config.Node} {config.Akka}");
        // The address is replicated to every node, and any token with read permission can see it.
        Assert.Equal("fra1:9001,https://fra1:8098", config.Node.Link!.Address);
    }

    [Fact]
    public void The_client_does_not_print_the_password_of_an_invalid_contact()
    {
        var options = new DynamoClientOptions { Contacts = ["https://app:s3cret@db1:8098"] };

        Assert.Contains("https://app:***@db1:8098", Assert.Throws<ArgumentException>(options.ValidateAndParseContacts).Message);
    }

    [Fact]
    public void A_token_file_with_only_comments_is_valid_and_a_key_file_has_no_comments()
    {
        File.WriteAllText(_file, "#shop\n");

        var config = Load($"dynamo.http.token-file={_file}", $"dynamo.cluster.key-file={_file}");

        Assert.Equal((null, _file, "#shop"), (config.HttpToken, config.HttpTokenFile, config.Node.ClusterKey));
    }

    [Fact]
    public void Requiring_StartTLS_without_a_certificate_is_an_error_when_the_port_is_open()
    {
        Assert.Null(Load("dynamo.riak.require-tls=on").RiakPort);
        var fault = Assert.Throws<ConfigException>(() => Load("dynamo.riak.require-tls=on", "dynamo.riak.port=8087"));
        Assert.Contains("dynamo.http.tls", Assert.Single(fault.Errors));
    }

    [Fact]
    public void An_access_key_whose_tables_are_an_unset_variable_is_an_error()
    {
        File.WriteAllText(_file, """
            dynamo { node.name = node1, cluster.members = ["node1@127.0.0.1:9001"] }
            reader { secret = s3cret, may = read, tables = ${?DYNAMO_TEST_UNSET} }
            dynamo.dynamodb.access-keys = [
              { id = direct, secret = s3cret, may = write, tables = ${?DYNAMO_TEST_UNSET} }
              ${reader} { id = inherited }
              ${reader} { id = overridden, tables = [orders] }
            ]
            """);

        Assert.Collection(
            Assert.Throws<ConfigException>(() => NodeConfig.Load(_file, [])).Errors,
            static error => Assert.Contains("\"direct\"; its field 'tables' refers to a variable", error),
            static error => Assert.Contains("\"inherited\"; its field 'tables' refers to a variable", error));
    }

    [Theory]
    [InlineData("production.conf", "riak.require-tls = on")]
    [InlineData("tls.conf", "riak.require-tls = on")]
    [InlineData("kubernetes.yaml", "riak.require-tls = on")]
    [InlineData("kubernetes.yaml", "seccompProfile: { type: RuntimeDefault }")]
    [InlineData("prometheus-alerts.yml", "- alert: DynamoCertificateExpiring")]
    public void The_shipped_files_enable_the_protection(string file, string line) =>
        Assert.Contains(line, File.ReadLines(Shipped(file)).Select(static text => text.Trim()));

    private static string Shipped(string file, [CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, "..", "..", "config", file);

    private static NodeConfig Load(params string[] more) =>
        NodeConfig.Load(null, ["dynamo.node.name=node1", "dynamo.cluster.members=[\"node1@127.0.0.1:9001\"]", .. more]);
}
