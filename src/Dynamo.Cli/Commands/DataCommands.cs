using System.Text.Json.Nodes;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Commands;

/// <summary>The subcommands and helpers shared by <c>dynamo set</c> and <c>dynamo map</c>.</summary>
internal static class DataCommands
{
    /// <summary>Creates <c>dynamo set get</c> or <c>dynamo map get</c>.</summary>
    public static DocumentedCommand Get(
        Session session, string kind, string summary, string details, Func<JsonNode?, IEnumerable<string>> lines)
    {
        var (bucket, key) = (KeyArguments.Bucket(), KeyArguments.Key());
        var contextFile = KeyArguments.ContextFile("Write the context to this file, for a later remove.");
        var command = new DocumentedCommand("get", summary, details) { bucket, key, contextFile };
        var options = RequestOptions.ForGet(command);
        var listing = new Listing(session, command);
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k) = (parse.GetValue(bucket)!, parse.GetValue(key)!);
            var found = await node.Data(b, k, options.Query(parse, $"type={kind}"), cancel) ?? throw NotFound(b, k);
            if (parse.GetValue(contextFile) is { } file) Files.WriteText(file, $"{found["context"]}\n");
            if (session.WantsJson(parse)) session.Terminal.Json(found);
            else
                foreach (var line in lines(found["value"])) listing.Write(parse, line);
            return ExitCode.Success;
        });
    }

    /// <summary>Creates <c>dynamo set delete</c> or <c>dynamo map delete</c>.</summary>
    public static DocumentedCommand Delete(Session session, string kind, string details)
    {
        var (bucket, key) = (KeyArguments.Bucket(), KeyArguments.Key());
        var (context, contextFile) = (KeyArguments.Context(), KeyArguments.ContextFile("Read the context from a file written by get."));
        context.Description = "The context from a get. Later updates are preserved.";
        var command = new DocumentedCommand("delete", $"Delete a {kind} and its contents.", details) { bucket, key, context, contextFile };
        var options = RequestOptions.ForDelete(command);
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k) = (parse.GetValue(bucket)!, parse.GetValue(key)!);
            var given = KeyArguments.ReadContext(parse, context, contextFile);
            var deleted = await node.DeleteData(b, k, options.Query(parse, $"type={kind}"), given, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(new { Bucket = b, Key = k, Deleted = deleted });
            return deleted ? ExitCode.Success : throw NotFound(b, k);
        });
    }

    public static CommandFailure NotFound(string bucket, string key) =>
        new(ExitCode.Failure, $"{bucket}/{key} is not found.");
}
