using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.Http;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

/// <summary><c>dynamo props get|set|reset</c>.</summary>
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
        session.Bind(command, async (parse, node, cancel) =>
        {
            var response = await node.Json(Path(node, parse.GetValue(bucket)!), cancel);
            if (session.WantsJson(parse))
            {
                session.Terminal.Json(response);
                return ExitCode.Success;
            }

            Show(session, response["props"]);
            return ExitCode.Success;
        });
        return command;
    }

    private static DocumentedCommand Set(Session session)
    {
        var bucket = KeyArguments.Bucket();
        var pairs = new Argument<string[]>("NAME=VALUE")
        {
            Description = "The properties to set.",
            Arity = ArgumentArity.OneOrMore,
        };
        pairs.Validators.Add(result =>
        {
            foreach (var token in result.Tokens)
                if (Validate(token.Value) is { } error) result.AddError(error);
        });
        var command = new DocumentedCommand("set", SetSummary, SetDetails) { bucket, pairs };
        session.Bind(command, async (parse, node, cancel) =>
        {
            var body = new JsonObject { ["props"] = Read(parse.GetValue(pairs)!) };
            await node.Send(HttpMethod.Put, Path(node, parse.GetValue(bucket)!), body, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(body);
            return ExitCode.Success;
        });
        return command;
    }

    private static Command Reset(Session session)
    {
        var bucket = KeyArguments.Bucket();
        var command = new Command("reset", "Reset a bucket's properties to their defaults.") { bucket };
        session.Bind(command, async (parse, node, cancel) =>
        {
            await node.Send(HttpMethod.Delete, Path(node, parse.GetValue(bucket)!), null, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(new { Bucket = parse.GetValue(bucket), Reset = true });
            return ExitCode.Success;
        });
        return command;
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

/// <summary><c>dynamo bucket-type create|activate|update|list|status</c>.</summary>
internal static class BucketTypeCommand
{
    private const string Types = "/admin/types";

    private const string Details = """
        Give properties as NAME=VALUE, or as JSON in riak-admin's format. 'dynamo props set --help' lists them.

        Examples:
          dynamo bucket-type create sessions r=1 w=1 last_write_wins=true
          dynamo bucket-type create sessions '{"props":{"r":1,"w":1,"last_write_wins":true}}'
          dynamo bucket-type activate sessions
          dynamo put --type sessions web 4711 "signed in"
        """;

    public static Command Create(Session session) =>
        new("bucket-type", "Manage bucket types, which give a group of buckets shared properties.")
        {
            Change(session, "create", "Create a bucket type. It must be activated before use.", " created"),
            Activate(session),
            Change(session, "update", "Change a type's properties. Buckets without their own properties inherit them.", " updated"),
            List(session),
            Status(session),
        };

    private static DocumentedCommand Change(Session session, string verb, string summary, string done)
    {
        var type = Type();
        var properties = new Argument<string[]>("NAME=VALUE")
        {
            Description = "The properties to set.",
            Arity = verb == "create" ? ArgumentArity.ZeroOrMore : ArgumentArity.OneOrMore,
        };
        properties.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var json }] && IsJson(json))
            {
                if (Read(json) is null) result.AddError("The properties must be a JSON object such as {\"props\":{\"n_val\":3}}.");
                return;
            }

            foreach (var token in result.Tokens)
                if (PropsCommand.Validate(token.Value) is { } error) result.AddError(error);
        });
        var command = new DocumentedCommand(verb, summary, Details) { type, properties };
        session.Bind(command, async (parse, node, cancel) =>
        {
            var props = parse.GetValue(properties) switch
            {
                [var json] when IsJson(json) => Read(json),
                var pairs => PropsCommand.Read(pairs ?? []),
            };
            await Send(session, parse, node, verb, new JsonObject { ["type"] = parse.GetValue(type), ["props"] = props }, done, cancel);
            return ExitCode.Success;
        });
        return command;
    }

    private static DocumentedCommand Activate(Session session)
    {
        var type = Type();
        var command = new DocumentedCommand("activate", "Activate a bucket type. This cannot be undone.", Details) { type };
        session.Bind(command, async (parse, node, cancel) =>
        {
            await Send(session, parse, node, "activate", new JsonObject { ["type"] = parse.GetValue(type) }, " has been activated", cancel);
            return ExitCode.Success;
        });
        return command;
    }

    private static Command List(Session session)
    {
        var command = new Command("list", "List the bucket types and whether they are active.");
        session.Bind(command, async (parse, node, cancel) =>
        {
            var response = await node.Json(Types, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(response);
            else
                foreach (var type in response["types"]!.AsArray())
                    await session.Terminal.Text.WriteLineAsync($"{type!["name"]} ({ActivationStatus(type)})");
            return ExitCode.Success;
        });
        return command;
    }

    private static Command Status(Session session)
    {
        var type = Type();
        var command = new Command("status", "Show a bucket type's properties.") { type };
        session.Bind(command, async (parse, node, cancel) =>
        {
            var name = parse.GetValue(type)!;
            var found = (await node.Json(Types, cancel))["types"]!.AsArray().FirstOrDefault(t => (string?)t!["name"] == name)
                ?? throw new CommandFailure(ExitCode.Failure, $"{name} is not an existing bucket type.");
            if (session.WantsJson(parse))
            {
                session.Terminal.Json(found);
                return ExitCode.Success;
            }

            await session.Terminal.Text.WriteLineAsync($"{name} is {ActivationStatus(found)}");
            PropsCommand.Show(session, found["props"]);
            return ExitCode.Success;
        });
        return command;
    }

    private static Argument<string> Type() => new("TYPE") { Description = "The type, 1 to 64 bytes." };

    private static string ActivationStatus(JsonNode type) => (bool)type["active"]! ? "active" : "not active";

    private static bool IsJson(string text) => text.TrimStart().StartsWith('{');

    // The "props" wrapper that Riak uses is optional.
    private static JsonObject? Read(string json)
    {
        try
        {
            return JsonNode.Parse(json) is JsonObject read ? read["props"] is { } props ? props.DeepClone() as JsonObject : read : null;
        }
        catch (Exception fault) when (fault is JsonException or ArgumentException)
        {
            return null;
        }
    }

    private static async Task Send(
        Session session, ParseResult parse, NodeClient node, string verb, JsonObject body, string done, CancellationToken cancel)
    {
        await node.Send(HttpMethod.Post, $"{Types}/{verb}", body, cancel);
        if (session.WantsJson(parse)) session.Terminal.Json(body);
        else await session.Terminal.Text.WriteLineAsync((string)body["type"]! + done);
    }
}

