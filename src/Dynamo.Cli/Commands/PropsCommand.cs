using System.CommandLine;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.Http;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

internal static class PropsCommand
{
    private const string SetSummary = "Set bucket properties cluster-wide. Other properties keep their values.";

    private const string SetDetails = """
        Properties, with their defaults:
          n_val            replication factor, 1 to 16 (3)
          r w dw           replicas that must respond to a read, acknowledge a write, write it to disk (quorum)
          pr pw            primaries that must respond to a read, acknowledge a write (0)
          notfound_ok      whether a replica without the key counts toward the quorum (true)
          basic_quorum     whether to stop once a quorum has found nothing (false)
          allow_mult       whether concurrent writes are kept as siblings (true)
          last_write_wins  whether the latest write replaces all others (false)
          replicate        whether writes are replicated to a linked cluster (true)
          ttl              default time to live of values, such as 20m; 0 for no expiry (0)
          watch            whether clients may watch the bucket for changes (false)
          consistent       whether keys are linearizable; only when a bucket type is created (false)

        Examples:
          dynamo props set carts n_val=5 w=all allow_mult=true
        """;

    public static Command Create(Session session) =>
        new("props", "Show and change bucket properties, such as n_val and quorum sizes.")
        {
            Get(session), Set(session), Reset(session),
        };

    private static Command Get(Session session)
    {
        var bucket = KeyArguments.Bucket();
        var command = new Command("get", "Show a bucket's properties.") { bucket };
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var response = await node.Json(Path(node, parse.GetValue(bucket)!), cancel);
            return session.Print(parse, response, () => Show(session, response["props"]));
        });
    }

    private static DocumentedCommand Set(Session session)
    {
        var bucket = KeyArguments.Bucket();
        var pairs = OneOrMore("NAME=VALUE", "The properties to set.").Checked(Validate);
        var command = new DocumentedCommand("set", SetSummary, SetDetails) { bucket, pairs };
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var body = new JsonObject { ["props"] = Read(parse.GetValue(pairs)!) };
            await node.Send(HttpMethod.Put, Path(node, parse.GetValue(bucket)!), body, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(body);
            return ExitCode.Success;
        });
    }

    private static Command Reset(Session session)
    {
        var bucket = KeyArguments.Bucket();
        var command = new Command("reset", "Reset a bucket's properties to their defaults.") { bucket };
        return session.Bind(command, async (parse, node, cancel) =>
        {
            await node.Send(HttpMethod.Delete, Path(node, parse.GetValue(bucket)!), null, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(new { Bucket = parse.GetValue(bucket), Reset = true });
            return ExitCode.Success;
        });
    }

    /// <summary>Shows properties as a table.</summary>
    public static void Show(Session session, JsonNode? properties)
    {
        var table = new Table().RoundedBorder().AddColumns("property", "value");
        foreach (var (name, value) in properties?.AsObject() ?? [])
            table.AddRow(Markup.Escape(name), Markup.Escape(value?.ToString() ?? ""));
        session.Terminal.Pretty.Write(table);
    }

    /// <summary>Converts NAME=VALUE pairs, already validated by <see cref="Validate"/>, to JSON.</summary>
    public static JsonObject Read(IEnumerable<string> pairs)
    {
        var properties = new JsonObject();
        foreach (var pair in pairs)
            if (PropertyNames.Find(NameOf(pair)) is { } name) properties[name] = Value(TextOf(pair));
        return properties;
    }

    private static string Path(NodeClient node, string bucket) => node.BucketPath(bucket) + "/props";

    private static string NameOf(string pair) => pair[..pair.IndexOf('=')].Trim();

    private static string TextOf(string pair) => pair[(pair.IndexOf('=') + 1)..].Trim();

    /// <summary>Validates a NAME=VALUE pair. Returns an error message, or null if it is valid.</summary>
    /// <remarks>Nodes ignore unknown properties, for Riak clients, so a typo would otherwise go unnoticed.</remarks>
    public static string? Validate(string pair)
    {
        if (pair.IndexOf('=') < 1) return $"'{pair}' is not NAME=VALUE.";
        var name = NameOf(pair);
        return PropertyNames.Find(name) is not null ? null
            // Hooks are accepted only as the empty list that 'props get' prints.
            : PropertyNames.IsHook(name) ? TextOf(pair) is "[]" or "" ? null : $"'{name}': {PropertyNames.HooksUnsupportedMessage}"
            : PropertyNames.Suggest(name) is { } suggestion ? $"'{name}' is not a property; did you mean {suggestion}?"
            : $"'{name}' is not a property. Valid properties: {string.Join(", ", PropertyNames.All)}.";
    }

    private static JsonNode Value(string text) => text.ToLowerInvariant() switch
    {
        "true" or "on" or "yes" => true,
        "false" or "off" or "no" => false,
        var word => long.TryParse(word, out var number) ? number : word,
    };
}
