using System.CommandLine;
using System.Text;
using Dynamo.Cli.Http;
using Dynamo.Http;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

/// <summary><c>dynamo get</c>.</summary>
internal static class GetCommand
{
    private const string Summary = "Print a key's value.";

    private const string Details = """
        A single value is printed byte for byte. If concurrent writes have created siblings, all are listed, with the
        context to pass to a put or delete that replaces them. Exit code 1 means that the key has no value.

        Examples:
          dynamo get carts alice
          dynamo get carts alice --context-file ctx && dynamo put carts alice "merged" --context-file ctx
          dynamo get photos cat --sibling 2 > cat.jpg
        """;

    public static Command Create(Session session)
    {
        var bucket = KeyArguments.Bucket();
        var key = KeyArguments.Key();
        var sibling = new Option<int?>("--sibling")
        {
            Description = "Print only this sibling, counting from 1.",
            HelpName = "N",
        };
        var contextFile = KeyArguments.ContextFile("Write the context to this file, for a later put or delete.");
        var command = new DocumentedCommand("get", Summary, Details) { bucket, key, sibling, contextFile };
        var options = RequestOptions.ForGet(command);
        session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k) = (parse.GetValue(bucket)!, parse.GetValue(key)!);
            var response = await node.Get(b, k, options.Query(parse), cancel);
            if (parse.GetValue(contextFile) is { } file && response.Context is not null)
                Files.WriteText(file, response.Context + "\n");
            if (response.Values.Count == 0) return NotFound(session, parse, b, k, response);
            if (parse.GetValue(sibling) is { } number) response = SelectSibling(response, number);
            if (session.WantsJson(parse)) session.Terminal.Json(ValueOutput.Document(b, k, response));
            else ValueOutput.Show(session.Terminal, response);
            return ExitCode.Success;
        });
        return command;
    }

    private static int NotFound(Session session, ParseResult parse, string bucket, string key, KeyResponse response)
    {
        if (session.WantsJson(parse))
            session.Terminal.Json(
                new { Bucket = bucket, Key = key, response.Context, response.Deleted, Siblings = Array.Empty<object>() });
        var reason = response.Deleted ? ": it was deleted" : "";
        throw new CommandFailure(ExitCode.Failure, $"{bucket}/{key} is not found{reason}.");
    }

    private static KeyResponse SelectSibling(KeyResponse response, int number) =>
        number >= 1 && number <= response.Values.Count
            ? response with { Values = [response.Values[number - 1]] }
            : throw new CommandFailure(
                ExitCode.Failure, $"There is no sibling {number}; there are {response.Values.Count}.");
}

/// <summary><c>dynamo put</c>.</summary>
internal static class PutCommand
{
    private const string Summary = "Store a value.";

    private const string Details = """
        With the context from a get, the put replaces exactly the values that the get returned. Without a context, an
        existing value is kept as a sibling until a client resolves the conflict.

        Examples:
          dynamo put carts alice "milk, bread"
          dynamo put photos cat --file cat.jpg --content-type image/jpeg --meta owner=alice
          date | dynamo put log now -
          dynamo put sessions 4711 "signed in" --ttl 20m
          dynamo put orders 17 "2 chairs" --index customer_bin=c1 --index total_int=198 && dynamo find orders customer_bin c1
          dynamo get carts alice --context-file ctx && dynamo put carts alice "eggs" --context-file ctx
        """;