/// <summary><c>dynamo settings get|set</c>.</summary>
internal static class SettingsCommand
{
    private const string Path = "/admin/settings", Plus = "plus_in_keys", Blank = "blank", Literal = "literal";

    private const string SetDetails = """
        plus_in_keys sets the meaning of + in the path of an HTTP request:
          blank     a space, as in Riak; the default for new clusters
          literal   a plus sign, as in clusters created with the first release
        %2B is always a plus sign. Stored keys are not renamed: after a switch to blank, the key a+b is found only at a%2Bb,
        so list the keys that contain a plus first. Every node must run a version that supports this setting.

        Examples:
          dynamo settings set plus_in_keys=blank
        """;

    public static Command Create(Session session) =>
        new("settings", "Show and change cluster-wide settings.") { Get(session), Set(session) };

    private static Command Get(Session session)
    {
        var command = new Command("get", "Show the cluster-wide settings.");
        session.Bind(command, async (parse, node, cancel) =>
        {
            var response = await node.Json(Path, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(response);
            else foreach (var (name, value) in response.AsObject()) session.Terminal.Text.WriteLine($"{name}={value}");
            return ExitCode.Success;
        });
        return command;
    }

    private static DocumentedCommand Set(Session session)
    {
        var pair = new Argument<string>("NAME=VALUE") { Description = "The setting, such as plus_in_keys=blank." };
        pair.Validators.Add(static result =>
        {
            foreach (var token in result.Tokens)
                if (Read(token.Value) is null) result.AddError($"'{token.Value}' is not a valid setting. Use {Plus}={Blank} or {Plus}={Literal}.");
        });
        var command = new DocumentedCommand("set", "Change a cluster-wide setting.", SetDetails) { pair };
        session.Bind(command, async (parse, node, cancel) =>
        {
            var body = new JsonObject { [Plus] = Read(parse.GetValue(pair)!) };
            await node.Send(HttpMethod.Put, Path, body, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(body);
            return ExitCode.Success;
        });
        return command;
    }

    // Returns the value as /admin/settings expects it; null if the name or value is invalid.
    private static string? Read(string pair)
    {
        if (pair.Split('=', StringSplitOptions.TrimEntries) is not [var name, var value]) return null;
        var isPlus = name.Replace('-', '_').Equals(Plus, StringComparison.OrdinalIgnoreCase);
        return isPlus && value.ToLowerInvariant() is (Blank or Literal) ? value.ToLowerInvariant() : null;
    }
}
