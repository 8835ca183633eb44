using System.Text.Json;
using Dynamo.Core;
using Dynamo.Platform;
using Microsoft.Net.Http.Headers;

namespace Dynamo.Http;

/// <summary>POST /admin/cluster/…: stages, plans and commits membership changes on one node.</summary>
/// <remarks>
/// Responds with 202 on success, 400 for an invalid request, 409 if the change is rejected, and 503 if the node is not
/// ready.
/// </remarks>
internal static class MembershipEndpoints
{
    private const int MaxBytes = 16 * 1024;

    /// <summary>Stages the change that the last segment of the path names.</summary>
    public static async Task Stage(HttpRequestContext ctx)
    {
        var kind = ctx.Target.Segments[^1];
        if (await ReadBody(ctx, MembershipBody.AllowedFields(kind)).ConfigureAwait(false) is not { } body) return;
        var microseconds = ctx.Options.Time.GetUtcNow().ToUnixTimeMilliseconds() * 1000;
        var error = body.ToChange(kind, new ChangeOrigin(ctx.Node.Self, "", new Instant(microseconds)), out var change);
        if (error.Length > 0) await HttpResponses.Text(ctx, 400, error).ConfigureAwait(false);
        else await Staged(ctx, await ctx.Node.Stage(change, body.Force).ConfigureAwait(false), 202).ConfigureAwait(false);
    }

    /// <summary>Discards the staged changes.</summary>
    public static async Task Clear(HttpRequestContext ctx)
    {
        if (await ReadBody(ctx, []).ConfigureAwait(false) is not null) await Staged(ctx, await ctx.Node.ClearStaged().ConfigureAwait(false), 200).ConfigureAwait(false);
    }

    /// <summary>Returns the plan for the staged changes.</summary>
    public static async Task Plan(HttpRequestContext ctx)
    {
        if (ctx.IsMethod("POST") && await ReadBody(ctx, []).ConfigureAwait(false) is null) return;
        await Planned(ctx, await ctx.Node.Plan().ConfigureAwait(false), 200).ConfigureAwait(false);
    }

    /// <summary>Commits the staged changes. If <c>based_on</c> is given, the plan must still match it.</summary>
    public static async Task Commit(HttpRequestContext ctx)
    {
        if (await ReadBody(ctx, ["based_on"]).ConfigureAwait(false) is not { } body) return;
        ulong? basedOn = null;
        if (body.Text("based_on") is { } text)
        {
            if (!MembershipJson.TryDigest(text, out var digest))
            {
                await HttpResponses.Text(ctx, 400, "\"based_on\" must be the 16 hexadecimal digits that a plan showed.").ConfigureAwait(false);
                return;
            }

            basedOn = digest;
        }

        await Planned(ctx, await ctx.Node.Commit(basedOn).ConfigureAwait(false), 202).ConfigureAwait(false);
    }

    /// <summary>Parses the body. Returns null if an error response has been sent.</summary>
    /// <remarks>Requiring application/json prevents CSRF, because an HTML form cannot send it.</remarks>
    internal static async Task<MembershipBody?> ReadBody(HttpRequestContext ctx, string[] allowedFields)
    {
        if (await BodyReader.Read(ctx.Request, MaxBytes, ctx.Aborted).ConfigureAwait(false) is not { } bytes)
        {
            await HttpResponses.Text(ctx, 413, $"The body has more than {MaxBytes} bytes.").ConfigureAwait(false);
            return null;
        }

        // An empty object is equivalent to no body.
        if (string.Concat(SavedText.Decode(bytes).Where(static c => !char.IsWhiteSpace(c))) is "" or "{}") bytes = [];
        if (bytes.Length > 0 && !(MediaTypeHeaderValue.TryParse(ctx.Request.ContentType, out var type)
            && type.MediaType.Equals("application/json", StringComparison.OrdinalIgnoreCase)))
        {
            await HttpResponses.Text(ctx, 415, "Membership changes must have Content-Type application/json.").ConfigureAwait(false);
            return null;
        }

        var error = MembershipBody.Read(bytes, allowedFields, out var body);
        if (error.Length == 0) return body;
        await HttpResponses.Text(ctx, 400, error).ConfigureAwait(false);
        return null;
    }

    private static Task Staged(HttpRequestContext ctx, MembershipAnswer<MembershipStatus> result, int status) =>
        result.Value is not { } membership ? Reject(ctx, result.IsReady, result.Sentence) : HttpResponses.Json(ctx, json =>
        {
            json.WriteStartObject();
            MembershipJson.WriteStaged(json, membership);
            json.WriteEndObject();
        }, status);

    private static Task Planned(HttpRequestContext ctx, MembershipAnswer<MembershipPlan> result, int status) =>
        result.Value is not { } plan
            ? Reject(ctx, result.IsReady, result.Sentence)
            : HttpResponses.Json(ctx, json => MembershipJson.Write(json, plan), status);

    private static Task Reject(HttpRequestContext ctx, bool isReady, string message) => HttpResponses.Text(ctx, isReady ? 409 : 503, message);
}