    public static Command Create(Session session)
    {
        var bucket = KeyArguments.Bucket();
        var key = KeyArguments.Key();
        var value = new Argument<string?>("VALUE")
        {
            Description = "The value as UTF-8 text; - reads it from standard input.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var file = new Option<FileInfo?>("--file")
        {
            Description = "Read the value from this file.",
            HelpName = "FILE",
        };
        var type = new Option<string?>("--content-type")
        {
            Description = "The value's content type. Default: text/plain for VALUE, otherwise application/octet-stream.",
            HelpName = "TYPE",
        };
        var meta = new Option<string[]>("--meta")
        {
            Description = "Store metadata with the value. Repeatable.",
            HelpName = "NAME=TEXT",
        };
        var index = new Option<string[]>("--index")
        {
            Description = "Add a secondary index term for 'dynamo find': a string if FIELD ends with _bin, an integer if with _int. Repeatable.",
            HelpName = "FIELD=TERM",
        };
        var ttl = new Option<string?>("--ttl")
        {
            Description = "The value's time to live, such as 90s, 20m, 12h or 7d. Default: the bucket's ttl.",
            HelpName = "TIME",
        };
        var context = KeyArguments.Context();
        var contextFile = KeyArguments.ContextFile("Read the context from a file written by get.");
        var returnBody = new Option<bool>("--returnbody", "--return-body")
        {
            Description = "Print the key's value after the write, including siblings.",
        };
        var command = new DocumentedCommand("put", Summary, Details)
        {
            bucket, key, value, file, type, meta, index, ttl, context, contextFile, returnBody,
        };
        command.Validators.Add(result =>
        {
            if (result.GetValue(value) is null == result.GetValue(file) is null)
                result.AddError("Give the value either as VALUE or with --file.");
            if (result.GetValue(ttl) is { } time && TtlText.Read(time, out _) is { Length: > 0 } error) result.AddError($"--ttl: {error}");
            foreach (var pair in result.GetValue(meta) ?? [])
                if (pair.IndexOf('=') < 1) result.AddError($"--meta '{pair}' is not NAME=TEXT.");
            var terms = result.GetValue(index) ?? [];
            if (Array.Find(terms, static pair => pair.IndexOf('=') < 1) is { } malformed) result.AddError($"--index '{malformed}' is not FIELD=TERM.");
            else if (Indexes.Write(terms.Select(Pair), out _) is { } indexError) result.AddError($"--index: {indexError.Message}");
        });
        var options = RequestOptions.ForPut(command);
        session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k) = (parse.GetValue(bucket)!, parse.GetValue(key)!);
            var stored = await Value(
                parse.GetValue(value), parse.GetValue(file), parse.GetValue(type), parse.GetValue(meta) ?? []) with
            {
                Index = (parse.GetValue(index) ?? []).Select(Pair).GroupBy(static pair => pair.Name, static pair => pair.Text)
                    .ToDictionary(static field => field.Key, IReadOnlyList<string> (field) => [.. field]),
            };
            string[] extra = parse.GetValue(returnBody) ? ["returnbody=true"] : [];
            var given = KeyArguments.ReadContext(parse, context, contextFile);
            var response = await node.Put(b, k, options.Query(parse, extra), given, stored, cancel, parse.GetValue(ttl));
            if (session.WantsJson(parse)) session.Terminal.Json(ValueOutput.Document(b, k, response));
            else if (response.Values.Count > 0) ValueOutput.Show(session.Terminal, response);
            return ExitCode.Success;
        });
        return command;
    }

    private static async Task<StoredValue> Value(string? text, FileInfo? file, string? type, IEnumerable<string> meta)
    {
        var isText = text is not null and not "-";
        var bytes = file is not null ? Files.ReadBytes(file)
            : isText ? Encoding.UTF8.GetBytes(text!)
            : await StandardInput();
        var metadata = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, words) in meta.Select(Pair)) metadata[name] = words;
        type ??= isText ? "text/plain" : "application/octet-stream";
        return new StoredValue("", type, "", metadata, false, bytes);
    }

    private static (string Name, string Text) Pair(string written) => written.IndexOf('=') is > 0 and var at ? (written[..at], written[(at + 1)..]) : ("", "");

    private static async Task<byte[]> StandardInput()
    {
        using var all = new MemoryStream();
        await using var input = Console.OpenStandardInput();
        await input.CopyToAsync(all);
        return all.ToArray();
    }
}

/// <summary><c>dynamo delete</c>.</summary>
internal static class DeleteCommand
{
    private const string Summary = "Delete a key, or all keys of a bucket.";

    private const string Details = """
        With the context from a get, it deletes exactly the values that the get returned, and concurrent writes survive.
        Without a context, it deletes the values that the node reads first. Exit code 1 means that the key was not found.

        --all lists the bucket and deletes each key. Keys written meanwhile may survive. If it is interrupted, run it again.

        Examples:
          dynamo delete carts alice
          dynamo delete carts --all
          dynamo get carts alice --context-file ctx && dynamo delete carts alice --context-file ctx
        """;

    // Enough to keep a cluster busy without starving its other clients.
    private const int DeleteConcurrency = 16;

