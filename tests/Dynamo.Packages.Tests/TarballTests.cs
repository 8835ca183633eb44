using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Dynamo.Build;
using Dynamo.Testing;

namespace Dynamo.Packages.Tests;

/// <summary>The release tarball, unpacked as on a server.</summary>
[Collection(PackageFixture.Collection)]
public sealed class TarballTests(PackageFixture outside) : IAsyncLifetime
{
    private string _installed = "";

    public async Task InitializeAsync() => _installed = await outside.Installed;

    public Task DisposeAsync() => Task.CompletedTask;

    [UnixFact]
    public async Task It_has_the_installation_files_and_its_programs_run_through_symlinks()
    {
        foreach (var file in (string[])["INSTALL.md", "LICENSE", "config/production.conf", "config/dynamo.env", "config/prometheus-alerts.yml", "docs/operations/security.md"])
            Assert.True(File.Exists(Path.Combine(_installed, file)), file);
        var instructions = await File.ReadAllTextAsync(Path.Combine(_installed, "INSTALL.md"));
        Assert.Contains("](docs/operations/security.md)", instructions, StringComparison.Ordinal);
        var named = Regex.Matches(instructions, @"\bconfig/[\w.-]*\w");
        Assert.NotEmpty(named);
        Assert.All(named, file => Assert.True(Path.Exists(Path.Combine(_installed, file.Value)), $"{file} is missing."));

        var port = FreePorts.NextRow(3);
        var (node, command) = (Link("dynamo-node"), Link("dynamo"));
        await outside.Start(
            "node1 listening on", node, "--config", Path.Combine(_installed, "config", "node.conf"), "-D", $"dynamo.http.port={port}",
            "-D", $"dynamo.cluster.members=[\"node1@127.0.0.1:{port + 10_000}\"]", "-D", "dynamo.storage.engine=memory");
        await outside.Run(command, "put", "carts", "alice", "milk", "--url", $"http://127.0.0.1:{port}");
        Assert.Equal("milk", (await outside.Run(command, "get", "carts", "alice", "--url", $"http://127.0.0.1:{port}")).Trim());
        // doctor finds the node program and prints its reference configuration.
        Assert.Equal(
            (await File.ReadAllTextAsync(Path.Combine(_installed, "config", "reference.conf"))).Trim(), (await outside.Run(command, "doctor", "--reference")).Trim());

        string Link(string program) =>
            File.CreateSymbolicLink(Path.Combine(_installed, "..", program), Path.Combine(_installed, "bin", program)).FullName;
    }

    [Fact]
    public async Task It_has_the_notices_of_its_packages_and_no_broken_link()
    {
        var notices = await File.ReadAllTextAsync(Path.Combine(_installed, Notices.FileName));
        Assert.Matches(@"Akka\.Remote/[\d.]+\n  Copyright.*Akka.*\n  Licence: Apache-2\.0", notices);
        foreach (var text in (string[])["Permission is hereby granted", "2008 Google", "SHALL NPGSQL", "The AWS SDK"])
            Assert.Contains(text, notices, StringComparison.Ordinal);
        var targets = from page in Directory.EnumerateFiles(_installed, "*.md", SearchOption.AllDirectories)
                      from link in Regex.Matches(File.ReadAllText(page), @"\]\(([\w./-]+\.[a-z]+)[#)]")
                      select Path.Combine(Path.GetDirectoryName(page)!, link.Groups[1].Value);
        Assert.NotEmpty(targets);
        Assert.DoesNotContain(targets, static target => !File.Exists(target));
    }

    [UnixFact("curl")]
    public async Task It_passes_the_smoke_test_of_the_release_workflow()
    {
        var (script, version) = (Repository.At(".ci/smoke-test"), Tarball.Version);
        var output = await outside.Run(
            "env", $"HTTP_PORT={FreePorts.NextRow(1)}", "bash", script, "archive", $"{_installed}.tar.gz", version);
        Assert.Contains($"The archive of version {version} works.", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_systemd_units_stop_timeout_exceeds_the_drain_timeout()
    {
        var unit = Path.Combine(_installed, "config", "dynamo.service");
        var text = await File.ReadAllTextAsync(unit);
        var settings = text.Split('\n').Where(static line => line.Contains('=') && line[0] != '#').Select(static line => line.Split('=', 2))
            .ToLookup(static pair => pair[0], static pair => pair[1]);
        var reference = await File.ReadAllLinesAsync(Path.Combine(_installed, "config", "reference.conf"));
        var drain = reference.Single(static line => line.Contains("drain-timeout = ", StringComparison.Ordinal)).Split('=')[1].Trim().TrimEnd('s');
        Assert.InRange(Number(settings["TimeoutStopSec"]), int.Parse(drain, CultureInfo.InvariantCulture) + 30, 120);
        Assert.InRange(Number(settings["LimitNOFILE"]), 4096, int.MaxValue);

        static int Number(IEnumerable<string> values) => int.Parse(Assert.Single(values), CultureInfo.InvariantCulture);
    }

    [UnixFact("systemd-analyze")]
    public async Task The_systemd_unit_is_valid()
    {
        var unit = Path.Combine(_installed, "config", "dynamo.service");
        var text = await File.ReadAllTextAsync(unit);
        await File.WriteAllTextAsync(unit, text.Replace("/opt/dynamo", _installed, StringComparison.Ordinal));
        using var analyze = Process.Start(new ProcessStartInfo("systemd-analyze", ["verify", unit]) { RedirectStandardError = true })!;
        var errors = await analyze.StandardError.ReadToEndAsync();
        await analyze.WaitForExitAsync();
        Assert.Equal(("", 0), (errors, analyze.ExitCode));
    }
}
