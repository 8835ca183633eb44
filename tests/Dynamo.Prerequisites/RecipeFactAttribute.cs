using Xunit;

namespace Dynamo.Prerequisites;

/// <summary>A test that runs a recipe of the docs in another language's test runner.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class RecipeFactAttribute : FactAttribute
{
    /// <summary>Skips the test unless its runner, "jest", "pytest" or "bash", is installed.</summary>
    public RecipeFactAttribute(string runner)
    {
        Runner = runner;
        if (runner == "jest" && !File.Exists(Jest))
            Skip = $"Needs: npm install --prefix {Path.GetDirectoryName(NodeModules)} jest @aws-sdk/client-dynamodb";
        if (runner == "pytest" && !SkipReasons.OnPath("pytest-3"))
            Skip = "Needs the command pytest-3: install python3-pytest and python3-boto3.";
        if (OperatingSystem.IsWindows()) Skip = "Needs a POSIX shell.";
    }

    /// <summary>The directory of the npm packages, which all checkouts share.</summary>
    public static string NodeModules { get; } = Path.Combine(
        Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache", "dynamo-tests", "node_modules");

    /// <summary>The script that starts Jest.</summary>
    public static string Jest => Path.Combine(NodeModules, "jest", "bin", "jest.js");

    /// <summary>The name of the test runner.</summary>
    public string Runner { get; }
}
