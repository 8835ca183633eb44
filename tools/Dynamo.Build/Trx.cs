using System.Xml.Linq;

namespace Dynamo.Build;

/// <summary>Reads the result file that <c>dotnet test --logger trx</c> writes.</summary>
/// <remarks>
/// A multi-node spec has one result per node, each named "Node n [role]", and counts as that many tests; so it is green
/// only if every node is.
/// </remarks>
internal static class Trx
{
    private const int MaxOutputLines = 200;

    private static readonly XNamespace Ns = "http://microsoft.com/schemas/VisualStudio/TeamTest/2010";

    /// <summary>Counts the results. A skipped test fails unless its reason starts with "Needs ".</summary>
    public static TestCounts Read(XDocument trx)
    {
        var names = trx.Descendants(Ns + "UnitTest")
            .DistinctBy(test => (string?)test.Attribute("id"))
            .ToDictionary(test => (string?)test.Attribute("id") ?? "", test => (string?)test.Attribute("name") ?? "");
        var passed = 0;
        List<string> skipped = [];
        List<FailedTest> failures = [];
        foreach (var result in trx.Descendants(Ns + "UnitTestResult"))
        {
            var outcome = (string?)result.Attribute("outcome");
            if (outcome == "Passed")
            {
                passed++;
                continue;
            }

            if (outcome == "NotExecuted" && Message(result) is var reason && reason.StartsWith("Needs ", StringComparison.Ordinal))
            {
                skipped.Add(reason);
                continue;
            }

            var own = (string?)result.Attribute("testName") ?? "";
            var spec = names.GetValueOrDefault((string?)result.Attribute("testId") ?? "", "");
            var name = own.StartsWith("Node ", StringComparison.Ordinal) && spec.Length > 0 ? $"{spec}, {own}" : own;
            failures.Add(new FailedTest(name, Describe(result, outcome)));
        }

        return new TestCounts(passed, skipped, failures);
    }

    private static string Describe(XElement result, string? outcome)
    {
        var message = Message(result);
        if (outcome == "NotExecuted")
            return $"It was skipped (\"{message}\"), and no test may be skipped while it can run.";
        var stack = result.Descendants(Ns + "StackTrace").FirstOrDefault()?.Value.TrimEnd() ?? "";
        var text = string.Join('\n', new[] { message, stack }.Where(part => part.Length > 0));
        // The output has the logs of a test's nodes. A node of a multi-node spec reports nothing else.
        var output = Tail(result.Descendants(Ns + "StdOut").FirstOrDefault()?.Value ?? "");
        if (text.Length == 0) return $"Outcome: {outcome}.\n{output}";
        return output.Length == 0 ? text : $"{text}\nOutput:\n{output}";
    }

    private static string Message(XElement result) =>
        result.Descendants(Ns + "Message").FirstOrDefault()?.Value.Trim(' ', ':', '\r', '\n') ?? "";

    private static string Tail(string output)
    {
        var lines = output.Split('\n').Select(line => line.TrimEnd()).Where(line => line.Length > 0);
        return string.Join('\n', lines.TakeLast(MaxOutputLines));
    }
}
