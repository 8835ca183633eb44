using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using Dynamo.Cli.Commands;
using Dynamo.Http;
using Dynamo.Platform;
using Dynamo.Storage;

namespace Dynamo.Cli;

/// <summary>The whole command line: the root, its commands and what happens when it is not understood.</summary>
internal static class CommandLine
{
    private const string Summary = "Talks to a Dynamo key-value cluster, and starts one on this machine.";

    private const string Lesson = """
        A first minute:
          dynamo up                                     start three nodes here; leave it running
          dynamo put carts alice "milk, bread"          store a value under bucket carts, key alice
          dynamo get carts alice                        read it back, byte for byte
          dynamo counter visits home --add 1            count something
          dynamo set add carts bob milk bread           put something into a set
          dynamo status                                 see the nodes, their keys and waiting hints
          dynamo preflist carts alice                   see which nodes hold the key
          dynamo cluster status                         see the membership; 'dynamo cluster --help' changes it

        Everything but 'up' asks one node over HTTP; any node will do. 'dynamo COMMAND --help' has examples.

        Exit codes:
          0  done
          1  the answer is no: not found, refused, or a cluster that did not start
          2  the command line was not understood
          3  no node answered at the address
          4  the node cannot do it now: too few replicas, a time-out, or too many requests
        """;

    /// <summary>Runs one command line.</summary>
    /// <returns>The exit code.</returns>
    public static async Task<int> Run(IReadOnlyList<string> args, Terminal terminal)
    {
        var parse = Parse(args, terminal);
        if (parse.Errors.Count > 0 && parse.Action is ParseErrorAction)
        {
            foreach (var sentence in Slips.Explain(parse))
                await terminal.Error.WriteLineAsync(MaskPasswords(sentence, args));
            await terminal.Error.WriteLineAsync($"'{Slips.NameOf(parse.CommandResult)} --help' explains.");
            return ExitCode.Usage;
        }

        try
        {
            // Termination is left to the system: one request may die at any time, and 'up' listens for signals itself.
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
            // A file that a command was told to read or write; the message names it.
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

    // Every word is its user's: none names a file with more words. /h and /? ask for help where the line says nothing else; a key can be called so.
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
        TeachingHelp.Install(root, Lesson, session.ForNodes);
        root.Options.Add(session.Json);
        foreach (var option in session.ForNodes) root.Options.Add(option);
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

/// <summary>What is said of a command line that is not understood: the first thing that is wrong, and what was probably meant.</summary>
internal static class Slips
{
    /// <summary>A sentence a line.</summary>
    public static IEnumerable<string> Explain(ParseResult parse)
    {
        var command = parse.CommandResult.Command;
        // All that follows the first such word would be called unknown too.
        return parse.UnmatchedTokens is [var word, ..]
            ? [Unknown(command, word)]
            : parse.Errors.Select(static error => error.Message).Distinct();
    }

    /// <summary>A command with those that it belongs to, such as <c>dynamo cluster join</c>.</summary>
    public static string NameOf(SymbolResult? result)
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
            return $"'{word}' is no command of {name}{Meant(word, command.Subcommands.SelectMany(static c => c.Aliases.Append(c.Name)))}";
        // The value after the separator may be a token.
        if (word.Split('=', ':')[0] is ['-', ..] option)
            return $"'{option}' is no option of {name}{Meant(option, Options(command))}";
        var takes = string.Join(' ', command.Arguments.Select(static argument => argument.Name));
        return takes.Length == 0
            ? $"'{word}' is one word too many: {name} takes options alone."
            : $"'{word}' is one word too many: {name} takes {takes}. A text with blanks goes in quotation marks.";
    }

    private static string Meant(string word, IEnumerable<string> known) =>
        Spelling.Nearest(word, known) is { } meant ? $"; did you mean {meant}?" : ".";

    private static IEnumerable<string> Options(Command command)
    {
        var all = command.Options.ToList();
        for (Symbol? at = command; at is not null; at = at.Parents.FirstOrDefault())
            if (at is Command above) all.AddRange(above.Options.Where(static option => option.Recursive));
        return all.Select(static option => option.Name);
    }
}

/// <summary>A command whose --help says more than what its options are.</summary>
/// <param name="name">The word.</param>
/// <param name="summary">One sentence, which its parent's help shows too.</param>
/// <param name="lesson">What to know and examples, shown after the options.</param>
/// <param name="asksNodes">Whether it asks a node; where it does not the help leaves out how nodes are found and let one in.</param>
internal sealed class TaughtCommand(string name, string summary, string lesson, bool asksNodes = true) : Command(name, summary)
{
    public string Lesson { get; } = lesson;

    public bool AsksNodes { get; } = asksNodes;
}

/// <summary>The usual help, then the command's lesson.</summary>
/// <remarks>The description cannot hold the lesson: the parent would print all of it in its list of commands.</remarks>
internal sealed class TeachingHelp(HelpAction usual, string rootLesson, IReadOnlyList<Option> forNodes) : SynchronousCommandLineAction
{
    /// <summary>Makes a root's --help teach.</summary>
    /// <param name="root">The root.</param>
    /// <param name="lesson">Its own lesson.</param>
    /// <param name="forNodes">The options of commands that ask a node.</param>
    public static void Install(RootCommand root, string lesson, IReadOnlyList<Option> forNodes)
    {
        var help = root.Options.OfType<HelpOption>().Single();
        help.Action = new TeachingHelp((HelpAction)help.Action!, lesson, forNodes);
        foreach (var alias in (string[])["/h", "/?"]) help.Aliases.Remove(alias);
    }

    public override int Invoke(ParseResult parseResult)
    {
        if (parseResult.CommandResult.Command is TaughtCommand { AsksNodes: false })
            foreach (var option in forNodes) option.Hidden = true;
        var result = usual.Invoke(parseResult);
        var lesson = parseResult.CommandResult.Command switch
        {
            RootCommand => rootLesson,
            TaughtCommand taught => taught.Lesson,
            _ => null,
        };
        if (lesson is not null) parseResult.InvocationConfiguration.Output.WriteLine(lesson);
        return result;
    }
}
