using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Dynamo.Cli.Commands;
using Dynamo.Cli.Http;
using Dynamo.Platform;
using Spectre.Console;

namespace Dynamo.Cli;

/// <summary>A command's standard output, standard error and environment.</summary>
internal sealed class Terminal
{
    // One object per line, and text stays readable: the output goes to a terminal or a program, never into a web page.
    private static readonly JsonSerializerOptions JsonStyle = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly Stream _output;

    public Terminal(Stream output, TextWriter error, bool interactive)
    {
        _output = output;
        Error = error;
        IsInteractive = interactive;
        Text = new StreamWriter(output, new UTF8Encoding(false)) { AutoFlush = true, NewLine = "\n" };
        Pretty = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Out = new AnsiConsoleOutput(Text),
            Ansi = interactive ? AnsiSupport.Detect : AnsiSupport.No,
            ColorSystem = interactive ? ColorSystemSupport.Detect : ColorSystemSupport.NoColors,
            // Animate progress bars only on a terminal.
            Interactive = interactive ? InteractionSupport.Yes : InteractionSupport.No,
        });
        // A file or a pipe has no width, and a table squeezed into 80 columns would break its addresses apart.
        Pretty.Profile.Width = interactive ? Math.Max(40, Console.WindowWidth) : 200;
    }

    /// <summary>Standard output as text, flushed after every write.</summary>
    public TextWriter Text { get; }

    /// <summary>Standard error.</summary>
    public TextWriter Error { get; }

    /// <summary>Tables and colours on standard output.</summary>
    public IAnsiConsole Pretty { get; }

    /// <summary>Whether the output is a terminal, which enables colours and a newline after raw values.</summary>
    public bool IsInteractive { get; }

    /// <summary>The lookup function for environment variables.</summary>
    public Func<string, string?> Environment { get; init; } = System.Environment.GetEnvironmentVariable;

    /// <summary>Returns an environment variable, trimmed by <see cref="Files.Trim"/>; null if unset or empty.</summary>
    public string? Variable(string name) => Files.Trim(Environment(name) ?? "") is { Length: > 0 } set ? set : null;

    /// <summary>Returns the terminal of this process.</summary>
    public static Terminal Standard() =>
        new(Console.OpenStandardOutput(), Console.Error, interactive: !Console.IsOutputRedirected);

    /// <summary>Writes a value as it is, so that it can be piped into a file.</summary>
    public void Raw(ReadOnlySpan<byte> value)
    {
        _output.Write(value);
        if (IsInteractive) _output.Write("\n"u8);
        _output.Flush();
    }

    /// <summary>Writes one JSON document on one line; names become snake_case.</summary>
    public void Json<T>(T document) => Text.WriteLine(JsonSerializer.Serialize(document, JsonStyle));
}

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
    public Option<string?> BucketType { get; } = new("--type")
    {
        Description = "The bucket's type; see 'dynamo bucket-type'.",
        HelpName = "TYPE",
    };

    /// <summary>The options for the node's address, authentication and TLS.</summary>
    public IReadOnlyList<Option> ConnectionOptions => [Url, .. _access.All];

    /// <summary>Returns whether <c>--json</c> was given.</summary>
    public bool WantsJson(ParseResult parse) => parse.GetValue(Json);

    /// <summary>Returns the credentials and TLS settings.</summary>
    /// <exception cref="CommandFailure">The token file or CA file cannot be used.</exception>
    public NodeAccess Access(ParseResult parse) => _access.Read(parse);

    /// <summary>Reads an option's HTTP address.</summary>
    public static Uri Address(ArgumentResult result) => Parse(Files.Trim(result.Tokens[0].Value), result);

    /// <summary>Sets a command's action, which receives a client for the node at <c>--url</c>.</summary>
    public void Bind(Command command, Func<ParseResult, NodeClient, CancellationToken, Task<int>> action)
    {
        if (command.Arguments.Any(static argument => argument.Name == KeyArguments.BucketName)) command.Options.Add(BucketType);
        command.SetAction(async (parse, cancel) =>
        {
            using var node = new NodeClient(parse.GetValue(Url)!, Access(parse)) { BucketType = parse.GetValue(BucketType) };
            return await action(parse, node, cancel);
        });
    }

    private static NodeUrl Parse(string text, ArgumentResult result)
    {
        if (Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https") return new NodeUrl(url);
        result.AddError($"'{UrlCredentials.Mask(text)}' is not an HTTP address such as {DefaultUrl}.");
        return null!;
    }
}

/// <summary>The exit codes, as listed by <c>dynamo --help</c>.</summary>
internal static class ExitCode
{
    /// <summary>The command succeeded.</summary>
    public const int Success = 0;

    /// <summary>The item was not found, the request was rejected, or the cluster did not start.</summary>
    public const int Failure = 1;

    /// <summary>The command line is invalid.</summary>
    public const int Usage = 2;

    /// <summary>No node responded at the address.</summary>
    public const int Unreachable = 3;

    /// <summary>The request failed temporarily: too few replicas, a timeout, or overload.</summary>
    public const int Unavailable = 4;
}

/// <summary>An error that ends a command with an exit code and a message on standard error.</summary>
internal sealed class CommandFailure(int exitCode, string message) : Exception(message)
{
    public int ExitCode { get; } = exitCode;

    /// <summary>Whether a node other than the expected one responded.</summary>
    public bool IsWrongNode { get; init; }
}
