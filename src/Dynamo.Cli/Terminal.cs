using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Dynamo.Cli.Commands;
using Dynamo.Platform;
using Spectre.Console;

namespace Dynamo.Cli;

/// <summary>A command's standard output, standard error, environment and clock.</summary>
internal sealed class Terminal
{
    // One object per line, and text stays readable: the output goes to a terminal or a program, never into a web page.
    private static readonly JsonSerializerOptions JsonStyle = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        // An item's 32 levels of nesting take twice as many in JSON.
        MaxDepth = 256,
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

    /// <summary>The clock that becomes the <see cref="CommandClock"/>.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Returns whether the reader of standard output has closed it.</summary>
    public Func<bool> IsOutputClosed { get; init; } = static () => false;

    /// <summary>Returns an environment variable, trimmed by <see cref="Files.Trim"/>; null if unset or empty.</summary>
    public string? Variable(string name) => Files.Trim(Environment(name) ?? "") is { Length: > 0 } set ? set : null;

    /// <summary>Returns the terminal of this process.</summary>
    public static Terminal Standard() =>
        new(UnicodeConsole.OpenOutput(), Console.Error, interactive: !Console.IsOutputRedirected)
        {
            IsOutputClosed = StandardOutput.IsClosed,
        };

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
