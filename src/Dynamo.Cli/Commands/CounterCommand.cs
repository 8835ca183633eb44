using System.CommandLine;
using System.Globalization;

namespace Dynamo.Cli.Commands;

internal static class CounterCommand
{
    private const string Summary = "Print or increment a counter.";

    private const string Details = """
        A counter is a CRDT: concurrent increments are all counted, even on both sides of a partition. Increments are not
        idempotent: if an error says that the write may still take effect, a retry may count twice. Exit code 1 means
        that the counter does not exist. Use 'dynamo delete' to delete one.

        Examples:
          dynamo counter visits home
          dynamo counter visits home --add 1
          dynamo counter stock apples --add -12
        """;

    public static Command Create(Session session)
    {
        var bucket = KeyArguments.Bucket();
        var key = KeyArguments.Key();
        var add = Valued<long?>("--add", "N", "Add this integer, which may be negative, and print the new value.");
        var command = new DocumentedCommand("counter", Summary, Details) { bucket, key, add };
        var options = RequestOptions.ForCounter(command);
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k) = (parse.GetValue(bucket)!, parse.GetValue(key)!);
            var value = parse.GetValue(add) is { } delta
                ? await node.AddToCounter(b, k, delta, options.Query(parse, "returnvalue=true"), cancel)
                : await node.Counter(b, k, options.Query(parse), cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(new { Bucket = b, Key = k, Value = value });
            else if (value is not null) session.Terminal.Text.WriteLine(value.Value.ToString(CultureInfo.InvariantCulture));
            return value is not null ? ExitCode.Success : throw Failure($"{b}/{k} is not found.");
        });
    }
}
