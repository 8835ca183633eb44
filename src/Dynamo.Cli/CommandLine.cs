using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using Dynamo.Cli.Commands;
using Dynamo.Http;
using Dynamo.Platform;
using Dynamo.Storage;

namespace Dynamo.Cli;

/// <summary>The entry point: builds the command tree, runs a command and maps errors to exit codes.</summary>
internal static class CommandLine
{
    private const string Summary = "Query and administer a Dynamo key-value cluster, or start one on this machine.";

    private const string Details = """
        Getting started:
          dynamo up                                     start three local nodes; leave it running
          dynamo put carts alice "milk, bread"          store a value under bucket carts, key alice
          dynamo get carts alice                        read it back
          dynamo counter visits home --add 1            increment a counter
          dynamo set add carts bob milk bread           add elements to a set
          dynamo status                                 show the nodes, their keys and pending hints
          dynamo preflist carts alice                   show which nodes store the key
          dynamo cluster status                         show the membership; see 'dynamo cluster --help' to change it

        Most commands send HTTP requests to the node at --url, which can be any node. 'dynamo COMMAND --help' has examples.

        Exit codes:
          0  success
          1  failure: not found, rejected, or the cluster did not start
          2  invalid command line
          3  no node responded at the address
          4  temporarily unavailable: too few replicas, a timeout, or overload
        """;

    /// <summary>Runs one command line.</summary>
    /// <returns>The exit code.</returns>
    public static async Task<int> Run(IReadOnlyList<string> args, Terminal terminal)
    {
        var parse = Parse(args, terminal);
        if (parse.Errors.Count > 0 && parse.Action is ParseErrorAction)
        {
            foreach (var message in UsageErrors.Explain(parse))
                await terminal.Error.WriteLineAsync(MaskPasswords(message, args));
            await terminal.Error.WriteLineAsync($"See '{UsageErrors.FullNameOf(parse.CommandResult)} --help'.");
            return ExitCode.Usage;
        }

        try
        {
            // Keep the default signal handling: a request is safe to abort, and 'up' handles signals itself.
            return await parse.InvokeAsync(new InvocationConfiguration
            {
                Output = terminal.Text,
                Error = terminal.Error,
                EnableDefaultExceptionHandler = false,
                ProcessTerminationTimeout = null,
            });
        }
        catch (CommandFailure failure)
        {
            await terminal.Error.WriteLineAsync(MaskPasswords(failure.Message, OptionValues(parse)));
            return failure.ExitCode;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or StorageOpenException)
        {
            // A file named on the command line cannot be read or written. The message includes its path.
            await terminal.Error.WriteLineAsync(MaskPasswords(fault.Message, OptionValues(parse)));
            return ExitCode.Failure;
        }
    }

    // Errors quote what was typed, and a malformed URL can end up in any of them, for example as a file name.
    private static string MaskPasswords(string message, IEnumerable<string> typed) =>
        typed.Aggregate(message, UrlCredentials.Mask);

    // Positional arguments are left alone: a key such as sip:alice@example.org must be reported as it is.
    private static IEnumerable<string> OptionValues(ParseResult parse) => parse.CommandResult.Children
        .OfType<OptionResult>().SelectMany(static option => option.Tokens).Select(static token => token.Value);

    // Keys may look like @file, /h or /?. Response files are therefore disabled, and /h and /? request help only
    // if the command line is otherwise invalid.
    private static ParseResult Parse(IReadOnlyList<string> args, Terminal terminal)
    {
        var literal = new ParserConfiguration { ResponseFileTokenReplacer = null };
        var parse = Root(terminal).Parse(args, literal);
        return parse.Errors.Count > 0 && args is [.., "/h" or "/?"] ? Root(terminal).Parse([.. args.SkipLast(1), "--help"], literal) : parse;
    }

