using System.CommandLine;
using System.Text;
using System.Text.Unicode;
using Dynamo.Cli.Http;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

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
        var sibling = Valued<int?>("--sibling", "N", "Print only this sibling, counting from 1.");
        var contextFile = KeyArguments.ContextFile("Write the context to this file, for a later put or delete.");
        var command = new DocumentedCommand("get", Summary, Details) { bucket, key, sibling, contextFile };
        var options = RequestOptions.ForGet(command);
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k) = (parse.GetValue(bucket)!, parse.GetValue(key)!);
            var response = await node.Get(b, k, options.Query(parse), cancel);
            if (parse.GetValue(contextFile) is { } file && response.Context is not null)
                Files.WriteText(file, response.Context + "\n");
            if (response.Values.Count == 0)
            {
                if (!response.Deleted) await TableHint.ForBucket(session.Terminal, node, b, cancel);
                return NotFound(session, parse, b, k, response);
            }

            if (parse.GetValue(sibling) is { } number) response = SelectSibling(response, number);
            if (session.WantsJson(parse)) session.Terminal.Json(ValueOutput.Document(b, k, response));
            else ValueOutput.Show(session.Terminal, response);
            return ExitCode.Success;
        });
    }

    private static int NotFound(Session session, ParseResult parse, string bucket, string key, KeyResponse response)
    {
        if (session.WantsJson(parse))
            session.Terminal.Json(
                new { Bucket = bucket, Key = key, response.Context, response.Deleted, Siblings = Array.Empty<object>() });
        var reason = response.Deleted ? ": it was deleted" : "";
        throw Failure($"{bucket}/{key} is not found{reason}.");
    }

    private static KeyResponse SelectSibling(KeyResponse response, int number) =>
        number >= 1 && number <= response.Values.Count
            ? response with { Values = [response.Values[number - 1]] }
            : throw Failure($"There is no sibling {number}; there are {response.Values.Count}.");
}

/// <summary>Formats a key's values as raw bytes, a table of siblings, or JSON.</summary>
internal static class ValueOutput
{
    private const int PreviewLength = 60;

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

    private static string? AsText(byte[] bytes) => Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : null;
}
