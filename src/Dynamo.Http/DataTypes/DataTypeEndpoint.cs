using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Http;

/// <summary>Endpoints for CRDTs: <c>/types/{type}/buckets/{bucket}/datatypes/{key}</c>.</summary>
internal static class DataTypeEndpoint
{
    public static async Task Get(HttpRequestContext ctx)
    {
        if (Validate(ctx, out var target, out var query) is { } rejection)
        {
            await rejection.ConfigureAwait(false);
            return;
        }

        var result = ctx.Target.Query("element") is { } element
            ? await target.Find(KeyText.Bytes(Encoding.UTF8.GetBytes(element)), query.Get).ConfigureAwait(false)
                : await target.Read(query.Get).ConfigureAwait(false);
        await (result.Value is not null ? WriteResult(ctx, result)
            : result.Outcome is not NotFound ? Failure(ctx, result.Outcome)
            : HttpResponses.Json(ctx, json => WriteMissing(json, target.Kind), 404)).ConfigureAwait(false);
    }

    public static Task Update(HttpRequestContext ctx) => Update(ctx, created: false);

    /// <summary>Applies an update under a new, server-generated key.</summary>
    public static Task Create(HttpRequestContext ctx)
    {
        ctx.NamedKey = Key.Of(ctx.Type, TypedBucket.BucketOf(ctx.Bucket), Vtag.Random());
        return Update(ctx, created: true);
    }

    public static async Task Delete(HttpRequestContext ctx)
    {
        if (Validate(ctx, out var target, out var query) is { } rejection)
        {
            await rejection.ConfigureAwait(false);
            return;
        }

        if (await BodyReader.Read(ctx.Request, ctx.Options.MaxValueBytes + Base64Length(DataContext.MaxTokenBytes), ctx.Aborted).ConfigureAwait(false) is not { } body)
        {
            await HttpResponses.Text(ctx, 413, "The body is larger than the maximum context size.").ConfigureAwait(false);
            return;
        }

        var (error, context) = ReadContext(ctx, body);
        if (error.Length > 0)
        {
            await HttpResponses.Text(ctx, 400, error).ConfigureAwait(false);
            return;
        }

        query = query.ForDelete(ctx.Node.Properties(ctx.Bucket));
        var outcome = await target.Delete(context, query.Get, query.Put).ConfigureAwait(false);
        await (outcome is Stored ? HttpResponses.Success(ctx, "application/json") : Failure(ctx, outcome)).ConfigureAwait(false);
    }

    private static async Task Update(HttpRequestContext ctx, bool created)
    {
        if (Validate(ctx, out var target, out var query) is { } rejection)
        {
            await rejection.ConfigureAwait(false);
            return;
        }

        // The context of a large set can be much longer than the operation, so it does not count toward the limit.
        var limit = ctx.Options.MaxValueBytes;
        if (await BodyReader.Read(ctx.Request, limit + Base64Length(DataContext.MaxTokenBytes), ctx.Aborted).ConfigureAwait(false) is not { } body)
        {
            await HttpResponses.Text(ctx, 413, $"The update exceeds the limit of {limit} bytes.").ConfigureAwait(false);
            return;
        }

        var (error, operation, context) = await Read(target, query, body).ConfigureAwait(false);
        if (error.Length == 0 && body.Length - Base64Length(context.Length) > limit)
        {
            await HttpResponses.Text(ctx, 413, $"The update exceeds the limit of {limit} bytes.").ConfigureAwait(false);
            return;
        }

        if (error.Length > 0)
        {
            await HttpResponses.Text(ctx, 400, error).ConfigureAwait(false);
            return;
        }

        var result = await target.Update(operation, context, query.Put).ConfigureAwait(false);
        if (result.Outcome is not Stored)
        {
            await Failure(ctx, result.Outcome).ConfigureAwait(false);
            return;
        }

        // Riak clients parse the key from a /keys/ path, which is readable if the bucket type has a datatype.
        if (created) ctx.Response.Headers.Location = ctx.KeyPath(ctx.Key, target.Kind is null ? "datatypes" : "keys");
        if (query.Put.ReturnBody)
        {
            await WriteResult(ctx, result with { Value = result.Value ?? DataValue.Plain(operation.Kind) }, created ? 201 : 200).ConfigureAwait(false);
            return;
        }

        if (created) ctx.Response.ContentLength = 0;
        await HttpResponses.Success(ctx, "application/json", created ? 201 : 204).ConfigureAwait(false);
    }

