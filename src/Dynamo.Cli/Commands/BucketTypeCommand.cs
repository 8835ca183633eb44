using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Cli.Backup;
using Dynamo.Cli.Diagnosis;
using Dynamo.Cli.Http;
using Dynamo.Core.Consensus;
using Dynamo.Http;

namespace Dynamo.Cli.Commands;

internal static class BucketTypeCommand
{
    private const string Types = "/admin/types";

    private const string Details = """
        Give properties as NAME=VALUE, or as JSON in riak-admin's format. 'dynamo props set --help' lists them.
        A type with consistent=true has linearizable keys. Creating it needs every member to be up, and activates it.

        Examples:
          dynamo bucket-type create sessions r=1 w=1 last_write_wins=true
          dynamo bucket-type create sessions '{"props":{"r":1,"w":1,"last_write_wins":true}}'
          dynamo bucket-type activate sessions
          dynamo put --type sessions web 4711 "signed in"
          dynamo bucket-type create accounts consistent=true --if-not-exists
        """;

    private const string AcceptLossDetails = """
        A key of a consistent type is unavailable while a majority of its owners is down or has lost its data. If that
        data will not come back, this command reopens such keys with the newest values that the members still have.
        Acknowledged writes may be lost and deleted keys may return. Partitions that have a majority are not changed,
        so a transaction may be kept in part. If no undamaged replica survives, the rows of a node that healing has
        replaced are merged too, which brings back the keys that were deleted since it went down.

        A table whose items or change log may be in a reopened partition gets a new stream, and loses its recovery
        window, even one that a restored backup contains. Table backups and deleted tables are kept.
        Global indexes are backfilled again, and reject queries until 'dynamo status' shows that this has ended.

        Every member must be up, so first restart, replace or remove the lost nodes. The command is also needed after
        'dynamo restore --from BACKUP --data DIRECTORY --whole-cluster'. It waits until the members have merged their
        rows, which takes longer the more they store. If you interrupt it, run it again; that also accepts any loss
        that has occurred since. If a data directory returns that a merge has missed, its node keeps the rows, and
        this command merges them. A table whose name has been used again returns as NAME.recovered-ID.
        Afterwards, the command prints the reports of restored members, which name any backup that was left out.

        Examples:
          dynamo bucket-type accept-loss accounts --confirm
          dynamo bucket-type accept-loss --tables --confirm

        Exit codes:
          0  every partition of the type serves requests
          1  the type is not consistent, or the merge cannot finish: a store is damaged or was replaced, copying has
             stalled, or a partition has lost its majority again
          4  a member is down, or some partitions are still unavailable
        """;

