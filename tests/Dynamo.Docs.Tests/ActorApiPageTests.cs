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
    public async Task The_Tell_example_keeps_counting_after_the_node_has_restarted()
    {
        // Runs after the example's own statements. Visits are lost until Akka.Remote has connected again.
        const string afterRestart = """
            await ((Func<Task>)AppContext.GetData("restart")!)();
            for (var attempt = 0; attempt < 120; attempt++)
            {
                counter.Tell(new Visit("later"));
                var count = counter.Ask<long>(new CountVisits("later"), TimeSpan.FromMilliseconds(500));
                await Task.WhenAny(count);
                if (count is not { IsCompletedSuccessfully: true, Result: > 0 }) continue;
                Console.WriteLine("Counted after the restart");
                break;
            }

            """;
        var sample = Sample.All().Single(static s => s.Code.Contains("class VisitCounter ", StringComparison.Ordinal));
        var code = sample.Code.Replace("127.0.0.1:18098", node.Address, StringComparison.Ordinal);
        code = code.Insert(code.IndexOf("public sealed record Visit(", StringComparison.Ordinal), afterRestart);
        AppContext.SetData("restart", new Func<Task>(node.Restart));
        var printed = await Task.Run(() => SampleProgram.Run(SampleProgram.Compile(sample, code)));
        Assert.Contains("Counted after the restart", printed, StringComparison.Ordinal);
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
