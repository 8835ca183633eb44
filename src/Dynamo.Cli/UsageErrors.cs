using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Numerics;
using System.Text.RegularExpressions;
using Dynamo.Http;

namespace Dynamo.Cli;

/// <summary>Finds and formats command line errors, with spelling suggestions.</summary>
internal static partial class UsageErrors
{
    /// <summary>Returns the error messages for a command line; none if it can run.</summary>
    public static IReadOnlyList<string> Of(ParseResult parse, IReadOnlyList<string> args)
    {
        var command = parse.CommandResult.Command;
        // Help, the version and completions work on incomplete command lines.
        if (parse.Action is not ParseErrorAction && parse.Action != command.Action) return [];
        if (OptionTakenAsValue(parse, args) is { } mistyped) return [mistyped];
        // Report only the first unmatched token, because it leaves all later ones unmatched too.
        return parse.UnmatchedTokens is [var word, ..] ? [Unknown(command, word)] : [.. parse.Errors.Select(Explain).Distinct()];
    }

    /// <summary>Returns a command's full name, such as <c>dynamo cluster join</c>.</summary>
    public static string FullNameOf(SymbolResult? result)
    {
        List<string> names = [];
        for (; result is not null; result = result.Parent)
            if (result is CommandResult { Command: var command }) names.Insert(0, command is RootCommand ? "dynamo" : command.Name);
        return string.Join(' ', names);
    }

    // The parser takes an unknown option as a value wherever one fits.
    private static string? OptionTakenAsValue(ParseResult parse, IReadOnlyList<string> args)
    {
        var words = args.TakeWhile(static word => word != "--").Where(static word => OptionName().IsMatch(word)).ToList();
        var tokens = parse.Tokens.TakeWhile(static token => token.Type != TokenType.DoubleDash).ToList();
        var positional = parse.CommandResult.Children.OfType<ArgumentResult>().SelectMany(static result => result.Tokens).ToList();
        for (var i = 0; i < tokens.Count; i++)
        {
            var token = tokens[i];
            if (token.Type != TokenType.Argument || !words.Contains(token.Value)) continue;
            if (positional.Exists(other => ReferenceEquals(other, token)))
                return $"{Unknown(parse.CommandResult.Command, token.Value)} To pass it as an argument, put -- before it.";
            // An option's value may start with one hyphen, as patterns and tokens do.
            if (token.Value[1] == '-' && i > 0 && tokens[i - 1] is { Type: TokenType.Option, Value: var option }
                && !parse.UnmatchedTokens.Contains(token.Value))
                return $"{option} requires a value. Write {option}=VALUE if the value starts with --.";
        }

        return null;
    }

    // The parser's own messages name .NET types.
    private static string Explain(ParseError error)
    {
        var result = error.SymbolResult is ArgumentResult { Parent: OptionResult parent } ? parent : error.SymbolResult;
        return result switch
        {
            OptionResult { Implicit: false, Tokens: [], Option: var option } when option.Arity.MinimumNumberOfValues > 0 =>
                $"{option.Name} requires a value.",
            OptionResult { Tokens: [var token], Option: var option } => Malformed(option.Name, option.ValueType, token.Value),
            ArgumentResult { Tokens: [var token], Argument: var argument } =>
                Malformed(argument.Name, argument.ValueType, token.Value),
            _ => null,
        } ?? error.Message;
    }

    private static string? Malformed(string name, Type type, string value)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        var expected = Type.GetTypeCode(type) switch
        {
            TypeCode.Int32 => ExpectedInteger<int>(value),
            TypeCode.Int64 => ExpectedInteger<long>(value),
            TypeCode.UInt64 => ExpectedInteger<ulong>(value),
            TypeCode.Double when !double.TryParse(value, CultureInfo.InvariantCulture, out _) => "a number",
            _ => value.Length == 0 && type.IsAssignableTo(typeof(FileSystemInfo)) ? "a path" : null,
        };
        return expected is null ? null : $"{name} must be {expected}, but is '{value}'.";
    }

    private static string? ExpectedInteger<T>(string value) where T : struct, IBinaryInteger<T>, IMinMaxValue<T> =>
        T.TryParse(value, CultureInfo.InvariantCulture, out _) ? null
        : BigInteger.TryParse(value, CultureInfo.InvariantCulture, out _)
            ? string.Create(CultureInfo.InvariantCulture, $"an integer from {T.MinValue} to {T.MaxValue}")
            : "an integer";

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

    // Matches -x, --name and --name=value, but not -, -5 or prose such as "- milk".
    [GeneratedRegex(@"^--?\p{L}[^\s=:]*(?:[=:]|\z)")]
    private static partial Regex OptionName();
}
