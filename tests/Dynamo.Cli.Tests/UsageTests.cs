using Dynamo.Testing;

namespace Dynamo.Cli.Tests;

/// <summary>Invalid command lines, help, and unreachable nodes.</summary>
public sealed class UsageTests
{
    [Fact]
    public async Task The_list_of_mutants_is_available_as_JSON()
    {
        var run = await ToolRun.Of(["simulate", "--mutants", "--json"]);
        var first = System.Text.Json.Nodes.JsonNode.Parse(run.Text)!["mutants"]![0]!;
        Assert.Equal((0, "drop-hint", "partition"), (run.ExitCode, (string?)first["name"], (string?)first["profile"]));
    }

    [Theory]
    [InlineData("frob")]
    [InlineData("get", "b")]
    [InlineData("get", "", "k")]
    [InlineData("get", "b", "k", "--sibling", "x")]
    [InlineData("get", "b", "k", "--url", "localhost")]
    [InlineData("get", "b", "k", "--frob")]
    [InlineData("put", "b", "k")]
    [InlineData("put", "b", "k", "v", "--file", "f")]
    [InlineData("put", "b", "k", "v", "--meta", "novalue")]
    [InlineData("put", "b", "k", "v", "--index", "name_bin")]
    [InlineData("put", "b", "k", "v", "--index", "name=x")]
    [InlineData("put", "b", "k", "v", "--index", "age_int=old")]
    [InlineData("find", "b", "name_bin")]
    [InlineData("find", "b", "name", "x")]
    [InlineData("find", "b", "age_int", "1", "old")]
    [InlineData("find", "b", "age_int", "1", "--limit", "0")]
    [InlineData("put", "b", "k", "--file", "/no/such/file")]
    [InlineData("put", "b", "k", "v", "--context-file", "/no/such/file")]
    [InlineData("props", "set", "b", "n_val")]
    [InlineData("repair", "--wait")]
    [InlineData("paper", "fig9")]
    [InlineData("paper")]
    [InlineData("up", "--nodes", "x")]
    [InlineData("up", "--nodes", "0")]
    [InlineData("up", "--nodes", "65")]
    [InlineData("up", "--http", "65534")]
    [InlineData("up", "--partitions", "100")]
    [InlineData("up", "--engine", "oracle")]
    [InlineData("up", "--node-program", "/no/such/program.dll")]
    [InlineData]
    public async Task An_invalid_command_line_is_exit_code_2_with_a_message(params string[] args)
    {
        var run = await ToolRun.Of(args);

        Assert.Equal((2, ""), (run.ExitCode, run.Text));
        Assert.NotEqual("", run.Error);
        Assert.DoesNotContain("   at ", run.Error);
    }

    [Theory]
    [InlineData("get", "b", "k")]
    [InlineData("status")]
    [InlineData("ring")]
    [InlineData("keys", "b")]
    [InlineData("find", "b", "name_bin", "x")]
    [InlineData("repair")]
    public async Task No_node_at_the_address_is_exit_code_3(params string[] args)
    {
        var url = $"http://127.0.0.1:{FreePorts.NextRow(1)}";

        var run = await ToolRun.Of([.. args, "--url", url]);

        Assert.Equal((3, ""), (run.ExitCode, run.Text));
        Assert.StartsWith($"No node responded at {url} (", run.Error);
    }

    [Fact]
    public async Task The_roots_help_lists_commands_by_task_and_exit_codes()
    {
        var run = await ToolRun.Of("--help");

        Assert.Equal(0, run.ExitCode);
        var lines = run.Text.Split('\n');
        foreach (var command in CommandLine.Root(new Terminal(Stream.Null, TextWriter.Null, false)).Subcommands)
            Assert.Single(lines, line => line.StartsWith($"  {command.Name} ", StringComparison.Ordinal));
        Assert.Matches(
            "(?s)\nData:\n  get .*\nTables:\n  tables .*\nOperating:\n  status .*\nBackups:.*\nDevelopment:", run.Text);
        Assert.Contains("Exit codes:", run.Text);
    }

    [Theory]
    [InlineData("up")]
    [InlineData("get")]
    [InlineData("put")]
    [InlineData("delete")]
    [InlineData("status")]
    [InlineData("ring")]
    [InlineData("preflist")]
    [InlineData("keys")]
    [InlineData("find")]
    [InlineData("props", "set")]
    [InlineData("repair")]
    [InlineData("paper")]
    public async Task Help_has_examples(params string[] command)
    {
        var run = await ToolRun.Of([.. command, "--help"]);

        Assert.Equal(0, run.ExitCode);
        var examples = run.Text[run.Text.IndexOf("Examples:", StringComparison.Ordinal)..];
        Assert.Contains($"dynamo {string.Join(' ', command)}", examples);
    }

    [Theory]
    [InlineData(true, "get")]
    [InlineData(true, "cluster", "plan")]
    [InlineData(true, "doctor")]
    [InlineData(false, "simulate")]
    [InlineData(false, "paper")]
    [InlineData(false, "up")]
    [InlineData(false, "restore")]
    [InlineData(false, "certificates", "create")]
    [InlineData(false, "completion")]
    public async Task Help_lists_connection_options_only_for_commands_that_contact_a_node(bool contactsNodes, params string[] command)
    {
        var run = await ToolRun.Of([.. command, "--help"]);

        foreach (var option in (string[])["--url", "--token", "--token-file", "--ca-file", "--insecure"])
            Assert.Equal(contactsNodes, run.Text.Split('\n').Any(line => line.TrimStart().StartsWith($"{option} ", StringComparison.Ordinal)));
        Assert.Contains("--json", run.Text, StringComparison.Ordinal);
    }
}
