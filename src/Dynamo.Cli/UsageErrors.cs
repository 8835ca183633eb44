using System.CommandLine;
using System.CommandLine.Parsing;
using Dynamo.Http;

namespace Dynamo.Cli;

/// <summary>Formats command line errors, with spelling suggestions.</summary>
internal static class UsageErrors
{
    /// <summary>Returns the error messages for a failed parse.</summary>
    public static IEnumerable<string> Explain(ParseResult parse)
    {
        var command = parse.CommandResult.Command;
        // Report only the first unmatched token, because it leaves all later ones unmatched too.
        return parse.UnmatchedTokens is [var word, ..]
            ? [Unknown(command, word)]
            : parse.Errors.Select(static error => error.Message).Distinct();
    }

    /// <summary>Returns a command's full name, such as <c>dynamo cluster join</c>.</summary>
    public static string FullNameOf(SymbolResult? result)
    {
        List<string> names = [];
        for (; result is not null; result = result.Parent)
            if (result is CommandResult { Command: var command }) names.Insert(0, command is RootCommand ? "dynamo" : command.Name);
        return string.Join(' ', names);
    }

    private static string Unknown(Command command, string word)
    {
        var name = command is RootCommand ? "dynamo" : command.Name;
        if (command.Subcommands.Count > 0 && !word.StartsWith('-'))
            return $"'{word}' is not a {name} command{Suggestion(word, command.Subcommands.SelectMany(static c => c.Aliases.Append(c.Name)))}";
        // Do not echo the value after the separator: it may be a secret.
        if (word.Split('=', ':')[0] is ['-', ..] option)
            return $"'{option}' is not an option of {name}{Suggestion(option, Options(command))}";
        var arguments = string.Join(' ', command.Arguments.Select(static argument => argument.Name));
        return arguments.Length == 0
            ? $"Unexpected argument '{word}': {name} takes only options."
            : $"Unexpected argument '{word}': {name} takes {arguments}. Quote values that contain spaces.";
    }

    private static string Suggestion(string word, IEnumerable<string> known) =>
        Spelling.Nearest(word, known) is { } nearest ? $"; did you mean {nearest}?" : ".";

    private static IEnumerable<string> Options(Command command)
    {
        var all = command.Options.ToList();
        for (Symbol? at = command; at is not null; at = at.Parents.FirstOrDefault())
            if (at is Command above) all.AddRange(above.Options.Where(static option => option.Recursive));
        return all.SelectMany(static option => option.Aliases
            .Where(static alias => alias.StartsWith("--", StringComparison.Ordinal)).Prepend(option.Name));
    }
}
