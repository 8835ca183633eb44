using System.CommandLine;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Commands;

internal static class WatchCommand
{
    private const string Summary = "Print the keys of a bucket as they change.";

    private const string Details = """
        The bucket's property watch must be true. Each line is an event, and a tab and the key if it has one:
          started   the watch is active; load the initial state now
          changed   the key was written, was deleted or has expired; it may be reported more than once
          reset     events may have been lost; reload the state

        If the connection breaks, the command reconnects and resumes where it stopped. With --json, each event has a
        cursor, from which a later run can resume.

        Examples:
          dynamo props set carts watch=true
          dynamo watch carts
          dynamo watch carts --prefix eu/ --json
          dynamo watch carts --cursor CURSOR --limit 1
        """;

    private static readonly TimeSpan OutputPollInterval = TimeSpan.FromMilliseconds(200);

    public static Command Create(Session session)
    {
        var bucket = KeyArguments.Bucket();
        var prefix = new Option<string?>("--prefix")
        {
            Description = "Report only keys that start with this text.",
            HelpName = "TEXT",
        };
        var cursor = new Option<string?>("--cursor")
        {
            Description = "Resume from a cursor that --json printed for the same bucket and prefix. Default: start now.",
            HelpName = "CURSOR",
        };
        var limit = new Option<long?>("--limit") { Description = "Exit after this many changes.", HelpName = "N" };
        var command = new DocumentedCommand("watch", Summary, Details) { bucket, prefix, cursor, limit };
        command.Validators.Add(result =>
        {
            if (result.GetValue(limit) < 1) result.AddError("--limit must be 1 or more.");
            if (result.GetValue(cursor) is { } text && Files.Trim(text).Length == 0) result.AddError("--cursor is empty.");
        });
        var listing = new Listing(session, command);
        session.Bind(command, async (parse, node, cancel) =>
        {
            var remaining = parse.GetValue(limit) ?? long.MaxValue;
            var path = $"{node.BucketPath(parse.GetValue(bucket)!)}/watch"
                + $"?prefix={Uri.EscapeDataString(parse.GetValue(prefix) ?? "")}";
            var watcher = new BucketWatcher(node, path, Print, session.Terminal.Error.WriteLine);
            var start = parse.GetValue(cursor) is { } given ? Files.Trim(given) : null;
            await UntilOutputCloses(session.Terminal, token => watcher.Run(start, token), cancel);
            return ExitCode.Success;

            bool Print(WatchLine line)
            {
                if (session.WantsJson(parse)) session.Terminal.Json(line);
                else listing.Write(parse, line.Key is null ? [line.Event] : [line.Event, line.Key]);
                return line.Key is null || --remaining > 0;
            }
        });
        return command;
    }

    // The output is polled, so that "dynamo watch b | head -1" ends even if the bucket never changes again.
    private static async Task UntilOutputCloses(
        Terminal terminal, Func<CancellationToken, Task> watch, CancellationToken cancel)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var watching = watch(stop.Token);
        while (!watching.IsCompleted && !terminal.IsOutputClosed())
            await Task.WhenAny(watching, Task.Delay(OutputPollInterval, CancellationToken.None));
        if (watching.IsCompleted)
        {
            await watching;
            return;
        }

        await stop.CancelAsync();
        await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
