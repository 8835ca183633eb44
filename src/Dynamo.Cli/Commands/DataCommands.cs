using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Dynamo.Cli.Http;
using Dynamo.Core;

namespace Dynamo.Cli.Commands;

/// <summary>The subcommands and helpers shared by <c>dynamo set</c> and <c>dynamo map</c>.</summary>
internal static class DataCommands
{
    /// <summary>Creates <c>dynamo set get</c> or <c>dynamo map get</c>.</summary>
    public static DocumentedCommand Get(
        Session session, string kind, string summary, string details, Action<TextWriter, JsonNode?> show)
    {
        var (bucket, key) = (KeyArguments.Bucket(), KeyArguments.Key());
        var contextFile = KeyArguments.ContextFile("Write the context to this file, for a later remove.");
        var command = new DocumentedCommand("get", summary, details) { bucket, key, contextFile };
        var options = RequestOptions.ForGet(command);
        session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k) = (parse.GetValue(bucket)!, parse.GetValue(key)!);
            var found = await node.Data(b, k, options.Query(parse, $"type={kind}"), cancel) ?? throw NotFound(b, k);
            if (parse.GetValue(contextFile) is { } file) Files.WriteText(file, $"{found["context"]}\n");
            if (session.WantsJson(parse)) session.Terminal.Json(found);
            else show(session.Terminal.Text, found["value"]);
            return ExitCode.Success;
        });
        return command;
    }

    /// <summary>Creates <c>dynamo set delete</c> or <c>dynamo map delete</c>.</summary>
    public static DocumentedCommand Delete(Session session, string kind, string details)
    {
        var (bucket, key) = (KeyArguments.Bucket(), KeyArguments.Key());
        var (context, contextFile) = (KeyArguments.Context(), KeyArguments.ContextFile("Read the context from a file written by get."));
        context.Description = "The context from a get. Later updates are preserved.";
        var command = new DocumentedCommand("delete", $"Delete a {kind} and its contents.", details) { bucket, key, context, contextFile };
        var options = RequestOptions.ForDelete(command);
        session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k) = (parse.GetValue(bucket)!, parse.GetValue(key)!);
            var given = KeyArguments.ReadContext(parse, context, contextFile);
            var deleted = await node.DeleteData(b, k, options.Query(parse, $"type={kind}"), given, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(new { Bucket = b, Key = k, Deleted = deleted });
            return deleted ? ExitCode.Success : throw NotFound(b, k);
        });
        return command;
    }

    /// <summary>Creates an argument that takes one or more values.</summary>
    public static Argument<string[]> OneOrMore(string name, string description) =>
        new(name) { Description = description, Arity = ArgumentArity.OneOrMore };

    public static CommandFailure NotFound(string bucket, string key) =>
        new(ExitCode.Failure, $"{bucket}/{key} is not found.");
}

/// <summary><c>dynamo set add|remove|get|contains|delete</c>.</summary>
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
            DataCommands.Get(session, "set", "Print the elements, one per line.", Details, Show),
            Contains(session),
            DataCommands.Delete(session, "set", Details),
        };

    private static DocumentedCommand Change(Session session, string verb, string summary)
    {
        var (bucket, key) = (KeyArguments.Bucket(), KeyArguments.Key());
        var elements = DataCommands.OneOrMore("ELEMENT", $"The elements to {verb}.");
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
        session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k) = (parse.GetValue(bucket)!, parse.GetValue(key)!);
            var given = verb == "remove" ? KeyArguments.ReadContext(parse, context, contextFile) : null;
            JsonArray all = [.. parse.GetValue(elements)!.Select(static element => (JsonNode)element)];
            await node.Update(
                b, k, options.Query(parse, Kind), new JsonObject { [verb + "_all"] = all }, given, cancel);
            return ExitCode.Success;
        });
        return command;
    }

    private static DocumentedCommand Contains(Session session)
    {
        var (bucket, key) = (KeyArguments.Bucket(), KeyArguments.Key());
        var element = new Argument<string>("ELEMENT") { Description = "The element to look for." };
        const string summary = "Test for an element: exit with 0 if the set contains it, and 1 if not.";
        var command = new DocumentedCommand("contains", summary, Details) { bucket, key, element };
        var options = RequestOptions.ForGet(command);
        session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k, sought) = (parse.GetValue(bucket)!, parse.GetValue(key)!, parse.GetValue(element)!);
            var query = options.Query(parse, Kind, $"element={Uri.EscapeDataString(sought)}");
            var contains = await node.Data(b, k, query, cancel) is not null;
            if (session.WantsJson(parse)) session.Terminal.Json(new { Bucket = b, Key = k, Contains = contains });
            return contains ? ExitCode.Success
                : throw new CommandFailure(ExitCode.Failure, $"{b}/{k} has no element {sought}.");
        });
        return command;
    }

    // In a HyperLogLog bucket type, the value is a number instead of an array.
    private static void Show(TextWriter to, JsonNode? value)
    {
        foreach (var line in value is JsonArray elements ? [.. elements] : new[] { value }) to.WriteLine($"{line}");
    }
}

