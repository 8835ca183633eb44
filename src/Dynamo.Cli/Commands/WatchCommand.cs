using System.CommandLine;
using System.Text.Json;
using Dynamo.Cli.Copy.Following;
using Dynamo.Cli.Http;
using Dynamo.Cli.Streams;

namespace Dynamo.Cli.Commands;

internal static class WatchCommand
{
    private const string Summary = "Print the keys of a bucket as they change, or the changes of a table.";

    private const string Details = """
        The bucket's property watch must be true. Each line is an event, and a tab and the key if it has one:
          started   the watch is active; load the initial state now
          changed   the key was written, was deleted or has expired; it may be reported more than once
          reset     events may have been lost; reload the state

        If the connection breaks, the command reconnects and resumes where it stopped. With --json, each event has a
        cursor, from which a later run can resume.

        With --table, each line is a record of the table's stream, in the JSON of DynamoDB Streams. The command uses a
        node's DynamoDB port, with the access key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY if it needs one. It
        waits for a node that restarts, and exits with 1 after the last change if the stream is disabled.

        Examples:
          dynamo props set carts watch=true
          dynamo watch carts
          dynamo watch carts --prefix eu/ --json
          dynamo watch carts --cursor CURSOR --limit 1
          dynamo watch --table orders
          dynamo watch --table orders --from-start --endpoint https://node1:8000
        """;

    private const int DefaultHttpPort = 8098, DefaultDynamoDbPort = 8000;

    private static readonly TimeSpan OutputPollInterval = TimeSpan.FromMilliseconds(200);

    public static Command Create(Session session)
    {
        var bucket = KeyArguments.Bucket();
        bucket.Arity = ArgumentArity.ZeroOrOne;
        var table = TableOptions.Name("--table", "Print the changes of this table instead of a bucket's.");
        var endpoint = new Option<Uri?>("--endpoint")
        {
            Description = "The address of a node's DynamoDB port. Default: AWS_ENDPOINT_URL_DYNAMODB, "
                + $"AWS_ENDPOINT_URL, then port {DefaultDynamoDbPort} of the host in --url.",
            HelpName = "URL",
            CustomParser = Session.Address,
        };
        var fromStart =
            Flag("--from-start", "Start with the oldest changes that the table's stream retains. Default: start now.");
        var prefix = Valued<string?>("--prefix", "TEXT", "Report only keys that start with this text.");
        var cursor = Valued<string?>(
            "--cursor", "CURSOR",
            "Resume from a cursor that --json printed for the same bucket and prefix. Default: start now.");
        var limit = Valued<long?>("--limit", "N", "Exit after this many changes.");
        var command = new DocumentedCommand("watch", Summary, Details)
        {
            bucket, prefix, cursor, limit, table, endpoint, fromStart,
        };
        command.Validators.Add(result =>
        {
            var isTable = result.GetValue(table) is not null;
            if (isTable == result.GetValue(bucket) is not null) result.AddError("Specify either BUCKET or --table.");
            Option[] others = isTable ? [prefix, cursor, session.BucketType] : [endpoint, fromStart];
            if (Array.Find(others, option => result.GetResult(option) is { Implicit: false }) is { } other)
                result.AddError($"{other.Name} applies only to {(isTable ? "a bucket" : "--table")}.");
            if (result.GetValue(limit) < 1) result.AddError("--limit must be 1 or more.");
            if (result.GetValue(cursor) is { } text && Files.Trim(text).Length == 0) result.AddError("--cursor is empty.");
        });
        var listing = new Listing(session, command);
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var remaining = parse.GetValue(limit) ?? long.MaxValue;
            if (parse.GetValue(table) is { } name)
            {
                var url = parse.GetValue(endpoint) ?? DefaultEndpoint(session.Terminal, node.Url);
                using var streams = new StreamsClient(url, node.Access, session.Terminal);
                var stream = new TableWatcher(streams, name, PrintRecord, session.Terminal.Error.WriteLine);
                await UntilOutputCloses(
                    session.Terminal, token => stream.Run(parse.GetValue(fromStart), token), cancel);
                return ExitCode.Success;
            }

            var path = $"{node.BucketPath(parse.GetValue(bucket)!)}/watch"
                + $"?prefix={Uri.EscapeDataString(parse.GetValue(prefix) ?? "")}";
            var watcher = new BucketWatcher(node, path, Print, session.Terminal.Error.WriteLine);
            var start = parse.GetValue(cursor) is { } given ? Files.Trim(given) : null;
            await UntilOutputCloses(session.Terminal, token => watcher.Run(start, token), cancel);
            return ExitCode.Success;

            bool PrintRecord(JsonElement record)
            {
                session.Terminal.Json(record);
                return --remaining > 0;
            }

            bool Print(WatchLine line)
            {
                if (session.WantsJson(parse)) session.Terminal.Json(line);
                else listing.Write(parse, line.Key is null ? [line.Event] : [line.Event, line.Key]);
                return line.Key is null || --remaining > 0;
            }
        });
    }

    private static Uri DefaultEndpoint(Terminal terminal, Uri node)
    {
        foreach (var variable in (string[])["AWS_ENDPOINT_URL_DYNAMODB", "AWS_ENDPOINT_URL"])
        {
            if (terminal.Variable(variable) is not { } text) continue;
            return Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https"
                ? url
                : throw UsageError($"{variable} is not an HTTP address.");
        }

        // On a host with several clusters, the default port may belong to another one.
        return node.Port == DefaultHttpPort
            ? new UriBuilder(node) { Port = DefaultDynamoDbPort }.Uri
            : throw UsageError("Specify a node's DynamoDB address with --endpoint.");
    }

    // The output is polled, so that "dynamo watch b | head -1" ends even if the bucket never changes again.
    private static async Task UntilOutputCloses(
        Terminal terminal, Func<CancellationToken, Task> watch, CancellationToken cancel)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var watching = watch(stop.Token);
        using var polls = new PeriodicTimer(OutputPollInterval, Time);
        while (!watching.IsCompleted && !terminal.IsOutputClosed())
            await Task.WhenAny(watching, polls.WaitForNextTickAsync(CancellationToken.None).AsTask());
        if (watching.IsCompleted)
        {
            await watching;
            return;
        }

        await stop.CancelAsync();
        await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