    public static Command Create(Session session)
    {
        var bucket = KeyArguments.Bucket();
        var key = KeyArguments.Key();
        key.Arity = ArgumentArity.ZeroOrOne;
        var all = new Option<bool>("--all") { Description = "Delete every key of the bucket." };
        var context = KeyArguments.Context();
        var contextFile = KeyArguments.ContextFile("Read the context from a file written by get.");
        var command = new DocumentedCommand("delete", Summary, Details) { bucket, key, all, context, contextFile };
        command.Validators.Add(result =>
        {
            var isOne = result.GetResult(key) is { Tokens.Count: > 0 };
            if (!result.GetValue(all) && !isOne) result.AddError("KEY is missing; --all deletes every key of the bucket.");
            else if (result.GetValue(all) && (isOne || result.GetResult(context) is not null || result.GetResult(contextFile) is not null))
                result.AddError("--all cannot be combined with a KEY or a context.");
        });
        var options = RequestOptions.ForDelete(command);
        session.Bind(command, async (parse, node, cancel) =>
        {
            if (parse.GetValue(all)) return await Empty(session, parse, node, parse.GetValue(bucket)!, options.Query(parse), cancel);
            var (b, k) = (parse.GetValue(bucket)!, parse.GetValue(key)!);
            var given = KeyArguments.ReadContext(parse, context, contextFile);
            var deleted = await node.Delete(b, k, options.Query(parse), given, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(new { Bucket = b, Key = k, Deleted = deleted });
            return deleted ? ExitCode.Success : throw new CommandFailure(ExitCode.Failure, $"{b}/{k} is not found.");
        });
        return command;
    }

    private static async Task<int> Empty(Session session, ParseResult parse, NodeClient node, string bucket, string query, CancellationToken cancel)
    {
        var deleted = 0L;
        var pages = node.Stream($"{node.BucketPath(bucket)}/keys?keys=stream", cancel);
        await foreach (var page in pages)
            await Parallel.ForEachAsync(page.Keys ?? [], new ParallelOptions { MaxDegreeOfParallelism = DeleteConcurrency, CancellationToken = cancel }, async (key, stop) =>
            {
                if (await node.Delete(bucket, key, query, null, stop)) Interlocked.Increment(ref deleted);
            });
        if (session.WantsJson(parse)) session.Terminal.Json(new { Bucket = bucket, Deleted = deleted });
        else session.Terminal.Text.WriteLine($"{deleted} keys of {bucket} are deleted.");
        return ExitCode.Success;
    }
}

/// <summary>Formats a key's values as raw bytes, a table of siblings, or JSON.</summary>
internal static class ValueOutput
{
    private const int PreviewLength = 60;

    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <summary>Returns the document that <c>--json</c> prints.</summary>
    public static object Document(string bucket, string key, KeyResponse response) => new
    {
        Bucket = bucket,
        Key = key,
        response.Context,
        Siblings = response.Values.Select(value => new
        {
            Etag = value.Tag,
            value.ContentType,
            value.LastModified,
            value.Metadata,
            value.Index,
            value.Deleted,
            // Exactly one of the two is set, because a JSON string cannot hold invalid UTF-8.
            Value = AsText(value.Bytes),
            ValueBase64 = AsText(value.Bytes) is null ? Convert.ToBase64String(value.Bytes) : null,
        }),
    };

    /// <summary>Prints a single value unchanged, or siblings as a table followed by their context.</summary>
    public static void Show(Terminal terminal, KeyResponse response)
    {
        if (response.Values is [var only])
        {
            terminal.Raw(only.Bytes);
            return;
        }

        var table = new Table().RoundedBorder().AddColumns("sibling", "written", "type", "bytes", "etag", "value");
        for (var i = 0; i < response.Values.Count; i++)
        {
            var value = response.Values[i];
            var shown = value.Deleted ? "(deleted)" : Preview(value.Bytes);
            table.AddRow(
                $"{i + 1}", Markup.Escape(value.LastModified), Markup.Escape(value.ContentType),
                $"{value.Bytes.Length}", Markup.Escape(value.Tag), Markup.Escape(shown));
        }

        terminal.Pretty.Write(table);
        var count = response.Values.Count;
        terminal.Text.WriteLine($"{count} siblings. --sibling N prints one; a put with this context replaces all:");
        terminal.Text.WriteLine(response.Context);
    }

    private static string Preview(byte[] bytes)
    {
        if (AsText(bytes) is not { } text) return "(not text)";
        var shown = new string([.. text.Take(PreviewLength).Select(c => char.IsControl(c) ? ' ' : c)]);
        return text.Length > PreviewLength ? shown + " ..." : shown;
    }

    private static string? AsText(byte[] bytes)
    {
        try
        {
            return Strict.GetString(bytes);
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }
}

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
}
