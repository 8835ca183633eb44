using System.CommandLine;

namespace Dynamo.Cli.Commands;

internal static class BucketsCommand
{
    public static Command Create(Session session)
    {
        var command = new DocumentedCommand(
            "buckets", "List the buckets that have keys.", "Listing scans every partition, so avoid it in regular request paths.") { session.BucketType };
        var listing = new Listing(session, command);
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var pages = node.Stream($"{node.BucketsPath}?buckets=stream", cancel);
            var buckets = await listing.Print(parse, pages, page => page.Buckets);
            if (buckets is not null) session.Terminal.Json(new { Buckets = buckets });
            if ((buckets?.Count ?? listing.Lines) == 0) await TableHint.ForCluster(session.Terminal, node, cancel);
            return ExitCode.Success;
        });
    }
}
