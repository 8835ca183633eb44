using System.CommandLine;
using System.CommandLine.Parsing;
using Dynamo.Platform;
using Dynamo.Storage;

namespace Dynamo.Cli;

/// <summary>The entry point: builds the command tree, runs a command and maps errors to exit codes.</summary>
internal static partial class CommandLine
{
    private const string Summary = "Query and administer a Dynamo key-value cluster, or start one on this machine.";

    private const string Details = """
        Getting started:
          dynamo up                                     start three local nodes; leave it running
          dynamo local                                  start only a DynamoDB endpoint, for tests
          dynamo put carts alice "milk, bread"          store a value under bucket carts, key alice
          dynamo get carts alice                        read it back
          dynamo counter visits home --add 1            increment a counter
          dynamo set add carts bob milk bread           add elements to a set
          dynamo tables                                 list the DynamoDB tables; 'dynamo sql' queries them
          dynamo status                                 show the nodes, their keys and pending hints
          dynamo top                                    show hot keys, busy callers and slow requests
          dynamo preflist carts alice                   show which nodes store the key
          dynamo cluster status                         show the membership; see 'dynamo cluster --help' to change it

        Most commands send HTTP requests to the node at --url, which can be any node. 'dynamo COMMAND --help' has examples.
        Put -- before arguments that start with a hyphen. Negative numbers do not need it.

        Exit codes:
          0  success
          1  failure: not found, rejected, or the cluster did not start
          2  invalid command line
          3  no node responded at the address
          4  temporarily unavailable: too few replicas, a timeout, or overload
          5  the condition of a write to a consistent bucket failed
          6  the outcome of a write to a consistent bucket is unknown
        """;

    /// <summary>Runs one command line.</summary>
    /// <returns>The exit code.</returns>
    public static async Task<int> Run(IReadOnlyList<string> args, Terminal terminal)
    {
        Time = terminal.Time;
        var parse = Parse(args, Root(terminal));
        if (UsageErrors.Of(parse, args) is { Count: > 0 } errors)
        {
            foreach (var message in errors) await terminal.Error.WriteLineAsync(MaskPasswords(message, args));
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

    /// <summary>Parses a command line without running it.</summary>
    public static ParseResult Parse(IReadOnlyList<string> args, RootCommand root)
    {
        var parse = ParseInTwoPasses(root, args);
        // Keys may look like /h or /?, so these request help only if the command line is otherwise invalid.
        return parse.Errors.Count > 0 && args is [.., "/h" or "/?"]
            ? ParseInTwoPasses(root, [.. args.SkipLast(1), "--help"])
            : parse;
    }

    /// <summary>Returns a command and all commands below it.</summary>
    public static IEnumerable<Command> Tree(Command command) => command.Subcommands.SelectMany(Tree).Prepend(command);

    // A command's validators read option values, which throws if one is missing or malformed. They therefore run in a
    // second pass, once every value is known to convert.
    private static ParseResult ParseInTwoPasses(RootCommand root, IReadOnlyList<string> args)
    {
        // Arguments may look like response files (@name) or bundled options (-05, -hot).
        var literal = new ParserConfiguration { ResponseFileTokenReplacer = null, EnablePosixBundling = false };
        var validators = Tree(root).Select(static command => (command, command.Validators.ToList())).ToList();
        foreach (var (command, _) in validators) command.Validators.Clear();
        var parse = root.Parse(args, literal);
        foreach (var (command, own) in validators) command.Validators.AddRange(own);
        return parse.Errors.Count > 0 || parse.Action != parse.CommandResult.Command.Action ? parse : root.Parse(args, literal);
    }

    /// <summary>Builds the command tree.</summary>
    public static RootCommand Root(Terminal terminal)
    {
        var root = new RootCommand(Summary);
        var session = new Session(terminal);
        var groups = Commands(session);
        var details = $"{string.Join<CommandGroup>('\n', groups)}\n{Details}";
        DetailedHelpAction.Install(root, details, session.ConnectionOptions);
        root.Options.Add(session.Json);
        foreach (var option in session.ConnectionOptions) root.Options.Add(option);
        foreach (var command in groups.SelectMany(static group => group.Commands)) root.Subcommands.Add(command);
        return root;
    }
}