/// <summary>The body of a membership request, parsed strictly so that a typo cannot alter the change.</summary>
internal sealed class MembershipBody
{
    private readonly SortedDictionary<string, string> _strings = new(StringComparer.Ordinal);

    public bool Force { get; private set; }

    public int? Weight { get; private set; }

    /// <summary>Returns a string property, or null if it is absent.</summary>
    public string? Text(string name) => _strings.GetValueOrDefault(name);

    /// <summary>Parses a body that may contain only the given fields. Returns an error message, or "".</summary>
    public static string Read(ReadOnlyMemory<byte> bytes, string[] allowedFields, out MembershipBody body)
    {
        body = new MembershipBody();
        if (bytes.IsEmpty) return "";
        if (allowedFields.Length == 0) return "The body must be empty or {}.";
        var usage = $"The body must be a JSON object with {string.Join(", ", allowedFields.Select(static k => $"\"{k}\""))}.";
        try
        {
            using var document = BodyReader.ParseJson(bytes);
            if (document.RootElement.ValueKind != JsonValueKind.Object) return usage;
            foreach (var property in document.RootElement.EnumerateObject())
            {
                if (!allowedFields.Contains(property.Name)) return usage;
                if (body.ReadProperty(property.Name, property.Value) is { Length: > 0 } error) return error;
            }

            return "";
        }
        catch (JsonException ex)
        {
            return $"{usage} {BodyReader.DescribeJsonError(bytes, ex)}";
        }
        catch (InvalidOperationException)
        {
            // A name or string contains an unpaired surrogate.
            return usage;
        }
    }

    /// <summary>Builds the change for a kind (the last path segment). Returns an error message, or "".</summary>
    public string ToChange(string kind, ChangeOrigin at, out MembershipChange change)
    {
        change = null!;
        var origin = at with { By = Text("by") ?? "" };
        var first = kind == "replace" ? "old" : "node";
        if (Name(first, out var node) is { Length: > 0 } error) return error;
        var replacement = default(NodeId);
        if (kind == "replace" && Name("new", out replacement) is { Length: > 0 } newNameError) return newNameError;
        if (kind == "weight" && Weight is null) return "\"weight\" is missing.";
        change = kind switch
        {
            "join" => new MembershipChange.Join(new RingMember(node, Weight ?? 1, Text("zone") ?? ""), origin),
            "leave" => new MembershipChange.Leave(node, origin),
            "remove" => new MembershipChange.Remove(node, origin),
            "replace" => new MembershipChange.Replace(node, replacement, origin),
            _ => new MembershipChange.Weigh(node, Weight!.Value, origin),
        };
        return change.Check();
    }

    /// <summary>Returns the properties allowed for a kind of change.</summary>
    public static string[] AllowedFields(string kind) => kind switch
    {
        "join" => ["node", "weight", "zone", "by"],
        "remove" => ["node", "force", "by"],
        "replace" => ["old", "new", "force", "by"],
        "weight" => ["node", "weight", "by"],
        _ => ["node", "by"],
    };

    private string Name(string property, out NodeId node)
    {
        node = default;
        if (Text(property) is not { } text) return $"\"{property}\" is missing.";
        return NodeId.TryParse(text, out node)
            ? ""
            : $"\"{property}\" must be a node's name: 1 to {NodeId.MaxLength} letters, digits, '-', '_' or '.'.";
    }

    private string ReadProperty(string name, JsonElement value)
    {
        switch (name)
        {
            case "force":
                if (value.ValueKind is not (JsonValueKind.True or JsonValueKind.False)) return "\"force\" must be true or false.";
                Force = value.GetBoolean();
                return "";
            case "weight":
                if (value.ValueKind != JsonValueKind.Number || !value.TryGetInt32(out var weight))
                    return $"\"weight\" must be an integer, 1 to {RingMember.MaxWeight}.";
                Weight = weight;
                return "";
            default:
                if (value.ValueKind != JsonValueKind.String) return $"\"{name}\" must be a string.";
                _strings[name] = value.GetString()!;
                return "";
        }
    }
}

/// <summary>A fingerprint of a membership plan, covering its base history and its changes.</summary>
/// <remarks>
/// The history digest alone is not enough: changes that another administrator stages in the meantime also alter the
/// plan, and would be committed unreviewed.
/// </remarks>
public static class PlanMark
{
    /// <summary>Returns the plan's fingerprint, which is the same in every process.</summary>
    public static ulong Of(MembershipPlan plan)
    {
        var writer = new WireWriter();
        foreach (var change in plan.Changes) change.Write(writer);
        return StableHash.Of(writer.Written, plan.BasedOn);
    }

    /// <summary>
    /// Returns an error message if the plan differs from the reviewed fingerprint, or "" if it matches or the
    /// fingerprint is null.
    /// </summary>
    public static string Check(MembershipPlan plan, ulong? lookedAt) => lookedAt is null || lookedAt == Of(plan)
        ? ""
        : "The membership or the staged changes have changed since this plan was made; review a new plan before committing.";
}
