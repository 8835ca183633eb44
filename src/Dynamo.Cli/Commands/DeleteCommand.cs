using System.CommandLine;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Commands;

internal static class DeleteCommand
{
    private const string Summary = "Delete a key, or all keys of a bucket.";

    private const string Details = """
        With the context from a get, it deletes exactly the values that the get returned, and concurrent writes survive.
        Without a context, it deletes the values that the node reads first. Exit code 1 means that the key was not found.

        In a consistent bucket, a delete with a context succeeds only if the key is unchanged. Exit code 5 means that it
        has changed, and 6 that the outcome is unknown. The delete is never sent twice.

        --all lists the bucket and deletes each key. Keys written meanwhile may survive. If it is interrupted, run it again.

        Examples:
          dynamo delete carts alice
          dynamo delete carts --all
          dynamo get carts alice --context-file ctx && dynamo delete carts alice --context-file ctx
        """;

    // Enough to keep a cluster busy without starving its other clients.
    private const int DeleteConcurrency = 16;

    public static Command Create(Session session)
    {
        var bucket = KeyArguments.Bucket();
        var key = KeyArguments.Key();
        key.Arity = ArgumentArity.ZeroOrOne;
        var all = Flag("--all", "Delete every key of the bucket.");
        var context = KeyArguments.Context();
        var contextFile = KeyArguments.ContextFile("Read the context from a file written by get.");
        var command = new DocumentedCommand("delete", Summary, Details) { bucket, key, all, context, contextFile };
        command.Validators.Add(result =>
        {
            var isOne = result.GetResult(key) is { Tokens.Count: > 0 };
            if (!result.GetValue(all) && !isOne) result.AddError("KEY is missing; --all deletes every key of the bucket.");
            else if (result.GetValue(all) && (isOne || result.GetResult(context) is not null || result.GetResult(contextFile) is not null))
                result.AddError("--all cannot be combined with a KEY or a context.");
        });
        var conditions = new WriteConditions(command, canCreate: false, context, contextFile);
        var options = RequestOptions.ForDelete(command);
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k) = (parse.GetValue(bucket)!, parse.GetValue(key)!);
            var given = KeyArguments.ReadContext(parse, context, contextFile);
            var mode = await conditions.ModeFor(parse, node, b, given, cancel);
            if (parse.GetValue(all)) return await Empty(session, parse, node, b, options.Query(parse), mode, cancel);
            var deleted = await node.Delete(b, k, options.Query(parse), given, cancel, mode);
            if (session.WantsJson(parse)) session.Terminal.Json(new { Bucket = b, Key = k, Deleted = deleted });
            if (!deleted) await TableHint.ForBucket(session.Terminal, node, b, cancel);
            return deleted ? ExitCode.Success : throw Failure($"{b}/{k} is not found.");
        });
    }

    private static async Task<int> Empty(
        Session session, ParseResult parse, NodeClient node, string bucket, string query, WriteMode mode,
        CancellationToken cancel)
    {
        var deleted = 0L;
        var pages = node.Stream($"{node.BucketPath(bucket)}/keys?keys=stream", cancel);
        await foreach (var page in pages)
            await Parallel.ForEachAsync(page.Keys ?? [], new ParallelOptions { MaxDegreeOfParallelism = DeleteConcurrency, CancellationToken = cancel }, async (key, stop) =>
            {
                if (await node.Delete(bucket, key, query, null, stop, mode)) Interlocked.Increment(ref deleted);
            });
        if (session.WantsJson(parse)) session.Terminal.Json(new { Bucket = bucket, Deleted = deleted });
        else session.Terminal.Text.WriteLine($"{deleted} keys of {bucket} are deleted.");
        if (deleted == 0) await TableHint.ForBucket(session.Terminal, node, bucket, cancel);
        return ExitCode.Success;
    }
}
