using System.Text.RegularExpressions;

namespace Dynamo.Docs.Tests;

/// <summary>A command in a <c>console</c> block, and the output that is printed below it.</summary>
/// <param name="Command">The command, without its prompt.</param>
/// <param name="Output">The output, in which <c>...</c> stands for any text.</param>
internal sealed partial record TutorialStep(string Command, string Output)
{
    /// <summary>Returns the steps of a page, in order.</summary>
    public static List<TutorialStep> Parse(string page) =>
    [
        .. from block in Block().Matches(page.ReplaceLineEndings("\n"))
           from step in Step().Matches(block.Groups[1].Value)
           select new TutorialStep(step.Groups["command"].Value, step.Groups["output"].Value),
    ];

    /// <summary>Returns whether an actual output fits the printed one.</summary>
    public bool Matches(string actual)
    {
        var parts = Output.Split("...").Select(static part => Regex.Escape(Normalize(part)));
        return Regex.IsMatch(Normalize(actual), $"^{string.Join(".*", parts)}$");
    }

    private static string Normalize(string text) => Spaces().Replace(text, " ").Trim();

    [GeneratedRegex(@"^```console\n(.*?)^```", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex Block();

    [GeneratedRegex(@"^\$ (?<command>(?:.*\\\n)*.*)\n(?<output>(?:(?!\$ ).*\n)*)", RegexOptions.Multiline)]
    private static partial Regex Step();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
