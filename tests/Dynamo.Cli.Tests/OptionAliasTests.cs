using System.CommandLine;
using System.CommandLine.Parsing;
using Dynamo.Cli.Commands;

namespace Dynamo.Cli.Tests;

/// <summary>Options that have both a released flag and a newer alias.</summary>
public sealed class OptionAliasTests
{
    private const string LinkAdd = "link add fra fra1:8098";

    [Theory]
    [InlineData("link", "--there-token", "--remote-token", "secret")]
    [InlineData("link", "--there-token-file", "--remote-token-file", "token")]
    [InlineData("link", "--there-ca-file", "--remote-ca-file", "ca.crt")]
    [InlineData("link", "--there-insecure", "--remote-insecure", "")]
    [InlineData(LinkAdd, "--there-token", "--remote-token", "secret")]
    [InlineData(LinkAdd, "--as", "--local-name", "shop")]
    [InlineData(LinkAdd, "--their-nodes", "--remote-nodes", "fra1:9001")]
    [InlineData(LinkAdd, "--our-nodes", "--local-nodes", "shop1:9001")]
    [InlineData("copy --from backups", "--notes", "--checkpoint", "file")]
    [InlineData("cluster commit", "--based-on", "--plan-id", "ab")]
    [InlineData("put b k v", "--returnbody", "--return-body", "")]
    [InlineData("up", "--http", "--http-port", "9098")]
    [InlineData("up", "--data", "--data-dir", "data")]
    [InlineData("restore --from backup", "--data", "--data-dir", "data")]
    [InlineData("compact", "--data", "--data-dir", "data")]
    [InlineData("certificates create", "--folder", "--dir", "certs")]
    [InlineData("bench", "--mix", "--workload", "a")]
    [InlineData("bench", "--key-choice", "--distribution", "zipfian")]
    [InlineData("bench", "--seconds", "--duration", "1")]
    [InlineData("bench", "--warm-up", "--warmup", "1")]
    public void An_alias_parses_to_the_same_option_as_its_flag(string command, string flag, string alias, string value)
    {
        var session = new Session(new Terminal(Stream.Null, TextWriter.Null, interactive: false));
        var root = new RootCommand
        {
            LinkCommand.Create(session), CopyCommand.Create(session), ClusterCommand.Create(session),
            PutCommand.Create(session), UpCommand.Create(session), RestoreCommand.Create(session),
            CompactCommand.Create(session), CertificatesCommand.Create(session), BenchCommand.Create(session),
        };

        Assert.Same(Parse(flag), Parse(alias));

        Option Parse(string name)
        {
            var parse = root.Parse($"{command} {name} {value}");
            Assert.Empty(parse.Errors);
            var results = parse.CommandResult.Children.OfType<OptionResult>();
            return Assert.Single(results, result => result.IdentifierToken?.Value == name).Option;
        }
    }
}