/// <summary><c>dynamo map update|get|remove|delete</c>.</summary>
internal static class MapCommand
{
    private const string Kind = "type=map";

    private const string Details = """
        A field's name ends with its type: _register, _flag, _counter, _set, _map, _gset (a grow-only set) or _hll
        (a HyperLogLog, which estimates the number of distinct elements). Concurrent updates are merged field by field.

          name_register=Ann      the last write wins
          vip_flag=on            or off
          visits_counter+=1      or -=1
          tags_set+=new          or -=new
          home_map/city_register=Oslo

        Examples:
          dynamo map update people alice name_register=Ann visits_counter+=1 tags_set+=new
          dynamo map update people alice '{"update":{"name_register":"Ann"}}'
          dynamo map get people alice
          dynamo map remove people alice name_register home_map
        """;

    public static Command Create(Session session) =>
        new("map", "Read and update a map of registers, flags, counters, sets and nested maps.")
        {
            Change(session, "update", "FIELD=VALUE", "Update fields atomically.",
                "The updates, or a JSON object in the format of the HTTP API.", FieldChanges.Update),
            DataCommands.Get(session, "map", "Print the fields, one per line.", Details, Show),
            Change(session, "remove", "FIELD", "Remove fields and their contents.", "The fields to remove.",
                FieldChanges.Remove),
            DataCommands.Delete(session, "map", Details),
        };

    private static DocumentedCommand Change(
        Session session, string verb, string word, string summary, string description,
        Func<IReadOnlyList<string>, (JsonObject Update, DynamoError? Error)> read)
    {
        var (bucket, key) = (KeyArguments.Bucket(), KeyArguments.Key());
        var changes = DataCommands.OneOrMore(word, description);
        changes.Validators.Add(result =>
        {
            if (read([.. result.Tokens.Select(static token => token.Value)])
                .Error is { } error) result.AddError(error.Message);
        });
        var (context, contextFile) =
            (KeyArguments.Context(), KeyArguments.ContextFile("Read the context from a file written by get."));
        context.Description = "The context from a get. Later updates are not removed.";
        var command = new DocumentedCommand(verb, summary, Details) { bucket, key, changes, context, contextFile };
        var options = RequestOptions.ForPut(command);
        session.Bind(command, async (parse, node, cancel) =>
        {
            var given = KeyArguments.ReadContext(parse, context, contextFile);
            await node.Update(
                parse.GetValue(bucket)!, parse.GetValue(key)!, options.Query(parse, Kind),
                read(parse.GetValue(changes)!).Update, given, cancel);
            return ExitCode.Success;
        });
        return command;
    }

    private static void Show(TextWriter to, JsonNode? value) => Show(to, value as JsonObject ?? [], "");

    private static void Show(TextWriter to, JsonObject map, string indent)
    {
        foreach (var (name, value) in map)
        {
            var shown = value switch
            {
                JsonArray elements => string.Join(", ", elements),
                JsonObject => "",
                _ => $"{value}",
            };
            to.WriteLine($"{indent}{name}: {shown}".TrimEnd());
            if (value is JsonObject nested) Show(to, nested, indent + "  ");
        }
    }
}

/// <summary><c>dynamo counter</c>.</summary>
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
        var add = new Option<long?>("--add")
        {
            Description = "Add this integer, which may be negative, and print the new value.",
            HelpName = "N",
        };
        var command = new DocumentedCommand("counter", Summary, Details) { bucket, key, add };
        var options = RequestOptions.ForCounter(command);
        session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k) = (parse.GetValue(bucket)!, parse.GetValue(key)!);
            var value = parse.GetValue(add) is { } delta
                ? await node.AddToCounter(b, k, delta, options.Query(parse, "returnvalue=true"), cancel)
                : await node.Counter(b, k, options.Query(parse), cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(new { Bucket = b, Key = k, Value = value });
            else if (value is not null) session.Terminal.Text.WriteLine(value.Value.ToString(CultureInfo.InvariantCulture));
            return value is not null ? ExitCode.Success : throw new CommandFailure(ExitCode.Failure, $"{b}/{k} is not found.");
        });
        return command;
    }
}

