using System.Globalization;
using System.Text.Json;
using Dynamo.Core;
using Microsoft.Net.Http.Headers;

namespace Dynamo.Http;

/// <summary>A bucket's properties: GET, PUT (which changes only what it names) and DELETE (back to the standard ones).</summary>
internal static class PropertiesEndpoint
{
    /// <summary>Riak's hll_precision, which is fixed here.</summary>
    public const int HllPrecision = HyperLogLog.Precision;

    private const int MaxBytes = 64 * 1024;

    private const string Shape =
        "bucket PUT must be a JSON object of the form:\n{\"props\":{...bucket properties...}}";

    public static Task Get(Exchange x)
    {
        var properties = x.Node.Properties(x.Bucket);
        return Answer.Json(x, json =>
        {
            json.WriteStartObject();
            Write(json, x.Bucket, properties, isActive: TypedBucket.IsTyped(x.Bucket));
            json.WriteEndObject();
        });
    }

    public static async Task Put(Exchange x)
    {
        if (await Body(x).ConfigureAwait(false) is not { } body) return;
        var before = x.Node.Properties(x.Bucket);
        var wrong = Apply(body, before, out var changed);
        if (wrong.Length == 0 && changed.DataType != before.DataType) wrong = DataTypes.IsOfTypes;
        if (wrong.Length == 0) wrong = changed.Check();
        if (wrong.Length > 0)
            await Answer.Text(x, 400, wrong).ConfigureAwait(false);
        else
            await Set(x, x.Bucket, changed).ConfigureAwait(false);
    }

    /// <summary>The body, which must say that it is JSON; null when it was refused.</summary>
    public static async Task<byte[]?> Body(Exchange x)
    {
        if (!MediaTypeHeaderValue.TryParse(x.Request.ContentType, out var type)
            || !type.MediaType.Equals("application/json", StringComparison.OrdinalIgnoreCase))
        {
            await Answer.Text(x, 415, "Properties are taken as application/json.").ConfigureAwait(false);
            return null;
        }

        if (await BodyReader.Read(x.Request, MaxBytes, x.Aborted).ConfigureAwait(false) is { } body) return body;
        await Answer.Text(x, 413, $"The properties have more than {MaxBytes} bytes.").ConfigureAwait(false);
        return null;
    }

    public static Task Reset(Exchange x) => Set(x, x.Bucket, null);

    /// <summary>Sets the properties of a bucket, or of what else <see cref="TypedBucket"/> names, and answers.</summary>
    public static async Task Set(Exchange x, string bucket, BucketProperties? properties)
    {
        var error = await x.Node.SetProperties(bucket, properties).ConfigureAwait(false);
        await (error.Length == 0 ? Answer.Done(x, "application/json") : Answer.Text(x, PropertyChange.IsFinal(error) ? 409 : 503, error)).ConfigureAwait(false);
    }

    /// <summary>Writes <c>"props":{…}</c>.</summary>
    public static void Write(Utf8JsonWriter json, string? bucket, BucketProperties properties, bool isActive = false)
    {
        json.WriteStartObject("props");
        if (bucket is not null) json.WriteString("name", TypedBucket.BucketOf(bucket));
        // Riak says so of types and their buckets, and not of the default one.
        if (isActive) json.WriteBoolean("active", true);
        json.WriteBoolean("allow_mult", properties.AllowMult);
        json.WriteBoolean("basic_quorum", properties.BasicQuorum);
        WriteFunction(json, "chash_keyfun", "riak_core_util", "chash_std_keyfun");
        if (properties.DataType is { } kind) json.WriteString("datatype", DataKinds.NameOf(kind));
        WriteSize(json, "dw", properties.DW);
        if (properties.DataType == DataKind.HyperLogLog) json.WriteNumber("hll_precision", HllPrecision);
        json.WriteBoolean("last_write_wins", properties.LastWriteWins);
        WriteFunction(json, "linkfun", "riak_kv_wm_link_walker", "mapreduce_linkfun");
        json.WriteNumber("n_val", properties.NVal);
        json.WriteBoolean("notfound_ok", properties.NotFoundOk);
        WriteNone(json, "postcommit");
        WriteSize(json, "pr", properties.PR);
        WriteNone(json, "precommit");
        WriteSize(json, "pw", properties.PW);
        WriteSize(json, "r", properties.R);
        if (!properties.Replicate) json.WriteBoolean("replicate", false);
        WriteSize(json, "rw", properties.RW);
        if (properties.Ttl is { } ttl) json.WriteNumber("ttl", ttl.TotalSeconds);
        WriteSize(json, "w", properties.W);
        json.WriteEndObject();
    }