    // Accepts the context in the body, as updates do, or in the header, as plain deletes do. A large set's context does
    // not fit in a header.
    private static (string Error, ReadOnlyMemory<byte> Context) ReadContext(HttpRequestContext ctx, byte[] body)
    {
        var error = WriteEndpoints.ReadContext(ctx.Request, "X-Riak-Vclock", out var seen);
        if (error.Length > 0 || string.IsNullOrWhiteSpace(SavedText.Decode(body))) return (error, seen);
        try
        {
            using var document = BodyReader.ParseJson(body);
            error = DataOperationParser.ReadContext(document.RootElement, out var context);
            return (error, context.Length > 0 ? context : seen);
        }
        catch (JsonException ex)
        {
            return ($"A delete takes JSON like {{\"context\":\"…\"}}, or nothing. {BodyReader.DescribeJsonError(body, ex)}", default);
        }
    }

    private static int Base64Length(int bytes) => (bytes + 2) / 3 * 4;

    private static async Task<(string Error, DataOperation Operation, byte[] Context)> Read(
        DataTarget target, OperationQuery query, byte[] body)
    {
        try
        {
            using var document = BodyReader.ParseJson(body);
            // A lone "remove" is ambiguous, so use the type of the stored value.
            var kind = target.Kind ?? DataOperationParser.KindOf(document.RootElement)
                ?? (await target.Read(query.Get).ConfigureAwait(false)).Value?.Kind ?? DataKind.Set;
            var error = DataKinds.IsOfBuckets(kind) ? DataOperationParser.Read(document.RootElement, kind, out var operation)
                : Invalid(out operation, "Registers and flags can only be fields of maps.");
            byte[] context = [];
            if (error.Length == 0) error = DataOperationParser.ReadContext(document.RootElement, out context);
            return (error, operation, context);
        }
        catch (JsonException ex)
        {
            return ($"The update must be JSON like {{\"add\":\"milk\"}}. {BodyReader.DescribeJsonError(body, ex)}", default, []);
        }
        catch (InvalidOperationException)
        {
            return ("The update contains an unpaired UTF-16 surrogate.", default, []);
        }

        static string Invalid(out DataOperation operation, string error)
        {
            operation = default;
            return error;
        }
    }

    private static Task? Validate(HttpRequestContext ctx, out DataTarget target, out OperationQuery query)
    {
        target = null!;
        var error = OperationQuery.ReadWrite(ctx.Target, ctx.Node.Properties(ctx.Bucket), out query);
        if (error.Length == 0) error = DataTarget.Resolve(ctx.Node, ctx.Key, out target);
        if (error.Length == 0 && DataKinds.TryParse(ctx.Target.Query("type"), out var kind)) target = target.OfKind(kind);
        return error.Length > 0 ? HttpResponses.Text(ctx, 400, error) : null;
    }

    private static Task WriteResult(HttpRequestContext ctx, DataTypeResult result, int status = 200)
    {
        var withContext = OperationQuery.ReadFlag(ctx.Target.Query("include_context")) != false;
        return HttpResponses.Json(ctx, json => DataJson.Write(json, result.Value!, withContext ? result.Context : default),
            status);
    }

    private static void WriteMissing(Utf8JsonWriter json, DataKind? kind)
    {
        json.WriteStartObject();
        if (kind is { } known) json.WriteString("type", DataKinds.NameOf(known));
        json.WriteString("error", "notfound");
        json.WriteEndObject();
    }

    private static Task Failure(HttpRequestContext ctx, Outcome outcome) =>
        outcome is BadRequest { Reason: DataTypes.NeedsSiblings or IncrementRequest.NeedsSiblings }
            ? HttpResponses.Text(ctx, 409, outcome.Sentence) : HttpResponses.Failure(ctx, outcome);
}

