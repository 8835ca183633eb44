using System.Text.RegularExpressions;

namespace Dynamo.Cli.Tests;

/// <summary>Splits a shell command line as a POSIX shell does, without expansions.</summary>
internal static partial class ShellLine
{
    /// <summary>Returns the arguments of each <c>dynamo</c> command in a pipeline or list.</summary>
    public static IEnumerable<string[]> Commands(string line)
    {
        List<List<string>> commands = [[]];
        foreach (var word in Word().Matches(line).Select(static match => match.Value).TakeWhile(static word => word != "#"))
        {
            if (word is "&&" or "||" or "|" or ">" or "&") commands.Add([]);
            else commands[^1].Add(Quoted().Replace(word, "${text}"));
        }

        return commands.Where(static words => words is ["dynamo", ..]).Select(static words => words.Skip(1).ToArray());
    }

    [GeneratedRegex("""(?:'[^']*'|"[^"]*"|\\.|\S)+""")]
    private static partial Regex Word();

    [GeneratedRegex("""'(?<text>[^']*)'|"(?<text>[^"]*)"|\\(?<text>.)""")]
    private static partial Regex Quoted();
}