    /// <summary>Applies a PUT's body to properties; "" when it could be read, else one sentence.</summary>
    public static string Apply(ReadOnlyMemory<byte> body, BucketProperties properties, out BucketProperties changed)
    {
        changed = properties;
        try
        {
            using var document = BodyReader.Json(body);
            if (document.RootElement.ValueKind != JsonValueKind.Object
                || document.RootElement.EnumerateObject().FirstOrDefault(static p => p.Name.Equals("props", StringComparison.OrdinalIgnoreCase)) is not
                { Value.ValueKind: JsonValueKind.Object } props) return Shape;
            foreach (var property in props.Value.EnumerateObject())
                if (Apply(property, ref changed) is { } wrong) return wrong;
            return "";
        }
        catch (JsonException fault)
        {
            return $"{Shape}\n{BodyReader.Cause(body, fault)}";
        }
        catch (InvalidOperationException)
        {
            // A name or text with half a surrogate pair.
            return Shape;
        }
    }

    /// <summary>What is wrong with an hll_precision; null for those that are no finer than the one that there is.</summary>
    public static string? CheckHllPrecision(int? bits) =>
        bits is >= 4 and <= HllPrecision ? null : $"hll_precision is {HllPrecision}, and at least 4 can be asked for.";

    // What Riak's clients look for and nobody can change here: keys are placed in one way, and there are no hooks.
    private static void WriteFunction(Utf8JsonWriter json, string name, string module, string function)
    {
        json.WriteStartObject(name);
        json.WriteString("mod", module);
        json.WriteString("fun", function);
        json.WriteEndObject();
    }

    private static void WriteNone(Utf8JsonWriter json, string name)
    {
        json.WriteStartArray(name);
        json.WriteEndArray();
    }

    private static void WriteSize(Utf8JsonWriter json, string name, QuorumSize size)
    {
        if (size.Number is { } number && !size.IsWordOne) json.WriteNumber(name, number);
        else json.WriteString(name, (size.IsDefault ? QuorumSize.Quorum : size).ToString());
    }

    // Properties that are not known are ignored, as in Riak: clients send back all they were shown. One that comes close to a known one is a slip.
    private static string? Apply(JsonProperty property, ref BucketProperties to)
    {
        var (name, value) = (PropertyNames.Find(property.Name) ?? property.Name, property.Value);
        switch (name)
        {
            case "n_val":
                if (ReadWhole(value) is not { } n) return $"n_val must be an integer, 1 to {BucketProperties.MaxNVal}.";
                to = to with { NVal = n };
                return null;
            case "r" or "w" or "pr" or "pw" or "dw" or "rw":
                if (!TryReadSize(value, out var size))
                    return $"{name} must be an integer or one of the words quorum, all, one, default.";
                to = name switch
                {
                    "r" => to with { R = size },
                    "w" => to with { W = size },
                    "pr" => to with { PR = size },
                    "pw" => to with { PW = size },
                    "rw" => to with { RW = size == QuorumSize.Quorum ? default : size },
                    _ => to with { DW = size },
                };
                return null;
            case "notfound_ok" or "basic_quorum" or "allow_mult" or "last_write_wins" or "replicate":
                // Perl and PHP have 1 and 0.
                if (OperationQuery.ReadFlag(value.ValueKind == JsonValueKind.String ? value.GetString() : value.GetRawText()) is not { } flag)
                    return $"{name} must be true or false.";
                to = name switch
                {
                    "notfound_ok" => to with { NotFoundOk = flag },
                    "basic_quorum" => to with { BasicQuorum = flag },
                    "allow_mult" => to with { AllowMult = flag },
                    "replicate" => to with { Replicate = flag },
                    _ => to with { LastWriteWins = flag },
                };
                return null;
            case "datatype":
                if (value.ValueKind != JsonValueKind.String || !DataKinds.TryParse(value.GetString(), out var kind) || !DataKinds.IsOfBuckets(kind))
                    return "datatype must be one of counter, set, map, hll and gset.";
                to = to with { DataType = kind };
                return null;
            case "hll_precision":
                return CheckHllPrecision(ReadWhole(value));
            case "ttl":
                var written = value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText();
                var wrong = TtlText.Read(written, out var ttl);
                if (wrong.Length == 0) to = to with { Ttl = ttl == TimeSpan.Zero ? null : ttl };
                return wrong.Length == 0 ? null : wrong;
            case var hook when PropertyNames.IsHook(hook):
                // As it is shown, an empty list.
                return value.ValueKind == JsonValueKind.Null || (value.ValueKind == JsonValueKind.Array && value.GetArrayLength() == 0)
                    ? null : $"{hook}: {PropertyNames.NoHooks} Nothing was changed.";
            default:
                return PropertyNames.Meant(name) is { } meant ? $"{name} is not a property; {meant} is. Nothing was changed." : null;
        }
    }

