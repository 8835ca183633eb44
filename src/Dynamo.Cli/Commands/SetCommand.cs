using System.CommandLine;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Commands;

internal static class SetCommand
{
    private const string Kind = "type=set";

    private const string Details = """
        A set is a CRDT: clients can add and remove elements concurrently, even on both sides of a partition. If an add
        and a remove of the same element are concurrent, the add wins. A remove affects the adds that the node has seen
        or, with a context, those that the get returned.

        Examples:
          dynamo set add carts bob milk bread
          dynamo set get carts bob
          dynamo set remove carts bob milk
          dynamo set contains carts bob bread && echo "There is bread."
        """;

    public static Command Create(Session session) =>
        new("set", "Read and update a set.")
        {
            Change(session, "add", "Add elements."),
            Change(session, "remove", "Remove elements. Missing elements are ignored."),
            DataCommands.Get(session, "set", "Print the elements, one per line.", Details, Lines),
            Contains(session),
            DataCommands.Delete(session, "set", Details),
        };

    private static DocumentedCommand Change(Session session, string verb, string summary)
    {
        var (bucket, key) = (KeyArguments.Bucket(), KeyArguments.Key());
        var elements = OneOrMore("ELEMENT", $"The elements to {verb}.");
        var command = new DocumentedCommand(verb, summary, Details) { bucket, key, elements };
        var (context, contextFile) =
            (KeyArguments.Context(), KeyArguments.ContextFile("Read the context from a file written by get."));
        if (verb == "remove")
        {
            context.Description = "The context from a get. Later updates are preserved.";
            command.Options.Add(context);
            command.Options.Add(contextFile);
        }

        var options = RequestOptions.ForPut(command);
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k) = (parse.GetValue(bucket)!, parse.GetValue(key)!);
            var given = verb == "remove" ? KeyArguments.ReadContext(parse, context, contextFile) : null;
            JsonArray all = [.. parse.GetValue(elements)!.Select(static element => (JsonNode)element)];
            await node.Update(
                b, k, options.Query(parse, Kind), new JsonObject { [verb + "_all"] = all }, given, cancel);
            return ExitCode.Success;
        });
    }

    private static DocumentedCommand Contains(Session session)
    {
        var (bucket, key) = (KeyArguments.Bucket(), KeyArguments.Key());
        var element = new Argument<string>("ELEMENT") { Description = "The element to look for." };
        const string summary = "Test for an element: exit with 0 if the set contains it, and 1 if not.";
        var command = new DocumentedCommand("contains", summary, Details) { bucket, key, element };
        var options = RequestOptions.ForGet(command);
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k, sought) = (parse.GetValue(bucket)!, parse.GetValue(key)!, parse.GetValue(element)!);
            var query = options.Query(parse, Kind, $"element={Uri.EscapeDataString(sought)}");
            var contains = await node.Data(b, k, query, cancel) is not null;
            if (session.WantsJson(parse)) session.Terminal.Json(new { Bucket = b, Key = k, Contains = contains });
            return contains ? ExitCode.Success
                : throw Failure($"{b}/{k} has no element {sought}.");
        });
    }

    // In a HyperLogLog bucket type, the value is a number instead of an array.
    private static IEnumerable<string> Lines(JsonNode? value) =>
        value is JsonArray elements ? elements.Select(static element => $"{element}") : [$"{value}"];
}