/// <summary>Converts command line map updates to the JSON of the HTTP API.</summary>
/// <remarks><c>visits_counter+=2 home_map/tags_set-=new</c> is
/// <c>{"update":{"visits_counter":2,"home_map":{"update":{"tags_set":{"remove_all":["new"]}}}}}</c>.</remarks>
internal static partial class FieldChanges
{
    /// <summary>Parses FIELD=VALUE arguments or one JSON object.</summary>
    public static (JsonObject Update, DynamoError? Error) Update(IReadOnlyList<string> words)
    {
        if (words is [var json] && json.TrimStart().StartsWith('{')) return Json(json);
        var root = new JsonObject();
        foreach (var word in words)
        {
            if (Change().Match(word) is not { Success: true } parts)
                return Invalid($"'{word}' is not an update such as name_register=Ann or visits_counter+=1.");
            if (Map(root, parts.Groups["field"].Value, out var field) is not { } map) return Invalid(Unknown(word));
            var (sign, value) = (parts.Groups["sign"].Value, parts.Groups["value"].Value);
            if (Apply(GetOrAddObject(map, "update"), field, sign, value) is { } error)
                return Invalid($"'{word}': {error.Message}");
        }

        return (root, null);
    }

    /// <summary>Parses the names of fields to remove.</summary>
    public static (JsonObject Update, DynamoError? Error) Remove(IReadOnlyList<string> words)
    {
        var root = new JsonObject();
        foreach (var word in words)
        {
            if (Map(root, word, out var field) is not { } map || !IsKind(field)) return Invalid(Unknown(word));
            List(map, "remove").Add(field);
        }

        return (root, null);
    }

    private static (JsonObject, DynamoError?) Invalid(string message) => ([], DynamoError.Invalid(message));

    private static DynamoError? Apply(JsonObject to, string field, string sign, string value)
    {
        switch (KindOf(field))
        {
            case "register" when sign == "=":
                to[field] = value;
                return null;
            case "register":
                return DynamoError.Invalid("set a register with =.");
            case "flag" when sign == "=" && IsOn(value) is { } isOn:
                to[field] = isOn ? "enable" : "disable";
                return null;
            case "flag":
                return DynamoError.Invalid("set a flag with =on or =off.");
            case "counter" when sign != "="
                && long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var delta):
                to[field] = (long?)to[field] + (sign == "+=" ? delta : -delta) ?? (sign == "+=" ? delta : -delta);
                return null;
            case "counter":
                return DynamoError.Invalid("a counter takes an integer with += or -=.");
            case "set" or "gset" or "hll" when sign != "=":
                var change = GetOrAddObject(to, field);
                var (list, other) = sign == "+=" ? ("add_all", "remove_all") : ("remove_all", "add_all");
                // If an element is both added and removed, the last argument wins.
                if (change[other] is JsonArray opposite)
                    foreach (var same in opposite.Where(one => (string?)one == value).ToList()) opposite.Remove(same);
                List(change, list).Add(value);
                return null;
            case "set" or "gset" or "hll":
                return DynamoError.Invalid("an element is added with += and removed with -=.");
            default:
                return DynamoError.Invalid(Unknown(field));
        }
    }

    // Accepts Riak's format, with "update" or "remove" around the fields, or just the fields.
    private static (JsonObject Update, DynamoError? Error) Json(string json)
    {
        try
        {
            if (JsonNode.Parse(json) is JsonObject read)
                return (read.ContainsKey("update") || read.ContainsKey("remove") ? read
                    : new JsonObject { ["update"] = read }, null);
        }
        catch (Exception fault) when (fault is JsonException or ArgumentException)
        {
            return Invalid($"The updates are not valid JSON: {fault.Message}");
        }

        return Invalid("The updates must be a JSON object such as {\"update\":{\"name_register\":\"Ann\"}}.");
    }

    // Returns the update of the map that contains a field; null if a parent in the path is not a map.
    private static JsonObject? Map(JsonObject root, string path, out string field)
    {
        var steps = path.Split('/');
        field = steps[^1];
        var map = root;
        foreach (var step in steps[..^1])
        {
            if (KindOf(step) != "map") return null;
            map = GetOrAddObject(GetOrAddObject(map, "update"), step);
        }

        return map;
    }

    private static JsonObject GetOrAddObject(JsonObject of, string name)
    {
        if (of[name] is JsonObject known) return known;
        var part = new JsonObject();
        of[name] = part;
        return part;
    }

    private static JsonArray List(JsonObject of, string name)
    {
        if (of[name] is JsonArray known) return known;
        var list = new JsonArray();
        of[name] = list;
        return list;
    }

    private static bool? IsOn(string value) => value.ToUpperInvariant() switch
    {
        "ON" or "TRUE" or "ENABLE" => true,
        "OFF" or "FALSE" or "DISABLE" => false,
        _ => null,
    };

    private static bool IsKind(string field) =>
        KindOf(field) is "register" or "flag" or "counter" or "set" or "map" or "gset" or "hll";

    private static string KindOf(string field) => field.LastIndexOf('_') is var end and >= 0 ? field[(end + 1)..] : "";

    private static string Unknown(string word) =>
        $"'{word}' is not a field name: it must end with _register, _flag, _counter, _set, _map, _gset or _hll.";

    [GeneratedRegex(
        "^(?<field>.+?)(?<sign>[+-]?=)(?<value>.*)$", RegexOptions.Singleline | RegexOptions.ExplicitCapture)]
    private static partial Regex Change();
}
