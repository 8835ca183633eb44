using System.Diagnostics;
using System.Text.Json;
using System.Text.RegularExpressions;
using Dynamo.Prerequisites;

namespace Dynamo.Docs.Tests;

/// <summary>Runs the recipes of docs/guide/local.md as they are printed.</summary>
public sealed class LocalPageTests : IDisposable
{
    private const string Page = "docs/guide/local.md";
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    private readonly string _folder = Directory.CreateTempSubdirectory("dynamo-recipe-").FullName;

    public LocalPageTests()
    {
        Save("template.yaml", Block("yaml"));
        Save("orders.csv", Block("csv"));
        var cli = Path.Combine(AppContext.BaseDirectory, "dynamo.dll").Replace(
            Path.Combine("tests", "Dynamo.Docs.Tests"), Path.Combine("src", "Dynamo.Cli"), StringComparison.Ordinal);
        var script = Save("dynamo", $"#!/bin/sh\nexec dotnet '{cli}' \"$@\"\n");
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(script, UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task The_xUnit_recipe_passes()
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        var sample = Sample.All().Single(static sample => sample.Page == Page);
        var code = Regex.Replace(
            sample.Code, @"""(\w+\.(yaml|csv))""", file => $"@\"{Path.Combine(_folder, file.Groups[1].Value)}\"");
        var types = SampleProgram.Compile(sample, code, "return;").DeclaringType!.Assembly.GetTypes();
        var fixture = (IAsyncLifetime)Activator.CreateInstance(types.Single(typeof(IAsyncLifetime).IsAssignableFrom))!;
        var test = types.SelectMany(static type => type.GetMethods())
            .Single(static method => method.IsDefined(typeof(FactAttribute), inherit: false));
        await fixture.InitializeAsync();
        try
        {
            await (Task)test.Invoke(Activator.CreateInstance(test.DeclaringType!, fixture), null)!;
        }
        finally
        {
            await fixture.DisposeAsync();
        }
    }

    [RecipeFact("jest")]
    public async Task The_Jest_recipe_passes()
    {
        Save("package.json", "{}");
        Save("orders.test.js", Block("js"));
        Assert.Contains(
            "1 passed",
            await Run("node", RecipeFactAttribute.Jest, "--testTimeout=120000", "--no-cache", "--no-color"));
    }

    [RecipeFact("pytest")]
    public async Task The_pytest_recipe_passes()
    {
        Save("test_orders.py", Block("python"));
        Assert.Contains("1 passed", await Run("pytest-3"));
    }

    // The image's entry point is the node program. This runs the service's command and check without a container.
    [RecipeFact("bash")]
    public async Task The_Compose_services_command_starts_and_passes_its_health_check()
    {
        var service = Block("yaml", index: 1).Replace("/init", _folder).Replace("0.0.0.0", "127.0.0.1");
        using var node = Start(Path.Combine(_folder, "dynamo"), ListOf("command", service.Replace("8000", "0")));
        try
        {
            var ready = await node.StandardOutput.ReadLineAsync().WaitAsync(Timeout);
            Assert.StartsWith("ready: ", ready);
            var check = ListOf("test", service.Replace("8000", ready!.Split(':')[^1]));
            Assert.Equal("", await Run(check[1], check[2..]));
        }
        finally
        {
            node.Kill(entireProcessTree: true);
        }

        static string[] ListOf(string key, string yaml) =>
            JsonSerializer.Deserialize<string[]>(Regex.Match(yaml, $"{key}: (.*)").Groups[1].Value)!;
    }

    private static string Block(string language, int index = 0) => Regex.Matches(
        File.ReadAllText(Path.Combine(Sample.Repository, Page)), $@"(?sm)^```{language}\r?\n(.*?)^```")[index]
        .Groups[1].Value;

    private string Save(string name, string text)
    {
        File.WriteAllText(Path.Combine(_folder, name), text);
        return Path.Combine(_folder, name);
    }

    private Process Start(string program, string[] arguments) => Process.Start(new ProcessStartInfo(program, arguments)
    {
        WorkingDirectory = _folder,
        RedirectStandardOutput = true,
        RedirectStandardError = true,
        Environment =
        {
            ["PATH"] = $"{_folder}{Path.PathSeparator}{Environment.GetEnvironmentVariable("PATH")}",
            ["NODE_PATH"] = RecipeFactAttribute.NodeModules,
            ["AWS_EC2_METADATA_DISABLED"] = "true",
            ["no_proxy"] = "127.0.0.1",
        },
    })!;

    private async Task<string> Run(string program, params string[] arguments)
    {
        using var process = Start(program, arguments);
        try
        {
            var output = await Task.WhenAll(
                process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync()).WaitAsync(Timeout);
            await process.WaitForExitAsync();
            Assert.True(process.ExitCode == 0, string.Concat(output));
            return string.Concat(output);
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }
}
