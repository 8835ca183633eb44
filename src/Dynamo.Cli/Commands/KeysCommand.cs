using System.CommandLine;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Commands;

internal static class KeysCommand
{
    private const string Summary = "List a bucket's keys, one per line.";

    private const string Details = """
        Listing scans every partition, so avoid it in regular request paths.

        Examples:
          dynamo keys carts | wc -l
        """;

    public static Command Create(Session session)
    {
        var bucket = KeyArguments.Bucket();
        var command = new DocumentedCommand("keys", Summary, Details) { bucket };
        session.Bind(command, async (parse, node, cancel) =>
        {
            var name = parse.GetValue(bucket)!;
            var pages = node.Stream($"{node.BucketPath(name)}/keys?keys=stream", cancel);
            var keys = await Listing.Print(session, parse, pages, page => page.Keys);
            if (keys is not null) session.Terminal.Json(new { Bucket = name, Keys = keys });
            return ExitCode.Success;
        });
        return command;
    }
}

/// <summary>Prints a streamed list.</summary>
internal static class Listing
{
    /// <summary>Prints names as they arrive and returns null. With <c>--json</c>, returns them instead.</summary>
    public static async Task<List<string>?> Print(
        Session session,
        ParseResult parse,
        IAsyncEnumerable<ListPage> pages,
        Func<ListPage, IReadOnlyList<string>?> names)
    {
        var collected = session.WantsJson(parse) ? new List<string>() : null;
        await foreach (var page in pages)
        {
            if (collected is not null) collected.AddRange(names(page) ?? []);
            else
                foreach (var name in names(page) ?? []) await session.Terminal.Text.WriteLineAsync(name);
        }

        return collected;
    }
}
