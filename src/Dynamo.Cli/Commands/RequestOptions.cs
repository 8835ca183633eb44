using System.CommandLine;
using System.Globalization;
using Dynamo.Core;
using Dynamo.Http;

namespace Dynamo.Cli.Commands;

/// <summary>The options that override a bucket's properties for one request.</summary>
internal sealed class RequestOptions
{
    private const string Sizes = "a number, quorum, all, one or default";

    private readonly List<(string Parameter, Option<string?> Option)> _options = [];

    private RequestOptions(Command command, params (string Name, string Kind, string Description)[] options)
    {
        foreach (var (name, kind, description) in options)
        {
            var option = new Option<string?>(name) { Description = description, HelpName = kind };
            option.Validators.Add(result =>
            {
                if (result.Tokens is [var token] && Expected(kind, Files.Trim(token.Value)) is { } expected)
                    result.AddError($"{name} must be {expected}, but is '{token.Value}'.");
            });
            command.Options.Add(option);
            _options.Add((name.TrimStart('-').Replace('-', '_'), option));
        }
    }

    /// <summary>Adds the options of a get.</summary>
    public static RequestOptions ForGet(Command command) => new(
        command,
        ("--r", "SIZE", $"Replicas that must respond: {Sizes}."),
        ("--pr", "SIZE", $"Primaries that must respond: {Sizes}."),
        ("--notfound-ok", "BOOL", "Whether a replica without the key counts toward the quorum."),
        ("--basic-quorum", "BOOL", "With --notfound-ok false: stop once a quorum has found nothing."),
        ("--timeout", "MS", "Give up after this many milliseconds."));

    /// <summary>Adds the options of a put.</summary>
    public static RequestOptions ForPut(Command command) => new(
        command,
        ("--w", "SIZE", $"Replicas that must acknowledge: {Sizes}."),
        ("--dw", "SIZE", $"Replicas that must write it to disk: {Sizes}."),
        ("--pw", "SIZE", $"Primaries that must acknowledge: {Sizes}."),
        ("--timeout", "MS", "Give up after this many milliseconds."));

    /// <summary>Adds the options of a delete.</summary>
    public static RequestOptions ForDelete(Command command) => new(
        command,
        ("--r", "SIZE", $"Replicas that must respond to the read before the delete: {Sizes}."),
        ("--pr", "SIZE", $"Primaries that must respond: {Sizes}."),
        ("--w", "SIZE", $"Replicas that must acknowledge: {Sizes}."),
        ("--dw", "SIZE", $"Replicas that must write it to disk: {Sizes}."),
        ("--pw", "SIZE", $"Primaries that must acknowledge: {Sizes}."),
        ("--timeout", "MS", "Give up after this many milliseconds."));

    /// <summary>Adds the options for reading and incrementing a counter.</summary>
    public static RequestOptions ForCounter(Command command) => new(
        command,
        ("--r", "SIZE", $"Replicas that must respond to a read: {Sizes}."),
        ("--pr", "SIZE", $"Primaries that must respond: {Sizes}."),
        ("--w", "SIZE", $"Replicas that must acknowledge an increment: {Sizes}."),
        ("--dw", "SIZE", $"Replicas that must write it to disk: {Sizes}."),
        ("--pw", "SIZE", $"Primaries that must acknowledge: {Sizes}."),
        ("--timeout", "MS", "Give up after this many milliseconds."));

    /// <summary>Returns the query string, including its question mark; "" if there are no parameters.</summary>
    public string Query(ParseResult parse, params string[] extra)
    {
        var parts = _options
            .Select(o => (o.Parameter, Value: parse.GetValue(o.Option)))
            .Where(o => o.Value is not null)
            .Select(o => $"{o.Parameter}={Uri.EscapeDataString(Files.Trim(o.Value!))}")
            .Concat(extra)
            .ToList();
        return parts.Count == 0 ? "" : "?" + string.Join('&', parts);
    }

    // Returns the accepted forms if a value is malformed. The node checks ranges, which depend on the bucket.
    private static string? Expected(string kind, string value) => kind switch
    {
        "SIZE" => QuorumSize.TryParse(value, out _) ? null : Sizes,
        "BOOL" => OperationQuery.ReadFlag(value) is null ? "true or false" : null,
        _ => ulong.TryParse(value, CultureInfo.InvariantCulture, out _) ? null : "a number of milliseconds",
    };
}
