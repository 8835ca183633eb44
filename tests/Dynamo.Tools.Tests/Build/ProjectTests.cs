namespace Dynamo.Build.Tests;

/// <summary>Reading project files and classifying restore failures.</summary>
public sealed class ProjectTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("dynamo-build-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Test_methods_are_counted_in_the_source()
    {
        var project = Write("tests/A.Tests/A.Tests.csproj", "");
        File.WriteAllText(Path.Combine(Path.GetDirectoryName(project)!, "ATests.cs"), """
            [Fact]
            public void One() { }
                [Theory(DisplayName = "x"), Trait("a", "b")]
                [InlineData(1)]
            public void Two(int x) { }
              [MultiNodeFact] public void Three() { }
            [Trait("a", "b"), Fact]
            public void Four() { }
            public class Inner { [Fact] public void Five() { } }
            // [Fact] not this one
            [FactoryMade]
            var text = "[Fact]";
            """);
        Directory.CreateDirectory(Path.Combine(Path.GetDirectoryName(project)!, "obj"));
        File.WriteAllText(Path.Combine(Path.GetDirectoryName(project)!, "obj", "Copy.cs"), "[Fact]");

        Assert.Equal(5, Project.Load(project).CountTestMethods());
    }

    [Fact]
    public void Missing_multi_node_test_kit_packages_are_reported()
    {
        var missing = ProjectBuild.MissingPackages(new DotNetRun(1,
        [
            "  Determining projects to restore...",
            NotFound("Akka.Remote.TestKit"), NotFound("Akka.MultiNode.TestAdapter"), NotFound("Akka.Remote.TestKit"),
        ]));

        Assert.Equal(["Akka.MultiNode.TestAdapter", "Akka.Remote.TestKit"], missing);
    }

    [Theory]
    [InlineData("NU1101: Unable to find package Akka. No packages exist with this id in source(s): feed")]
    [InlineData("NU1101: Unable to find package xunit. No packages exist with this id in source(s): feed")]
    [InlineData("NU1102: Unable to find package Akka with version (>= 9.9.9)")]
    [InlineData("NU1301: Unable to load the service index for source https://packages.example/v3/index.json.")]
    public void Other_restore_failures_are_not_treated_as_missing_packages(string error)
    {
        var build = new DotNetRun(1, [NotFound("Akka.Remote.TestKit"), $"/r/A.csproj : error {error}"]);

        Assert.Empty(ProjectBuild.MissingPackages(build));
    }

    [Fact]
    public void A_successful_build_has_no_missing_packages() => Assert.Empty(ProjectBuild.MissingPackages(new DotNetRun(0, [])));

    [Fact]
    public void Every_project_that_restores_from_the_ordinary_feed_is_in_the_solution_except_for_Aspire()
    {
        var onDisk = new[] { "src", "tests", "tools", "samples" }
            .SelectMany(static folder => Directory.GetDirectories(Repository.At(folder)))
            .SelectMany(static folder => Directory.GetFiles(folder, "*.csproj"))
            .Where(static path => !path.Contains("MultiNode", StringComparison.Ordinal));

        var outside = onDisk.Except(Project.InSolution().Select(static project => project.Path));
        Assert.Equal("Dynamo.Aspire.csproj", Path.GetFileName(Assert.Single(outside)));
    }

    private static string NotFound(string package) =>
        $"/r/A.csproj : error NU1101: Unable to find package {package}. "
        + "No packages exist with this id in source(s): feed [/r/x.sln]";

    private string Write(string path, string items)
    {
        var full = Path.Combine([_root, .. path.Split('/')]);
        Directory.CreateDirectory(Path.GetDirectoryName(full)!);
        File.WriteAllText(full, $"""<Project Sdk="Microsoft.NET.Sdk"><ItemGroup>{items}</ItemGroup></Project>""");
        return full;
    }
}
