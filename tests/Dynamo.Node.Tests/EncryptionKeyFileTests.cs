using System.Diagnostics;
using Dynamo.Prerequisites;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>The procedures of the encryption guide, with the mistakes that operators make in them.</summary>
public sealed class EncryptionKeyFileTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Setting = "dynamo.storage.encryption.key-file", Owner = "54321:54322";
    private static readonly string First = new('1', 64), Second = new('2', 64);

    private readonly string _folder = Directory.CreateTempSubdirectory("dynamo-keys-").FullName;
    private readonly NodeProcesses _nodes = new(output, nodes: 1);

    private string Keys => Path.Combine(_folder, "keys");

    private string Data => _nodes.Folder(0);

    public Task InitializeAsync() => File.WriteAllTextAsync(Keys, First);

    public async Task DisposeAsync()
    {
        await _nodes.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task An_overwritten_key_file_is_reported_and_does_not_change_the_stores_key()
    {
        await StartEncrypted();
        var wrapped = await File.ReadAllTextAsync(Path.Combine(Data, "store.db"));

        await File.WriteAllTextAsync(Keys, Second);
        await _nodes.WhenLogged(0, "no longer lists key");
        Assert.Equal(wrapped, await File.ReadAllTextAsync(Path.Combine(Data, "store.db")));
        Assert.Contains("no longer lists key", await Run(1, "status", "--url", _nodes.Url(0)));
        Assert.Contains("no longer lists key", await Run(1, "doctor", "--url", _nodes.Url(0), "--json"));

        await File.WriteAllLinesAsync(Keys, [Second, First]);
        await _nodes.WhenLogged(0, "is now wrapped by key");
        File.Delete(Keys);
        await Eventually(async () => (await Storage()).Contains("cannot be read", StringComparison.Ordinal));
        await File.WriteAllLinesAsync(Keys, [Second, First]);
        await Eventually(async () => !(await Storage()).Contains("encryption_warning", StringComparison.Ordinal));

        async Task<string> Storage() => (await _nodes.Admin(0, "/admin/node"))!.Value.GetProperty("storage").ToString();
    }

    [Fact]
    public async Task A_key_file_may_have_CR_line_ends_and_doctor_needs_no_configuration_for_a_cluster()
    {
        await File.WriteAllTextAsync(Keys, $"# Newest first\r{Second}\r{First}\r");
        await StartEncrypted();

        Assert.Contains("Encrypted with key", await Run(0, "doctor", "--url", _nodes.Url(0), "--json"));
    }

    [UnixFact]
    public async Task A_key_file_may_be_a_pipe()
    {
        File.Delete(Keys);
        await Shell($"mkfifo '{Keys}'");
        await Task.WhenAll(Shell($"echo {First} > '{Keys}'"), StartEncrypted());
        Assert.Equal(0, await _nodes.Terminate(0));

        var run = await ProgramRun.Of(
            ProgramRun.Cli, ["decrypt", "--data", Data, "--encryption-key-file", "/dev/stdin"], First);
        Assert.Contains("is now decrypted", run.Output);
    }

    [RootFact]
    public async Task Commands_that_root_runs_preserve_the_owner_of_the_store()
    {
        var (backup, restored) = (Path.Combine(_folder, "backup"), Path.Combine(_folder, "restored"));
        await StartEncrypted();
        await Run(0, "backup", "node1", "--to", backup, "--url", _nodes.Url(0));
        await _nodes.Kill(0);
        await Shell($"mkdir '{restored}' && chown -R {Owner} '{Data}' '{restored}'");
        await Shell($"touch '{Data}/unrelated' && ln -s '{Keys}' '{Data}/store.link'");

        foreach (var command in (string[])["decrypt", "encrypt", "compact", "salvage"])
        {
            await Run(0, command, "--data", Data, "--encryption-key-file", Keys);
            Assert.Equal("unrelated", await OwnedByRoot(Data));
        }

        await Run(0, "restore", "--from", backup, "--data", restored, "--encryption-key-file", Keys, "--force");
        Assert.Empty(await OwnedByRoot(restored));
        Assert.Equal("keys", await OwnedByRoot(Keys));

        static Task<string> OwnedByRoot(string path) =>
            Shell($"find '{path}' ! -type l '(' -uid 0 -o -gid 0 ')' -printf '%f '");
    }

    [RootFact]
    public async Task Doctor_reports_files_that_only_root_can_read()
    {
        await StartEncrypted();
        await _nodes.Kill(0);
        var config = Path.Combine(_folder, "node.conf");
        await File.WriteAllTextAsync(config, $"""
            dynamo.node.name = node1
            dynamo.cluster.members = ["node1@127.0.0.1:{_nodes.RemotePort(0)}"]
            dynamo.cluster.partitions = 64
            dynamo.http.port = 0
            dynamo.storage.folder = "{Data}"
            {Setting} = "{Keys}"
            """);
        string[] doctor = ["doctor", "--config", config, "--node-program", NodeProcesses.Program, "--json"];

        await Shell($"chown -R {Owner} '{Data}' && chown 0:0 '{Data}/store.db' && chmod 600 '{Keys}'");
        var findings = await Run(1, doctor);
        Assert.Contains($"chown -R {Owner} {Data}", findings);
        Assert.Contains($"chown {Owner} {Keys}", findings);

        await Shell($"chown -R {Owner} '{Data}' '{Keys}'");
        await Run(0, doctor);
    }

    private async Task StartEncrypted()
    {
        _nodes.Start(0, $"{Setting}={Keys}");
        await Eventually(async () => !_nodes.Alive.Any() || await _nodes.Admin(0, "/admin/node") is not null);
        Assert.True(_nodes.Alive.Any(), _nodes.Log);
    }

    private static async Task<string> Run(int exitCode, params string[] arguments)
    {
        var run = await ProgramRun.OfCli(arguments);
        Assert.True(run.ExitCode == exitCode, $"{arguments[0]} exited with {run.ExitCode}: {run.Output}");
        return run.Output;
    }

    private static async Task<string> Shell(string command)
    {
        using var shell = Process.Start(new ProcessStartInfo("sh", ["-c", command]) { RedirectStandardOutput = true })!;
        var text = await shell.StandardOutput.ReadToEndAsync().WaitAsync(DefaultLimit);
        await shell.WaitForExitAsync();
        Assert.Equal(0, shell.ExitCode);
        return text.Trim();
    }
}
