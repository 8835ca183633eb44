namespace Dynamo.Cli.Tests;

/// <summary>Commands that would remove whatever a key holds if their context were taken for none.</summary>
public sealed class EmptyContextTests
{
    [Theory]
    [InlineData("delete", "b", "k")]
    [InlineData("set", "remove", "b", "k", "milk")]
    [InlineData("set", "delete", "b", "k")]
    [InlineData("map", "delete", "b", "k")]
    public async Task An_empty_context_is_a_usage_error_and_nothing_is_sent(params string[] line)
    {
        using var server = new ScriptedServer(ScriptedServer.Response(204, ""));

        var run = await server.Run([.. line, "--context", ""]);

        Assert.Equal((2, "--context is empty. Nothing was sent.\n"), (run.ExitCode, run.Error));
        Assert.Empty(server.Requests);
    }
}
