namespace Dynamo.Docs.Tests;

/// <summary>Runs the test in docs/guide/testing.md against the application in docs/guide/hosting.md.</summary>
public sealed class TestingPageTests
{
    [Fact]
    public async Task The_test_on_the_page_passes()
    {
        var samples = Sample.All();
        var application = samples.First(static s => s.Page == "docs/guide/hosting.md");
        var page = samples.Single(static s => s is { Page: "docs/guide/testing.md", IsTest: true });
        var assembly = SampleProgram.Compile(page, application.Code, page.Code, "public partial class Program;").DeclaringType!.Assembly;

        // A project build would normally provide the deps.json file and the content root.
        var name = assembly.GetName().Name!;
        var dependencies = Path.Combine(AppContext.BaseDirectory, $"{name}.deps.json");
        await File.WriteAllTextAsync(dependencies, "{}");
        Environment.SetEnvironmentVariable($"ASPNETCORE_TEST_CONTENTROOT_{name.ToUpperInvariant()}", AppContext.BaseDirectory);
        try
        {
            var tests = assembly.GetTypes().SelectMany(static t => t.GetMethods()).Where(static m => m.IsDefined(typeof(FactAttribute), false)).ToList();
            Assert.NotEmpty(tests);
            foreach (var test in tests) await (Task)test.Invoke(Activator.CreateInstance(test.DeclaringType!), null)!;
        }
        finally
        {
            File.Delete(dependencies);
        }
    }
}
