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

/// <summary>Where a command writes: bytes and lines to standard output, sentences to standard error.</summary>
internal sealed class Terminal
{
    // One object per line, and text stays readable: the output goes to a terminal or a program, never into a web page.
    private static readonly JsonSerializerOptions JsonStyle = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly Stream _output;

    /// <param name="output">Standard output.</param>
    /// <param name="error">Standard error.</param>
    /// <param name="interactive">Whether a person sees it: then there are colours, and a value ends its line.</param>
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
            // Progress bars move only where somebody watches.
            Interactive = interactive ? InteractionSupport.Yes : InteractionSupport.No,
        });
        // A file or a pipe has no width, and a table squeezed into 80 columns would break its addresses apart.
        Pretty.Profile.Width = interactive ? Math.Max(40, Console.WindowWidth) : 200;
    }

    /// <summary>Standard output as text; every line is on its way at once.</summary>
    public TextWriter Text { get; }

    /// <summary>Standard error.</summary>
    public TextWriter Error { get; }

    /// <summary>Tables and colours on standard output.</summary>
    public IAnsiConsole Pretty { get; }

    /// <summary>Whether a person sees the output.</summary>
    public bool IsInteractive { get; }

    /// <summary>The variables of the environment, by name.</summary>
    public Func<string, string?> Environment { get; init; } = System.Environment.GetEnvironmentVariable;

    /// <summary>A variable without what editors and shells leave about it: <see cref="Files.Tidy"/>; null when it is not set or empty.</summary>
    public string? Variable(string name) => Files.Tidy(Environment(name) ?? "") is { Length: > 0 } set ? set : null;

    /// <summary>The process's own terminal.</summary>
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

/// <summary>What every command shares: the terminal, and the options that stand on the root.</summary>
internal sealed class Session(Terminal terminal)
{
    private const string DefaultUrl = "http://127.0.0.1:8098";

    private readonly AccessOptions _access = new(terminal, "--", "DYNAMO_", isRecursive: true);

    public Terminal Terminal { get; } = terminal;

    /// <summary>The node to ask.</summary>
    public Option<Uri> Url { get; } = new("--url")
    {
        Description = "The HTTP address of any node; the environment's DYNAMO_URL sets another default.",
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

    /// <summary>The type of the bucket that a command names.</summary>
    public Option<string?> BucketType { get; } = new("--type")
    {
        Description = "The bucket's type; see 'dynamo bucket-type'.",
        HelpName = "TYPE",
    };

    /// <summary>How nodes are found and let one in.</summary>
    public IReadOnlyList<Option> ForNodes => [Url, .. _access.All];

    /// <summary>Whether JSON was asked for.</summary>
    public bool WantsJson(ParseResult parse) => parse.GetValue(Json);

    /// <summary>How the nodes let one in, and how one knows them.</summary>
    /// <exception cref="CommandFailure">A file that was named cannot be used.</exception>
    public NodeAccess Access(ParseResult parse) => _access.Read(parse);

    /// <summary>Reads an option's HTTP address.</summary>
    public static Uri Address(ArgumentResult result) => Parse(Files.Tidy(result.Tokens[0].Value), result);

    /// <summary>Lets a command ask the node of --url.</summary>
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

/// <summary>What the tool's exit codes mean; the root's --help lists them.</summary>
internal static class ExitCode
{
    /// <summary>Done.</summary>
    public const int Success = 0;

    /// <summary>The answer is no: not found, refused by the node, or a cluster that did not start.</summary>
    public const int Failure = 1;

    /// <summary>The command line was not understood.</summary>
    public const int Usage = 2;

    /// <summary>No node answered at the address.</summary>
    public const int Unreachable = 3;

    /// <summary>The node answered that it cannot do it now: too few replicas, a time-out, or too much to do.</summary>
    public const int Unavailable = 4;
}

/// <summary>Ends a command with an exit code and one sentence on standard error.</summary>
internal sealed class CommandFailure(int exitCode, string sentence) : Exception(sentence)
{
    public int ExitCode { get; } = exitCode;

    /// <summary>Whether another node than the one that is meant has answered.</summary>
    public bool IsOfAnother { get; init; }
}
