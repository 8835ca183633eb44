using System.CommandLine;
using System.CommandLine.Parsing;
using Dynamo.Cli.Commands;
using Dynamo.Cli.Http;
using Dynamo.Platform;

namespace Dynamo.Cli;

/// <summary>The state shared by all commands: the terminal and the global options.</summary>
internal sealed class Session(Terminal terminal)
{
    private const string DefaultUrl = "http://127.0.0.1:8098";

    private readonly AccessOptions _access = new(terminal, "--", "DYNAMO_", isRecursive: true);

    public Terminal Terminal { get; } = terminal;

    /// <summary>The address of the node to contact.</summary>
    public Option<Uri> Url { get; } = new("--url")
    {
        Description = "The HTTP address of any node. DYNAMO_URL overrides the default.",
        HelpName = "URL",
        Recursive = true,
        DefaultValueFactory = result => Parse(terminal.Variable("DYNAMO_URL") ?? DefaultUrl, result),
        CustomParser = Address,
    };

    /// <summary>Whether to print JSON instead of text.</summary>
    public Option<bool> Json { get; } = new("--json")
    {
        Description = "Print one JSON document on one line instead of text.",
        Recursive = true,
    };

    /// <summary>The bucket type, for commands that take a bucket.</summary>
    public Option<string?> BucketType { get; } = Valued<string?>(
        "--type", "TYPE", "The bucket's type, or TYPE:sorted for a sorted bucket; see 'dynamo bucket-type'.");

    /// <summary>The options for the node's address, authentication and TLS.</summary>
    public IReadOnlyList<Option> ConnectionOptions => [Url, .. _access.All];

    /// <summary>Returns whether <c>--json</c> was given.</summary>
    public bool WantsJson(ParseResult parse) => parse.GetValue(Json);

    /// <summary>Prints a command's result as JSON or as text, and returns <see cref="ExitCode.Success"/>.</summary>
    public int Print<T>(ParseResult parse, T document, Action printText)
    {
        if (WantsJson(parse)) Terminal.Json(document);
        else printText();
        return ExitCode.Success;
    }

    /// <inheritdoc cref="Print{T}(ParseResult, T, Action)"/>
    public int Print<T>(ParseResult parse, T document, string line) =>
        Print(parse, document, () => Terminal.Text.WriteLine(line));

    /// <summary>Returns the credentials and TLS settings.</summary>
    /// <exception cref="CommandFailure">The token file or CA file cannot be used.</exception>
    public NodeAccess Access(ParseResult parse) => _access.Read(parse);

    /// <summary>Returns the start of a command line that reaches the same node as the current one.</summary>
    public string CommandPrefix(ParseResult parse) =>
        _access.CommandPrefix(parse, parse.GetResult(Url) is { Implicit: false } ? parse.GetValue(Url) : null);

    /// <summary>Reads an option's HTTP address.</summary>
    public static Uri Address(ArgumentResult result) => Parse(Files.Trim(result.Tokens[0].Value), result);

    /// <summary>Sets a command's action, which receives a client for the node at <c>--url</c>.</summary>
    /// <returns>The command.</returns>
    public T Bind<T>(T command, Func<ParseResult, NodeClient, CancellationToken, Task<int>> action) where T : Command
    {
        if (command.Arguments.Any(static argument => argument.Name == KeyArguments.BucketName)) command.Options.Add(BucketType);
        command.SetAction(async (parse, cancel) =>
        {
            using var node = new NodeClient(parse.GetValue(Url)!, Access(parse))
            {
                BucketType = parse.GetValue(BucketType),
            };
            return await action(parse, node, cancel);
        });
        return command;
    }

    private static NodeUrl Parse(string text, ArgumentResult result)
    {
        if (Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https") return new NodeUrl(url);
        result.AddError($"'{UrlCredentials.Mask(text)}' is not an HTTP address such as {DefaultUrl}.");
        return null!;
    }
}
