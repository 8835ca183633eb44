namespace Dynamo.Build.Tests;

/// <summary>Reading project files and classifying restore failures.</summary>
public sealed class ProjectTests
{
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
}
