using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Cli.Diagnosis;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Testing;

namespace Dynamo.Cli.Tests;

/// <summary>Backup, restore, doctor and completion.</summary>
[Trait("Speed", "Slow")]
public sealed class OperationsTests : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private FakeNode _node = null!;

    public async Task InitializeAsync() => _node = await FakeNode.Start();

    public async Task DisposeAsync()
    {
        await _node.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_node_is_backed_up_while_it_runs_and_restored_into_an_empty_folder()
    {
        var (data, backup, target) = (_folder.File("data"), _folder.File("backup"), _folder.File("new"));
        await using (var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 2, DataFolder = data, HttpPort = 0 }))
        {
            await cluster.WhenConnected();
            Assert.IsType<Stored>(await cluster["node1"].Put("b", "k", "value"));
            var run = await ToolRun.Of("backup", "node2", "--to", backup, "--url", cluster["node1"].Url);
            Assert.Equal((0, ""), (run.ExitCode, run.Error));
            Assert.StartsWith($"node2 is backed up in {backup}, ", run.Text);
            var again = await ToolRun.Of("backup", "node2", "--to", backup, "--url", cluster["node1"].Url);
            Assert.Equal(1, again.ExitCode);
            Assert.Matches($"^The folder {backup} holds .+, so it is not empty.\n$", again.Error);
            var unknownNode = await ToolRun.Of("backup", "node9", "--to", backup, "--url", cluster["node1"].Url);
            Assert.Equal((2, "There is no node node9 in the cluster.\n"), (unknownNode.ExitCode, unknownNode.Error));
        }

        var restored = await ToolRun.Of("restore", "--from", backup, "--data", target, "--json");
        Assert.Equal((0, ""), (restored.ExitCode, restored.Error));
        Assert.Equal("node2", JsonDocument.Parse(restored.Text).RootElement.GetProperty("node").GetString());
        Assert.True(File.Exists(Path.Combine(target, "restored", "store.db")) && !File.Exists(Path.Combine(target, "store.db")));
        var twice = await ToolRun.Of("restore", "--from", backup, "--data", target);
        Assert.Equal((1, $"The data folder {target} holds a backup that its node has not read yet.\n"), (twice.ExitCode, twice.Error));
        var whole = await ToolRun.Of("restore", "--from", backup, "--data", _folder.File("whole"), "--whole-cluster");
        Assert.Equal((0, ""), (whole.ExitCode, whole.Error));
        Assert.True(File.Exists(_folder.File(Path.Combine("whole", "store.db"))));
        var nothing = await ToolRun.Of("restore", "--from", data, "--data", target);
        Assert.Equal((1, $"{data} is not a backup: it has no manifest.json.\n"), (nothing.ExitCode, nothing.Error));
    }

    [Fact]
    public async Task A_failed_backup_reports_the_cause()
    {
        _node.On("GET /admin/cluster", 200, $$"""
            {"name":"demo","id":"abc","self":"node1","members":[{"name":"node1","weight":1,"zone":"","share":8,"reachable":true,"url":"{{_node.Url}}"}]}
            """);
        const string running = """{"name":"node1","backup":{"folder":"/b","running":true,"bytes":1,"bytes_in_all":9,"error":null},"restore":null}""";
        const string failed = """{"name":"node1","backup":{"folder":"/b","running":false,"bytes":0,"bytes_in_all":0,"error":"The backup to /b failed: the disk is full."},"restore":null}""";
        _node.On("POST /admin/backup", 202, running).OnEach("GET /admin/backup", running, failed);
        var run = await _node.Run("backup", "node1", "--to", "/b", "--rate", "3");
        Assert.Equal((1, "The backup to /b failed: the disk is full.\n"), (run.ExitCode, run.Error));
        var posts = _node.Requests.Where(static r => r.Method == "POST").Select(static r => r.Text);
        Assert.Equal(["{}", """{"folder":"/b","rate":3145728}"""], posts);
    }

    [Fact]
    public async Task Doctor_reports_problems_with_the_machine()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;
        var data = _folder.File("data");
        Directory.CreateDirectory(data);
        await File.WriteAllLinesAsync(Path.Combine(data, "dynamo.node"), ["runtime=akka", "node=node7", "cluster=abc"]);
        var findings = await MachineChecks.Run(NodeConfig(port, data), CancellationToken.None);
        var inUse = Assert.Single(findings, static f => f.What == "HTTP port");
        Assert.Equal("fail", inUse.Level);
        Assert.Contains(OperatingSystem.IsLinux() ? $"(pid {Environment.ProcessId})" : "in use", inUse.Sentence);
        Assert.Equal("ok", Assert.Single(findings, static f => f.What == "Akka.Remote port").Level);
        Assert.Contains("node=node7", Assert.Single(findings, static f => f.What == "data folder").Sentence);
        Assert.Equal("warn", Assert.Single(findings, static f => f.What == "exposure").Level);
        Assert.Equal("warn", Assert.Single(findings, static f => f.What == "cluster key").Level);
        Assert.Equal(["ok", "warn"], findings.Where(static f => f.What == "member").Select(static f => f.Level));
        Assert.All(findings.Where(static f => f.Level != "ok"), static f => Assert.NotEqual("", f.Advice));
        Assert.Contains(findings, static f => f is { What: "disk", Level: "ok" } && f.Sentence.EndsWith("can be written and flushed.", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Members_on_other_hosts_that_listen_on_loopback_are_told_to_set_their_host()
    {
        _node.On("GET /admin/cluster", 200, $$"""
            {"name":"demo","id":"abc","self":"node1","members":[
              {"name":"node1","weight":1,"zone":"","share":8,"reachable":true,"url":"{{_node.Url}}"},
              {"name":"node3","weight":1,"zone":"","share":8,"reachable":true,"url":"{{_node.Url}}"}]}
            """);
        var run = await _node.Run("backup", "node3", "--to", "/b");
        Assert.Equal(3, run.ExitCode);
        Assert.StartsWith($"node3 serves HTTP only to its own host, at {_node.Url}. Set dynamo.http.host", run.Error);
    }

    [Fact]
    public async Task No_backup_is_started_if_the_URL_reaches_the_wrong_node()
    {
        _node.On("GET /admin/cluster", 200, $$"""
            {"name":"demo","id":"abc","self":"node1","members":[{"name":"node3","weight":1,"zone":"","share":8,"reachable":true,"url":"{{_node.Url}}"}]}
            """);
        var run = await _node.Run("backup", "node3", "--to", "/b");
        Assert.Equal((3, $"The node at {_node.Url} is node1, not node3. Set dynamo.http.url on node3 to an address that reaches it.\n"), (run.ExitCode, run.Error));
        Assert.DoesNotContain(_node.Requests, static r => r.Method == "POST");
    }

    [Fact]
    public async Task Doctor_compares_settings_clocks_and_versions_and_reports_rejected_nodes()
    {
        await using var second = await FakeNode.Start();
        second.On("GET /admin/cluster", 200, """{"name":"demo","id":"abc","self":"node2","members":[]}""");
        _node.On("GET /admin/cluster", 200, $$"""
            {"name":"demo","id":"abc","self":"node1","members":[{"name":"node1","weight":1,"zone":"","share":8,"reachable":true,"url":"{{_node.Url}}"},
            {"name":"node2","weight":1,"zone":"","share":8,"reachable":true,"url":"{{second.Url}}"}]}
            """);
        string Of(string version, DateTime clock) => $$"""{"name":"n","version":"{{version}}","clock":"{{clock:O}}"}""";
        _node.On("GET /admin/node", 200, Of("1.0.0", DateTime.UtcNow));
        second.On("GET /admin/node", 200, Of("1.1.0", DateTime.UtcNow.AddHours(-1)));
        var findings = await ClusterChecks.Run(new Uri(_node.Url), new NodeAccess(), CancellationToken.None);
        Assert.Equal(["ok", "warn", "warn"], findings.Select(static f => f.Level));
        Assert.Contains("by 36", findings[1].Sentence);
        Assert.Equal("Nodes run different versions: 1.0.0 on node1; 1.1.0 on node2.", findings[2].Sentence);

        _node.On("GET /admin/node", 200, $$"""
            {"name":"node1","version":"1.1.0","clock":"{{DateTime.UtcNow:O}}","absence":null,"max_open_files":1024,
            "refused":[{"name":"node3","address":"akka.tcp://dynamo@h:1","why":"its dynamo.cluster.key is different"}]}
            """);
        second.On("GET /admin/node", 200, $$"""{"name":"node2","version":"1.1.0","clock":"{{DateTime.UtcNow:O}}","absence":"node2 is refused by node1: it is older."}""");
        var config = new JsonObject { ["node"] = "node2", ["cluster"] = "xyz", ["http_url"] = "http://elsewhere:8098" };
        config["others"] = JsonNode.Parse("""[{"name":"node1"},{"name":"replaced"}]""");
        findings = await ClusterChecks.Run(new Uri(_node.Url), new NodeAccess(), CancellationToken.None, config);
        Assert.Equal("""[{"name":"node1"}]""", config["others"]!.ToJsonString());
        Assert.Equal(["fail cluster", "warn name", "ok clock", "warn open files", "ok clock", "fail node", "fail node", "ok versions"], findings.Select(static f => $"{f.Level} {f.What}"));
        Assert.Equal("The configuration has cluster id xyz, but the running cluster has abc and will reject node2.", findings[0].Sentence);
        Assert.Equal("A process at akka.tcp://dynamo@h:1 claims to be node3 and is rejected: its dynamo.cluster.key is different.", findings[5].Sentence);
    }

    [UnixFact]
    [UnsupportedOSPlatform("windows")]
    public async Task Doctor_reports_an_invalid_configuration()
    {
        var program = _folder.File("node");
        await File.WriteAllTextAsync(program, "#!/bin/sh\necho 'dynamo.http.port is \"x\"; it must be a number.' >&2\nexit 2\n");
        File.SetUnixFileMode(program, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        var run = await ToolRun.Of("doctor", "--config", _folder.File("node.conf"), "--node-program", program);
        Assert.Equal(1, run.ExitCode);
        Assert.StartsWith("fail configuration: dynamo.http.port is \"x\"; it must be a number. Fix the setting; see 'dynamo doctor --reference'.", run.Text);
        Assert.Equal((2, "Specify the configuration to check with --config FILE."), ((await ToolRun.Of("doctor")).ExitCode, (await ToolRun.Of("doctor")).Error.Split('\n')[0]));
    }

    [UnixFact]
    [UnsupportedOSPlatform("windows")]
    public async Task Bash_completes_commands_and_options()
    {
        var tool = _folder.File("dynamo");
        await File.WriteAllTextAsync(tool, $"#!/bin/bash\nexec dotnet '{Path.Combine(AppContext.BaseDirectory, "dynamo.dll")}' \"$@\"\n");
        File.SetUnixFileMode(tool, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        Assert.Equal(["preflist", "props"], await Complete("dynamo pr", "pr"));
        Assert.Equal(["--whole-cluster"], await Complete("dynamo restore --w", "--w"));
        Assert.Equal(["bash", "fish", "pwsh", "zsh"], await Complete("dynamo completion ", ""));

        async Task<string[]> Complete(string line, string word)
        {
            var script = "source <(dynamo completion bash)\n"
                + $"COMP_LINE='{line}'; COMP_POINT={line.Length}; COMP_WORDS=({line} {(word.Length == 0 ? "''" : "")}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1))\n"
                + "_dynamo_complete; printf '%s\\n' \"${COMPREPLY[@]}\"";
            var start = new ProcessStartInfo("bash", ["-c", script]) { RedirectStandardOutput = true };
            start.Environment["PATH"] = _folder.Path + ":" + Environment.GetEnvironmentVariable("PATH");
            using var bash = Process.Start(start)!;
            var text = await bash.StandardOutput.ReadToEndAsync();
            await bash.WaitForExitAsync();
            return [.. text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal)];
        }
    }

    [Theory]
    [InlineData("zsh", "compdef")]
    [InlineData("fish", "complete -c dynamo")]
    [InlineData("pwsh", "Register-ArgumentCompleter")]
    public async Task Other_shells_get_their_own_completion_script(string shell, string contains) =>
        Assert.Contains(contains, (await ToolRun.Of("completion", shell)).Text);

    private JsonObject NodeConfig(int port, string data) => new()
    {
        ["node"] = "node1", ["cluster"] = "abc", ["folder"] = data, ["http_host"] = "127.0.0.1", ["http_port"] = port, ["has_token"] = false,
        ["remote_host"] = "127.0.0.1", ["bind_host"] = "127.0.0.1", ["remote_port"] = FreePorts.NextRow(1), ["has_tls"] = false, ["has_key"] = false,
        ["exposure_warnings"] = new JsonArray("The node serves HTTP without a token."),
        ["others"] = new JsonArray(
            new JsonObject { ["name"] = "node2", ["address"] = $"127.0.0.1:{port}" },
            new JsonObject { ["name"] = "node3", ["address"] = $"127.0.0.1:{FreePorts.NextRow(1)}" }),
    };
}