/// <summary>The CRDT that an HTTP or Protocol Buffers request addresses, and its operations.</summary>
/// <remarks>A top-level counter is stored under the plain key; other CRDTs use a separate data key.</remarks>
internal sealed class DataTarget
{
    private readonly INodePort _node;
    private readonly Key _plain, _data;

    // In a bucket with a datatype, a plain put stores its value next to the CRDT, under the same name.
    private readonly bool _mayHavePlainValue;

    private DataTarget(INodePort node, Key plain, Key data, DataKind? kind, bool mayHavePlainValue)
    {
        _node = node;
        _plain = plain;
        _data = data;
        _mayHavePlainValue = mayHavePlainValue;
        Kind = kind;
    }

    /// <summary>The bucket's datatype, or null if each key may have any type.</summary>
    public DataKind? Kind { get; }

    /// <summary>Creates the target for a key. Returns an error message, or "".</summary>
    public static string Resolve(INodePort node, Key key, out DataTarget target)
    {
        var isValid = Key.TryCreateData(
            TypedBucket.TypeOf(key.Bucket), TypedBucket.BucketOf(key.Bucket), key.Name, out var data, out var error);
        var kind = node.Properties(key.Bucket).DataType;
        target = isValid ? new DataTarget(node, key, data, kind, kind is not (null or DataKind.Counter)) : null!;
        return error;
    }

    /// <summary>
    /// Narrows the target to one type if the bucket has no datatype. In such a bucket, a set and a map with the same
    /// name are distinct.
    /// </summary>
    public DataTarget OfKind(DataKind kind) => Kind is null ? new DataTarget(_node, _plain, _data, kind, false) : this;

    public async Task<DataTypeResult> Read(GetOptions options)
    {
        if (Kind != DataKind.Counter)
        {
            var outcome = await _node.Execute(new GetRequest(_data, options)).ConfigureAwait(false);
            if (outcome is Found found) return DataTypeResult.Of(found.Siblings, Kind, found.Context);
            if (outcome is not NotFound || Kind is not null) return new DataTypeResult(outcome);
        }

        var plain = await _node.Execute(new GetRequest(_plain, options)).ConfigureAwait(false);
        return plain is not Found { Siblings: var entries } ? new DataTypeResult(plain)
            : Counter.ValueOf(entries) is { } number ? new DataTypeResult(plain, DataValue.Plain(DataKind.Counter, number))
            : new DataTypeResult(NotFound.Nothing);
    }

    /// <summary>Reads a single element of a set. The result has no value if the element is absent.</summary>
    public async Task<DataTypeResult> Find(byte[] element, GetOptions options)
    {
        var kind = Kind ?? DataKind.Set;
        if (kind is not (DataKind.Set or DataKind.GrowOnlySet))
            return new DataTypeResult(new BadRequest($"A {DataKinds.NameOf(kind)} has no elements to look for."));
        var outcome = await _node.Execute(new GetRequest(_data.At(DataPath.Root(kind).Of(element, out _)), options)).ConfigureAwait(false);
        return outcome is Found found ? DataTypeResult.Of(found.Siblings, kind, default) : new DataTypeResult(outcome);
    }

    /// <summary>
    /// Reads a key as the object API shows it: a CRDT as a JSON value, with any plain values as its siblings. Counters
    /// are already plain values.
    /// </summary>
    public static Task<Outcome> ReadValue(INodePort node, Key key, GetOptions options) =>
        node.Properties(key.Bucket).DataType is null or DataKind.Counter
            ? node.Execute(new GetRequest(key, options)) : ReadAsValue(node, key, options);

    /// <summary>Applies an operation. The result includes the new value if ReturnBody is set.</summary>
    public async Task<DataTypeResult> Update(DataOperation operation, ReadOnlyMemory<byte> context, PutOptions options)
    {
        ClientRequest request = operation.Update is { } update
            ? update.ToRequest(_data, context, options) : new IncrementRequest(_plain, operation.Delta, options);
        var outcome = await _node.Execute(request).ConfigureAwait(false);
        if (outcome is not Stored stored || !options.ReturnBody) return new DataTypeResult(outcome);
        return operation.Update is null
            ? new DataTypeResult(outcome, DataValue.Plain(DataKind.Counter, Counter.ValueOf(stored.Siblings) ?? 0))
            : DataTypeResult.Of(stored.Siblings, operation.Kind, stored.Context, outcome);
    }

