namespace Dynamo.Docs.Tests;

/// <summary>The test that docs/guide/testing.md prints, with the application that docs/guide/hosting.md prints.</summary>
public sealed class TestingPageTests
{
    [Fact]
    public async Task The_test_of_the_page_is_green()
    {
        var samples = Sample.All();
        var application = samples.First(static s => s.Page == "docs/guide/hosting.md");
        var page = samples.Single(static s => s is { Page: "docs/guide/testing.md", IsTest: true });
        var assembly = SampleProgram.Compile(page, application.Code, page.Code, "public partial class Program;").DeclaringType!.Assembly;

        // A project's build lays these out.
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
