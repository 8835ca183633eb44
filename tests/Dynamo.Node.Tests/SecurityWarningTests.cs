using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Dynamo.Platform;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>StartTLS, token files and certificate expiry, from the configuration to the node and the doctor.</summary>
public sealed class SecurityWarningTests(ITestOutputHelper output) : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("dynamo-security-").FullName.Replace('\\', '/');
    private readonly int[] _ports = FreePorts.Next(3);

    private string Tokens => $"{_folder}/tokens";

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task The_doctor_warns_of_optional_TLS_token_like_comments_and_expiring_certificates()
    {
        await File.WriteAllTextAsync(Tokens, "good\n#s3cret\n");

        var findings = await Doctor(Configure(remoteDays: 5), "dynamo.riak.require-tls=off");

        Assert.Contains("dynamo.riak.require-tls", Assert.Single(findings["warn exposure"]));
        Assert.Empty(findings["ok exposure"]);
        Assert.Contains($"line 2 of {Tokens}", Assert.Single(findings["warn token file"]));
        Assert.StartsWith("The Akka.Remote certificate (CN=remote)", Assert.Single(findings["warn certificate"]));
        Assert.StartsWith("The HTTPS certificate (CN=http)", Assert.Single(findings["ok certificate"]));
        Assert.Single(findings["ok Protocol Buffers port"]);
    }

    [Fact]
    public async Task The_doctor_and_the_node_reject_an_open_HTTP_port_unless_it_is_declared_insecure()
    {
        var config = Configure(remoteDays: 365);
        string[] open = ["dynamo.http.host=*", "dynamo.http.token-file=null", "dynamo.riak.port=off"];

        var start = await ProgramRun.Of(NodeProcesses.Program, [config, .. LaunchedProcess.NodeArguments(open)]);
        var error = Assert.Single((await Doctor(config, open))["fail configuration"]);
        var findings = await Doctor(config, [.. open, "dynamo.insecure-ports=http"]);

        Assert.Equal(2, start.ExitCode);
        Assert.StartsWith($"The HTTP port {_ports[1]} on * would accept any client.", start.Output);
        Assert.StartsWith(start.Output.Trim(), error);
        Assert.Contains("is insecure", Assert.Single(findings["warn exposure"]));
        Assert.Empty(findings["ok exposure"]);
    }

    [Fact]
    public async Task The_doctor_and_the_node_warn_of_table_limits_that_have_no_effect()
    {
        var config = Configure(remoteDays: 365);
        await File.WriteAllTextAsync(Tokens, "good\n");
        await File.AppendAllTextAsync(config, """

            reader { secret = s3cret, may = read, tables = ${?DYNAMO_TEST_UNSET} }
            dynamo.dynamodb.port = 0
            dynamo.dynamodb.access-keys = [
              ${reader} { id = overridden, tables = [orders] }
              { id = defaulted, secret = s3cret, may = read, tables = [orders], tables = ${?DYNAMO_TEST_UNSET} }
              { id = admin, secret = s3cret, may = administer }
            ]
            """);

        Assert.Empty((await Doctor(config))["warn access keys"]);
        var withoutToken = await Doctor(config, "dynamo.http.token-file=null");
        Assert.Contains("requires no token", withoutToken["warn access keys"].Last());

        await using var nodes = new NodeProcesses(output, 1) { Config = config };
        nodes.Start(0, "dynamo.http.token-file=null");
        await Eventually(() => !nodes.Alive.Any() || nodes.Log.Contains("requires no token"));
        Assert.Contains("requires no token", nodes.Log);
    }

    [Fact]
    public async Task A_node_requires_StartTLS_starts_without_tokens_and_reports_a_renewed_certificate()
    {
        await File.WriteAllTextAsync(Tokens, "# revoked\n");
        await using var nodes = new NodeProcesses(output, 1) { Config = Configure(remoteDays: 5) };
        nodes.Start(0);
        await Eventually(() => !nodes.Alive.Any() || nodes.Log.Contains("listening on"));
        Assert.True(nodes.Alive.Any(), nodes.Log);
        // Events are logged asynchronously, so this one can follow the line above.
        await Eventually(() => nodes.Log.Contains("event=token_file_warning"));
        Assert.DoesNotContain("event=exposed", nodes.Log);

        using var riak = new TcpClient();
        await riak.ConnectAsync(IPAddress.Loopback, _ports[2]);
        await riak.GetStream().WriteAsync(new byte[] { 0, 0, 0, 1, 1 });
        var response = new byte[256];
        await riak.GetStream().ReadAtLeastAsync(response, 5);
        Assert.Contains("please STARTTLS first", Encoding.ASCII.GetString(response));

        using var http = new HttpClient(new HttpClientHandler
        {
            ServerCertificateCustomValidationCallback = static (_, shown, _, _) => shown?.Subject == "CN=http",
        });
        var metrics = new Uri(nodes.Url(0).Replace("http:", "https:") + "/metrics");
        Assert.Equal(HttpStatusCode.Unauthorized, (await http.GetAsync(metrics)).StatusCode);
        await File.WriteAllTextAsync(Tokens, "good\n");
        http.DefaultRequestHeaders.Authorization = new("Bearer", "good");
        await WhenReported("remote", ExpiryOf("remote"));
        await WhenReported("http", ExpiryOf("http"));

        foreach (var name in (string[])["remote", "http"]) CreateCertificate(name, days: 100);
        await WhenReported("remote", ExpiryOf("remote"));
        await WhenReported("http", ExpiryOf("http"));

        Task WhenReported(string listener, long expiry) => Eventually(async () =>
            (await (await http.GetAsync(metrics)).Content.ReadAsStringAsync())
            .Contains($"dynamo_certificate_expiry_timestamp_seconds{{listener=\"{listener}\"}} {expiry}\n"));
    }

    [GlibcFact]
    public async Task A_pipe_with_only_comments_is_an_error_and_never_turns_authentication_off()
    {
        string[] check = ["--config", Configure(365), "-D", "dynamo.http.token-file=/dev/stdin", "--check"];

        var run = await ProgramRun.Of(NodeProcesses.Program, check, input: "#shop\n");

        Assert.Equal(2, run.ExitCode);
        Assert.Contains("only comments", run.Output);
    }

    [Fact]
    public async Task An_unknown_argument_is_reported_without_its_value()
    {
        var run = await ProgramRun.Of(NodeProcesses.Program, ["dynamo.http.token=s3cret"]);

        Assert.Equal(2, run.ExitCode);
        Assert.DoesNotContain("s3cret", run.Output);
    }

    private static async Task<ILookup<string, string>> Doctor(string config, params string[] settings)
    {
        var run = await ProgramRun.Of(ProgramRun.Cli, [
            "doctor", "--json", "--config", config, "--node-program", NodeProcesses.Program,
            .. settings.SelectMany(static setting => (string[])["--set", setting])]);
        Assert.DoesNotContain("s3cret", run.Output);
        return JsonNode.Parse(run.Output)!.AsArray().ToLookup(
            static finding => $"{finding!["level"]} {finding["what"]}",
            static finding => $"{finding!["sentence"]} {finding["advice"]}");
    }

    private string Configure(int remoteDays)
    {
        CreateCertificate("http", days: 365);
        CreateCertificate("remote", remoteDays);
        File.WriteAllText($"{_folder}/node.conf", $$"""
            dynamo {
              node.name = node1
              cluster.members = ["node1@127.0.0.1:{{_ports[0]}}"]
              http.port = {{_ports[1]}}
              riak.port = {{_ports[2]}}
              http.token-file = "{{Tokens}}"
              http.tls { enabled = on, certificate = "{{_folder}}/http.pfx" }
              remote.tls { enabled = on, certificate = "{{_folder}}/remote.pfx" }
              storage.engine = memory
            }
            """);
        return $"{_folder}/node.conf";
    }

    private void CreateCertificate(string name, int days) => DevelopmentCertificates.Create(
        new CertificateOptions { Folder = _folder, Name = name, Hosts = ["localhost"], Days = days, Force = true },
        DateTimeOffset.UtcNow);

    private long ExpiryOf(string name)
    {
        using var file = CertificateFile.Read($"{_folder}/{name}.pfx", "", now: null, out _)!;
        return new DateTimeOffset(file.Certificate.NotAfter).ToUnixTimeSeconds();
    }
}
