using System.Runtime.CompilerServices;
using Dynamo.Testing;

namespace Dynamo.Core.Tests.Scenarios;

/// <summary>Runs the scenario scripts in this directory and compares their output with the recorded output.</summary>
/// <remarks>After a change that is meant to show, run with <c>DYNAMO_REWRITE_SCENARIOS=1</c> and read the difference.</remarks>
public class ScenarioTests
{
    public static TheoryData<string> Scripts => [.. Directory.GetFiles(ScriptDirectory(), "*.txt").Select(static path => Path.GetFileName(path)!).Order()];

    [Theory]
    [MemberData(nameof(Scripts))]
    public void Output_matches_the_script(string script)
    {
        var path = Path.Combine(ScriptDirectory(), script);
        var expected = File.ReadAllText(path).ReplaceLineEndings("\n");
        var actual = Scenario.Run(expected);
        if (Environment.GetEnvironmentVariable("DYNAMO_REWRITE_SCENARIOS") == "1") File.WriteAllText(path, actual);
        else Assert.Equal(expected, actual);
    }

    [Fact]
    public void A_script_with_the_wrong_output_is_detected()
    {
        const string script = "cluster 3\nput o1 \"milk\"\n    stored {(o1,1)}\nget o2\n    found \"honey\"@o1.1 {(o1,1)}\n";
        Assert.NotEqual(script, Scenario.Run(script));
        Assert.Equal(script.Replace("honey", "milk"), Scenario.Run(script));
    }

    private static string ScriptDirectory([CallerFilePath] string here = "") => Path.GetDirectoryName(here)!;
}