    /// <summary>Deletes what the context covers or, without a context, what a read returns.</summary>
    public async Task<Outcome> Delete(ReadOnlyMemory<byte> context, GetOptions get, PutOptions put)
    {
        var outcome = await DeleteData(context, get, put).ConfigureAwait(false);
        // A context belongs to either the CRDT or the plain value, never to both.
        if (!_mayHavePlainValue || (outcome is not (BadContext or NotFound) && !(outcome is Stored && context.IsEmpty))) return outcome;
        var plain = await _node.Execute(new DeleteRequest(_plain, context, put, get)).ConfigureAwait(false);
        return plain is NotFound || (plain is BadContext && outcome is NotFound) ? outcome : plain;
    }

    private async Task<Outcome> DeleteData(ReadOnlyMemory<byte> context, GetOptions get, PutOptions put)
    {
        var seen = await Read(get).ConfigureAwait(false);
        return seen.Value is not { Kind: var kind } ? seen.Outcome : await _node.Execute(kind == DataKind.Counter
            ? new DeleteRequest(_plain, context, put, get)
            : new DataUpdate(kind).Remove(DataPath.Root(kind)).ToRequest(_data, context, put)).ConfigureAwait(false);
    }

    private static async Task<Outcome> ReadAsValue(INodePort node, Key key, GetOptions options)
    {
        if (Resolve(node, key, out var target) is { Length: > 0 } error) return new BadRequest(error);
        var outcome = await node.Execute(new GetRequest(target._data, options)).ConfigureAwait(false);
        if (outcome is not (Found or NotFound)) return outcome;
        var plainOutcome = await node.Execute(new GetRequest(key, options)).ConfigureAwait(false);
        if (plainOutcome is not (Found or NotFound)) return plainOutcome;
        if (outcome is not Found found || DataValue.Of(found.Siblings, target.Kind!.Value) is not { } value)
            return plainOutcome is Found ? plainOutcome : outcome;
        var body = HttpResponses.JsonBytes(json => DataJson.Write(json, value, default));
        var latest = found.Siblings[0];
        // Derive the tag from the content, so that it also changes when an element is removed.
        var tag = new Dot(latest.Dot.Replica, StableHash.Of(body.Span));
        var visible = latest with { Dot = tag, Value = new Value { ContentType = "application/json", Body = body } };
        return plainOutcome is Found plain ? new Found([visible, .. plain.Siblings], plain.Context) : new Found([visible], found.Context);
    }
}

/// <summary>A client's operation on a CRDT.</summary>
/// <param name="Kind">The CRDT type.</param>
/// <param name="Update">The changes, or null for a top-level counter.</param>
/// <param name="Delta">The increment of a top-level counter.</param>
internal readonly record struct DataOperation(DataKind Kind, DataUpdate? Update, long Delta = 0);

/// <summary>The result of a CRDT request.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Value">The value, or null if it does not exist or was not requested.</param>
/// <param name="Context">The causal context for removals; empty for types without one, such as counters.</param>
internal readonly record struct DataTypeResult(
    Outcome Outcome, DataValue? Value = null, ReadOnlyMemory<byte> Context = default)
{
    /// <summary>Builds a result from siblings, inferring the type if it is null.</summary>
    public static DataTypeResult Of(
        ImmutableArray<Sibling> visible, DataKind? kind, ReadOnlyMemory<byte> context, Outcome? outcome = null)
    {
        var value = kind is { } known ? DataValue.Of(visible, known) : DataValue.Of(visible);
        var hasContext = value?.Kind is DataKind.Set or DataKind.Map;
        return new DataTypeResult(outcome ?? NotFound.Nothing, value, hasContext ? context : default);
    }
}
