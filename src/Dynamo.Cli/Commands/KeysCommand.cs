using System.CommandLine;

namespace Dynamo.Cli.Commands;

internal static class KeysCommand
{
    private const string Summary = "List a bucket's keys, one per line.";

    private const string Details = """
        Listing scans every partition, so avoid it in regular request paths.

        Examples:
          dynamo keys carts | wc -l
          dynamo keys carts -0 | xargs -0 -n 1 dynamo get carts --
        """;

    public static Command Create(Session session)
    {
        var bucket = KeyArguments.Bucket();
        var command = new DocumentedCommand("keys", Summary, Details) { bucket };
        var listing = new Listing(session, command);
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var name = parse.GetValue(bucket)!;
            var pages = node.Stream($"{node.BucketPath(name)}/keys?keys=stream", cancel);
            var keys = await listing.Print(parse, pages, page => page.Keys);
            if (keys is not null) session.Terminal.Json(new { Bucket = name, Keys = keys });
            if ((keys?.Count ?? listing.Lines) == 0) await TableHint.ForBucket(session.Terminal, node, name, cancel);
            return ExitCode.Success;
        });
    }
}