    private static bool TryReadSize(JsonElement value, out QuorumSize size)
    {
        size = default;
        var text = value.ValueKind == JsonValueKind.String ? value.GetString()!.Trim() : ReadWhole(value)?.ToString(CultureInfo.InvariantCulture);
        return QuorumSize.TryParse(text, out size);
    }

    // 3, 3.0 and "3": some languages have but one kind of number, and forms have texts alone.
    private static int? ReadWhole(JsonElement value)
    {
        var text = value.ValueKind switch
        {
            JsonValueKind.Number => value.GetRawText(),
            JsonValueKind.String => value.GetString(),
            _ => null,
        };
        const NumberStyles styles = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent
            | NumberStyles.AllowLeadingWhite | NumberStyles.AllowTrailingWhite;
        return decimal.TryParse(text, styles, CultureInfo.InvariantCulture, out var number)
            && number == decimal.Truncate(number) && Math.Abs(number) <= int.MaxValue ? (int)number : null;
    }
}

/// <summary>The names of a bucket's properties, and what people write for them.</summary>
internal static class PropertyNames
{
    /// <summary>Those that can be set.</summary>
    public static readonly string[] All =
        ["n_val", "r", "w", "dw", "pr", "pw", "rw", "notfound_ok", "basic_quorum", "allow_mult", "last_write_wins", "ttl", "datatype", "replicate"];

    // Clients of Riak send back all that they were shown.
    private static readonly string[] OfRiak =
    [
        "name", "big_vclock", "small_vclock", "old_vclock", "young_vclock", "chash_keyfun", "linkfun", "precommit", "postcommit", "dvv_enabled",
        "node_confirms", "sync_on_write", "write_once", "repl", "backend", "search", "search_index", "hll_precision", "consistent", "active", "claimant",
    ];

    /// <summary>What is said to whoever sets one.</summary>
    public const string NoHooks = "There are no commit hooks here, and what they check would go unchecked: do it in the application.";

    /// <summary>Whether Riak knows a hook under that name: precommit, postcommit.</summary>
    public static bool IsHook(string written) =>
        Array.Exists((string[])["precommit", "postcommit"], hook => Spelling.Distance(hook, Plain(written)) <= 1);

    /// <summary>The property of that name, whatever its case and with or without its underscores; null when there is none.</summary>
    public static string? Find(string written)
    {
        var plain = Plain(written);
        return Array.Find(All, name => Plain(name) == plain);
    }

    /// <summary>The property that a name which is none comes close to; null when it is one of Riak's, or close to none.</summary>
    public static string? Meant(string written)
    {
        const int slips = 2, shortest = 4;
        var plain = Plain(written);
        if (OfRiak.Contains(written) || plain.Length < shortest) return null;
        var (nearest, distance) = All.Where(static name => name.Length >= shortest)
            .Select(name => (Name: name, Distance: Spelling.Distance(Plain(name), plain))).MinBy(static near => near.Distance);
        return distance <= slips ? nearest : null;
    }

    private static string Plain(string name) =>
        name.Replace("_", "", StringComparison.Ordinal).Replace("-", "", StringComparison.Ordinal).ToLowerInvariant();
}
