using System.CommandLine;
using System.Net;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Commands;

/// <summary>The options that make a put or delete conditional.</summary>
internal sealed class WriteConditions
{
    private readonly Option<bool> _ifAbsent = new("--if-absent")
    {
        Description = "Write only if the key has no value. Requires a consistent bucket type.",
        Arity = ArgumentArity.Zero,
    };

    private readonly Option<bool> _ifUnchanged = new("--if-unchanged")
    {
        Description = "Write only if the key is unchanged since the get that returned the context. "
            + "Requires a consistent bucket type.",
        Arity = ArgumentArity.Zero,
    };

    /// <summary>Adds the options to a command.</summary>
    /// <param name="command">The command.</param>
    /// <param name="canCreate">Whether to offer <c>--if-absent</c>.</param>
    /// <param name="contexts">The command's options that supply a context.</param>
    public WriteConditions(Command command, bool canCreate, params Option[] contexts)
    {
        if (canCreate) command.Options.Add(_ifAbsent);
        command.Options.Add(_ifUnchanged);
        command.Validators.Add(result =>
        {
            var hasContext = contexts.Any(context => result.GetResult(context) is not null);
            if (result.GetValue(_ifAbsent) && (hasContext || result.GetValue(_ifUnchanged)))
                result.AddError("--if-absent cannot be combined with a context or --if-unchanged.");
            else if (result.GetValue(_ifUnchanged) && !hasContext)
                result.AddError("--if-unchanged requires --context or --context-file.");
        });
    }

    /// <summary>Determines how to write to a bucket, which may take a request for its properties.</summary>
    /// <exception cref="CommandFailure">The condition cannot be checked exactly.</exception>
    public async Task<WriteMode> ModeFor(
        ParseResult parse, NodeClient node, string bucket, string? context, CancellationToken cancel)
    {
        var condition = Array.Find([_ifAbsent, _ifUnchanged], parse.GetValue);
        if (await IsConsistent(node, bucket, mustKnow: condition is not null, cancel))
        {
            // A node would take an empty context for a create, which --if-absent requests explicitly.
            return context is "" ? throw UsageError("The context is empty. Nothing was sent.")
                : condition == _ifAbsent ? WriteMode.IfAbsent : WriteMode.Consistent;
        }

        return condition is null ? WriteMode.Ordinary : throw Failure(
            $"{condition.Name} requires a consistent bucket, and {bucket} is not one. Nothing was written. Create a "
            + "type with 'dynamo bucket-type create TYPE consistent=true', and select it with --type.");
    }

    private static async Task<bool> IsConsistent(NodeClient node, string bucket, bool mustKnow, CancellationToken cancel)
    {
        // The default type is never consistent.
        if (node.BucketType is null) return false;
        using var response = await node.SendUnchecked(HttpMethod.Get, $"{node.BucketPath(bucket)}/props", cancel);
        // An unconditional write reports an unknown type itself, and does not need permission to read.
        if (!mustKnow && response.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.Forbidden) return false;
        await response.EnsureSuccess(cancel);
        return (bool?)JsonNode.Parse(await response.Content.ReadAsStringAsync(cancel))?["props"]?["consistent"] == true;
    }
}
