using System.Text.Json.Nodes;
using Dynamo.Http;

namespace Dynamo.Cli.Copy;

/// <summary>Selects and compares the properties of buckets and bucket types.</summary>
internal static class CopiedProperties
{
    // Riak's own properties with their defaults. Those with null are never reported as unsupported.
    private static readonly Dictionary<string, string?> RiakOnlyDefaults = new()
    {
        ["name"] = null,
        ["active"] = null,
        ["claimant"] = null,
        ["dvv_enabled"] = null,
        ["repl"] = null,
        ["hll_precision"] = null,
        ["big_vclock"] = "50",
        ["small_vclock"] = "50",
        ["old_vclock"] = "86400",
        ["young_vclock"] = "20",
        ["chash_keyfun"] = """{"mod":"riak_core_util","fun":"chash_std_keyfun"}""",
        ["linkfun"] = """{"mod":"riak_kv_wm_link_walker","fun":"mapreduce_linkfun"}""",
        ["precommit"] = "[]",
        ["postcommit"] = "[]",
        ["node_confirms"] = "0",
        ["sync_on_write"] = "\"backend\"",
        ["write_once"] = "false",
        ["consistent"] = null,
        ["search"] = "false",
        ["search_index"] = "\"_dont_index_\"",
    };

    /// <summary>Returns the properties that Dynamo supports.</summary>
    public static JsonObject Of(JsonObject source)
    {
        var known = new JsonObject();
        foreach (var (name, value) in source)
            if (PropertyNames.All.Contains(name)) known[name] = value?.DeepClone();
        if (IsConsistent(source)) known["consistent"] = true;
        return known;
    }

    /// <summary>Returns whether properties are those of a consistent bucket type.</summary>
    public static bool IsConsistent(JsonObject properties) => properties["consistent"]?.ToString() == "true";

    /// <summary>Returns whether readers see only the latest of concurrent writes.</summary>
    public static bool IsLastWriteWins(JsonObject properties) =>
        properties["last_write_wins"]?.ToString() == "true" || properties["allow_mult"]?.ToString() == "false";

    /// <summary>Returns the source's values of the properties that the target has set differently.</summary>
    public static JsonObject Differing(JsonObject source, JsonObject target)
    {
        var differing = Of(source);
        foreach (var name in differing.Select(static property => property.Key).ToList())
            if (IsFixed(name) || JsonNode.DeepEquals(differing[name], ValueOf(target, name))) differing.Remove(name);
        return differing;

        bool IsFixed(string name) =>
            name is "datatype" or "consistent" || (IsConsistent(target) && name is "n_val" or "replicate");
    }

    /// <summary>Returns a property's value, including the defaults that nodes omit.</summary>
    public static JsonNode? ValueOf(JsonObject properties, string name) =>
        properties[name] ?? name switch { "ttl" => 0, "replicate" => (JsonNode)true, "watch" => false, _ => null };

    /// <summary>Returns the properties with an omitted default written out, for comparisons.</summary>
    public static JsonObject WithDefault(JsonObject properties, string name)
    {
        var complete = (JsonObject)properties.DeepClone();
        complete[name] = ValueOf(properties, name)?.DeepClone();
        return complete;
    }

    /// <summary>Formats properties as a list of name=value pairs.</summary>
    public static string Format(JsonObject properties) =>
        string.Join(", ", properties.Select(static property => $"{property.Key}={property.Value}"));

    /// <summary>Returns the unsupported properties that the source has changed from their defaults.</summary>
    public static IReadOnlyList<string> Unsupported(JsonObject source) => [.. source
        .Where(static property => !PropertyNames.All.Contains(property.Key)
            && (!RiakOnlyDefaults.TryGetValue(property.Key, out var defaultValue)
                || (defaultValue is not null && property.Value?.ToJsonString() != defaultValue)))
        .Select(static property => property.Value is JsonArray { Count: > 0 } array
            ? $"{property.Key} ({array.Count})" : $"{property.Key}={property.Value?.ToJsonString()}")];
}