    public static Command Create(Session session) =>
        new("bucket-type", "Manage bucket types, which give a group of buckets shared properties.")
        {
            Change(session, "create", "Create a bucket type. It must be activated before use.", " created"),
            Activate(session),
            Change(session, "update", "Change a type's properties. Buckets without their own properties inherit them.", " updated"),
            List(session),
            Status(session),
            AcceptLoss(session),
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
        var ifNotExists = Flag(
            "--if-not-exists",
            "Succeed if the type already exists with the same properties, and fail if it has others.");
        var command = new DocumentedCommand(verb, summary, Details) { type, properties };
        if (verb == "create") command.Add(ifNotExists);
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var props = parse.GetValue(properties) switch
            {
                [var json] when IsJson(json) => Read(json),
                var pairs => PropsCommand.Read(pairs ?? []),
            };
            var body = new JsonObject { ["type"] = parse.GetValue(type), ["props"] = props };
            if (verb == "create" && parse.GetValue(ifNotExists))
                await Send(session, parse, node, "create?if_not_exists=true", body, " exists", cancel);
            else await Send(session, parse, node, verb, body, done, cancel);
            return ExitCode.Success;
        });
    }

    private static DocumentedCommand Activate(Session session)
    {
        var type = Type();
        var command = new DocumentedCommand("activate", "Activate a bucket type. This cannot be undone.", Details) { type };
        return session.Bind(command, async (parse, node, cancel) =>
        {
            await Send(session, parse, node, "activate", new JsonObject { ["type"] = parse.GetValue(type) }, " has been activated", cancel);
            return ExitCode.Success;
        });
    }

    private static DocumentedCommand AcceptLoss(Session session)
    {
        const string summary = "Reopen the keys of a consistent type that have lost a majority of their owners.";
        var type = new Argument<string>("TYPE") { Description = "The type.", Arity = ArgumentArity.ZeroOrOne };
        var tables = Flag("--tables", "Reopen the tables of the DynamoDB API.");
        var confirm = Flag("--confirm", "Confirm that acknowledged writes may be lost.");
        var command = new DocumentedCommand("accept-loss", summary, AcceptLossDetails) { type, tables, confirm };
        return session.Bind(command, async (parse, node, cancel) =>
        {
            if (parse.GetValue(tables) == parse.GetValue(type) is not null)
                throw UsageError("Specify either TYPE or --tables.");
            var name = parse.GetValue(type) ?? TableType.Name;
            if (!parse.GetValue(confirm))
                throw UsageError(
                    "Accepting a loss can discard acknowledged writes, and parts of transactions. "
                    + (name == TableType.Name ? $"{RestorePlan.HistoryWarning} " : "") + "Add --confirm to proceed.");
            var body = new JsonObject { ["type"] = name };
            var done = name != TableType.Name ? $"{name} serves requests on every partition"
                : "The table data serves requests on every partition. "
                    + "Global indexes reject queries while 'dynamo status' shows their backfill";

            // The merge can take hours. Repeating the first request could accept a later loss without confirmation.
            var retry = new TransientRetry(TimeSpan.FromMinutes(1));
            for (var left = await PartitionsLeft(session, node, "accept-loss", body, cancel); left is not null;)
            {
                await session.Terminal.Error.WriteLineAsync(
                    $"Merging the members' rows. Partitions left: {left}", CancellationToken.None);
                left = await retry.Try(attempt => PartitionsLeft(session, node, "await-merge", body, attempt), cancel);
            }

            if (await RestoreNotes(session, parse, node, cancel) is [_, ..] notes)
            {
                body["restore_report"] = new JsonArray([.. notes.Select(static note => JsonValue.Create(note))]);
                done = string.Join('\n', [done, .. notes, "Check the data, then run 'dynamo restore acknowledge'."]);
            }

            await Report(session, parse, body, done);
            return ExitCode.Success;
        });
    }

    // The merge may have left out a restored backup. The loss has been accepted, so a failure here is only reported.
    private static async Task<List<string>> RestoreNotes(
        Session session, ParseResult parse, NodeClient node, CancellationToken cancel)
    {
        List<string> notes = [];
        try
        {
            var reports = await RestoreReports.Read(node, session.Access(parse), cancel);
            notes = reports.Notes;
            reports.ThrowIfUnfinished();
        }
        catch (CommandFailure failure)
        {
            await session.Terminal.Error.WriteLineAsync(
                $"{failure.Message.Trim()}\nIf a member was restored, run 'dynamo wait restored' for its report.",
                CancellationToken.None);
        }

        return notes;
    }

    // Returns the number of partitions that were still merging at the node's timeout, or null once all serve.
    private static async Task<string?> PartitionsLeft(
        Session session, NodeClient node, string verb, JsonObject body, CancellationToken cancel)
    {
        using var response = await node.SendUnchecked(HttpMethod.Post, $"{Types}/{verb}", cancel, body);
        if (response.Header(TypeEndpoints.MergingHeader) is { } left) return left;
        if (response.Header(TypeEndpoints.RecoveredHeader) is { } tables)
        {
            await session.Terminal.Error.WriteLineAsync(
                $"Tables recovered as NAME.recovered-ID, because their names have been used again: {tables}.",
                CancellationToken.None);
        }

        await response.EnsureSuccess(cancel);
        return null;
    }

    private static Command List(Session session)
    {
        var command = new Command("list", "List the bucket types and whether they are active.");
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var response = await node.Json(Types, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(response);
            else
                foreach (var type in response["types"]!.AsArray())
                    await session.Terminal.Text.WriteLineAsync(
                        $"{type!["name"]} ({ActivationStatus(type)})", CancellationToken.None);
            return ExitCode.Success;
        });
    }

    private static Command Status(Session session)
    {
        var type = Type();
        var command = new Command("status", "Show a bucket type's properties.") { type };
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var name = parse.GetValue(type)!;
            var found = (await node.Json(Types, cancel))["types"]!.AsArray().FirstOrDefault(t => (string?)t!["name"] == name)
                ?? throw Failure($"{name} is not an existing bucket type.");
            if (session.WantsJson(parse))
            {
                session.Terminal.Json(found);
                return ExitCode.Success;
            }

            await session.Terminal.Text.WriteLineAsync($"{name} is {ActivationStatus(found)}", CancellationToken.None);
            PropsCommand.Show(session, found["props"]);
            return ExitCode.Success;
        });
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
        await Report(session, parse, body, (string)body["type"]! + done);
    }

    private static async Task Report(Session session, ParseResult parse, JsonObject body, string done)
    {
        if (session.WantsJson(parse)) session.Terminal.Json(body);
        else await session.Terminal.Text.WriteLineAsync(done);
    }
}
