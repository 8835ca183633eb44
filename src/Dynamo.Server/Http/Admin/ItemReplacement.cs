namespace Dynamo.Http;

/// <summary>
/// <c>POST /admin/versions/replace?items=true</c>: the conditional writes by which <c>dynamo copy</c> and
/// <c>dynamo import</c> store a batch of a table's items.
/// </summary>
/// <remarks>
/// The command derives index terms and the change log from the table's definition. Like a call of the DynamoDB API,
/// the writes therefore start only while that definition is known to be current, or a new index or stream would miss
/// them.
/// </remarks>
internal static class ItemReplacement
{
    // The time for which the DynamoDB API may use a definition, from the start of its read.
    private static readonly TimeSpan DefinitionLifetime = TimeSpan.FromSeconds(1);

    public static async Task Run(HttpRequestContext ctx, byte[] body)
    {
        if (await ctx.RejectIf(VersionsWireFormat.DecodeItemBatch(body, out var batch)).ConfigureAwait(false)) return;

        // An empty batch tells a client that the node supports this request, and with a log, that log's generation.
        if (batch.Writes.Count == 0)
        {
            await (batch.Log is { } unused ? RespondWithGeneration(ctx, batch.Definition, unused) : Respond(ctx, []))
                .ConfigureAwait(false);
            return;
        }

        var states = await Task.WhenAll(batch.Writes.Select(write => write.Version == 0
            ? Task.FromResult<Outcome?>(null)
            : Read(ctx, write.Key))).ConfigureAwait(false);
        var writes = batch.Writes.Select(write => InCurrentEra(ctx, write)).ToList();
        var definition = await ReadDefinition(ctx, batch).ConfigureAwait(false);
        if (definition is not Found found)
        {
            await (definition is ConditionFailed
                ? HttpResponses.JsonObject(ctx, static json => json.WriteBoolean("definition_changed", true))
                : HttpResponses.Failure(ctx, definition!)).ConfigureAwait(false);
            return;
        }

        var import = ctx.Node.TableApi()!.ImporterFor(found.Siblings[0].Value!);
        var outcomes = await Task.WhenAll(writes.Zip(
            states, (write, state) => import?.Invoke(write) ?? WriteInAnyEra(ctx, batch, write, state)))
            .ConfigureAwait(false);
        await Respond(ctx, outcomes).ConfigureAwait(false);
    }

    private static ItemBatchWrite InCurrentEra(HttpRequestContext ctx, ItemBatchWrite write) =>
        write with { Era = ctx.Node.TableApi() is { } api ? new EraLimit(api.EraOf(write.Key)) : null };

    // The write suits a later era too, provided that the definition is still current once that era is known.
    private static async Task<Outcome> WriteInAnyEra(
        HttpRequestContext ctx, ItemBatch batch, ItemBatchWrite write, Outcome? state)
    {
        var capture = batch.Log is { } log ? new Capture(log) : null;
        while (true)
        {
            var outcome = await Write(ctx, write, state, capture).ConfigureAwait(false);
            if (outcome is not ConditionFailed { Eras: { } eras }) return outcome;
            ctx.Node.TableApi()!.Learn(eras);
            write = InCurrentEra(ctx, write);
            if (await ReadDefinition(ctx, batch).ConfigureAwait(false) is not Found)
                return new NotReady("The table's definition may have changed during the write.");
        }
    }

    private static async Task<Outcome?> Read(HttpRequestContext ctx, Key key) =>
        await ctx.Node.Execute(new GetRequest(key, GetOptions.None)).ConfigureAwait(false);

    private static async Task<Outcome?> ReadDefinition(HttpRequestContext ctx, ItemBatch batch)
    {
        if (ctx.Node.TableApi() is null) return new NotReady($"The DynamoDB API of {ctx.Node.Self} has not started.");
        var started = ctx.Options.Time.GetTimestamp();
        return await Read(ctx, batch.Definition).ConfigureAwait(false) switch
        {
            Found { Siblings: [var current] } found when current.Dot.Counter == batch.DefinitionVersion =>
                ctx.Options.Time.GetElapsedTime(started) < DefinitionLifetime
                    ? found
                    : new NotReady("The table's definition could not be read in time."),
            Found or NotFound => new ConditionFailed(KeyExists: false),
            var failure => failure,
        };
    }

    private static Task<Outcome> Write(HttpRequestContext ctx, ItemBatchWrite write, Outcome? state, Capture? capture)
    {
        // The route requires the administer permission, and the command encodes items as the DynamoDB API does.
        var request = new ConsistentWriteRequest(write.Key, write.Value, WriteCondition.Absent, PutOptions.None)
        {
            MayWriteTables = true,
            Capture = capture,
            Era = write.Era,
        };
        return state switch
        {
            null => ctx.Node.Execute(request),
            Found { Siblings: [var current] } found when current.Dot.Counter == write.Version =>
                ctx.Node.Execute(request with { Condition = WriteCondition.Unchanged, Context = found.Context }),
            Found or NotFound => Task.FromResult<Outcome>(new ConditionFailed(KeyExists: state is Found)),
            _ => Task.FromResult(state),
        };
    }

    // All logs of a bucket type have the same generation.
    private static async Task RespondWithGeneration(HttpRequestContext ctx, Key key, LogId log)
    {
        var request = new LogExtentRequest(key.Bucket, log, Drains: false);
        var outcome = await ctx.Node.Execute(request).ConfigureAwait(false);
        await (outcome is LogExtent extent
            ? HttpResponses.JsonObject(ctx, json => json.WriteNumber("generation", extent.Generation))
            : HttpResponses.Failure(ctx, outcome)).ConfigureAwait(false);
    }

    private static Task Respond(HttpRequestContext ctx, Outcome[] outcomes) => HttpResponses.JsonObject(
        ctx, json => json.WriteObjects("refused", outcomes.Index().Where(static o => o.Item is not Stored), entry =>
        {
            json.WriteNumber("index", entry.Index);
            json.WriteString("why", entry.Item.Message);
            json.WriteBoolean("changed", entry.Item is ConditionFailed);

            // If a write with an unknown outcome has taken effect, the condition of its repetition fails.
            json.WriteBoolean("again", entry.Item is Unavailable or TimedOut or Overloaded or NotReady);
        }));
}

/// <summary>Conditional writes of a table's items.</summary>
/// <param name="Definition">The key of the table's definition.</param>
/// <param name="DefinitionVersion">The version that the definition must have.</param>
/// <param name="Log">The table's change log; null if it has none.</param>
/// <param name="Writes">The writes.</param>
internal sealed record ItemBatch(
    Key Definition, ulong DefinitionVersion, LogId? Log, IReadOnlyList<ItemBatchWrite> Writes);

/// <summary>A conditional write of an item.</summary>
/// <param name="Key">The item's key.</param>
/// <param name="Version">The version that the key must have, or 0 if it must be absent.</param>
/// <param name="Value">The stored item; null to delete it.</param>
internal sealed record ItemBatchWrite(Key Key, ulong Version, Value? Value)
{
    /// <inheritdoc cref="ConsistentWriteRequest.Era"/>
    public EraLimit? Era { get; init; }
}
