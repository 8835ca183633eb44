using System.Reflection;

namespace Dynamo.Docs.Tests;

/// <summary>The TestKit tests of docs/guide/actor-api.md, and the program in samples/ActorClient.</summary>
public sealed class ActorApiPageTests(OneNode node) : IClassFixture<OneNode>
{
    [Fact]
    public async Task The_TestKit_tests_of_the_page_pass()
    {
        var samples = Sample.All().Where(static s => s.Page == "docs/guide/actor-api.md").ToList();
        var program = samples.Single(static s => s.Code.Contains("class VisitCounter ", StringComparison.Ordinal));
        var page = samples.Single(static s => s.IsTest);
        var assembly = SampleProgram.Compile(page, program.Code, page.Code).DeclaringType!.Assembly;
        var tests = assembly.GetTypes().SelectMany(static type => type.GetMethods())
            .Where(static method => method.IsDefined(typeof(FactAttribute), false)).ToList();
        Assert.NotEmpty(tests);
        foreach (var test in tests)
        {
            using var instance = (IDisposable)Activator.CreateInstance(test.DeclaringType!)!;
            if (test.Invoke(instance, null) is Task running) await running;
        }
    }

    [Fact]
    public void The_sample_project_runs_against_a_node()
    {
        var main = Assembly.Load("ActorClient").EntryPoint!;
        var printed = SampleProgram.Run(main, node.Address).Split('\n', StringSplitOptions.TrimEntries);
        string[] expected = ["Put: Stored.", "Get through ClusterClient: hello", "Visits: 3", "Delete: Stored."];
        Assert.Equal(expected, printed.Intersect(expected));
    }
}