    private static RootCommand Root(Terminal terminal)
    {
        var root = new RootCommand(Summary);
        var session = new Session(terminal);
        DetailedHelpAction.Install(root, Details, session.ConnectionOptions);
        root.Options.Add(session.Json);
        foreach (var option in session.ConnectionOptions) root.Options.Add(option);
        root.Subcommands.Add(UpCommand.Create(session));
        root.Subcommands.Add(GetCommand.Create(session));
        root.Subcommands.Add(PutCommand.Create(session));
        root.Subcommands.Add(DeleteCommand.Create(session));
        root.Subcommands.Add(CounterCommand.Create(session));
        root.Subcommands.Add(SetCommand.Create(session));
        root.Subcommands.Add(MapCommand.Create(session));
        root.Subcommands.Add(StatusCommand.Create(session));
        root.Subcommands.Add(ClusterCommand.Create(session));
        root.Subcommands.Add(LinkCommand.Create(session));
        root.Subcommands.Add(RingCommand.Create(session));
        root.Subcommands.Add(PreflistCommand.Create(session));
        root.Subcommands.Add(KeysCommand.Create(session));
        root.Subcommands.Add(FindCommand.Create(session));
        root.Subcommands.Add(BucketsCommand.Create(session));
        root.Subcommands.Add(PropsCommand.Create(session));
        root.Subcommands.Add(BucketTypeCommand.Create(session));
        root.Subcommands.Add(SettingsCommand.Create(session));
        root.Subcommands.Add(RepairCommand.Create(session));
        root.Subcommands.Add(BackupCommand.Create(session));
        root.Subcommands.Add(RestoreCommand.Create(session));
        root.Subcommands.Add(CompactCommand.Create(session));
        root.Subcommands.Add(CopyCommand.Create(session));
        root.Subcommands.Add(DoctorCommand.Create(session));
        root.Subcommands.Add(CompletionCommand.Create(session));
        root.Subcommands.Add(SimulateCommand.Create(session));
        root.Subcommands.Add(PaperCommand.Create(session));
        root.Subcommands.Add(CertificatesCommand.Create(session));
        root.Subcommands.Add(BenchCommand.Create(session));
        return root;
    }
}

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

/// <summary>A command whose <c>--help</c> ends with details and examples.</summary>
/// <param name="name">The command's name.</param>
/// <param name="summary">A one-line description, also shown in the parent's help.</param>
/// <param name="details">The text shown after the options.</param>
/// <param name="contactsNodes">Whether the command contacts a node. If not, its help omits the connection options.</param>
internal sealed class DocumentedCommand(string name, string summary, string details, bool contactsNodes = true) : Command(name, summary)
{
    public string Details { get; } = details;

    public bool ContactsNodes { get; } = contactsNodes;
}

/// <summary>Prints the standard help, followed by the command's details and examples.</summary>
/// <remarks>The details cannot go in the description, which the parent prints in its list of commands.</remarks>
internal sealed class DetailedHelpAction(HelpAction standardHelp, string rootDetails, IReadOnlyList<Option> connectionOptions) : SynchronousCommandLineAction
{
    /// <summary>Replaces the root command's help action.</summary>
    public static void Install(RootCommand root, string details, IReadOnlyList<Option> connectionOptions)
    {
        var help = root.Options.OfType<HelpOption>().Single();
        help.Action = new DetailedHelpAction((HelpAction)help.Action!, details, connectionOptions);
        foreach (var alias in (string[])["/h", "/?"]) help.Aliases.Remove(alias);
    }

    public override int Invoke(ParseResult parseResult)
    {
        if (parseResult.CommandResult.Command is DocumentedCommand { ContactsNodes: false })
            foreach (var option in connectionOptions) option.Hidden = true;
        var result = standardHelp.Invoke(parseResult);
        var details = parseResult.CommandResult.Command switch
        {
            RootCommand => rootDetails,
            DocumentedCommand documented => documented.Details,
            _ => null,
        };
        if (details is not null) parseResult.InvocationConfiguration.Output.WriteLine(details);
        return result;
    }
}
