using System.Text.Json.Nodes;
using Dynamo.Core;

namespace Dynamo.Cli.Diagnosis;

/// <summary>The checks of <c>dynamo doctor</c> on a cluster's tables.</summary>
internal static class TableChecks
{
    private const int PartitionedFromNodes = 10;

    /// <summary>Returns the findings in a response of <c>/admin/tables</c>.</summary>
    public static IEnumerable<Finding> Of(JsonNode? listing, int nodes)
    {
        var tables = TableNotes.Each(listing?["tables"]).ToList();
        if (tables.Count > 0 && nodes >= GroupOwners.CatalogVoters
            && listing!["catalog_owners"] is JsonArray { Count: < GroupOwners.CatalogVoters } owners)
            yield return Finding.Warn(
                "table catalog",
                $"All tables stop if two of {string.Join(", ", owners)} fail. The catalog cannot have five replicas, "
                    + "because one zone would then hold a majority of them.",
                "Add a node to one of the smaller zones.");

        foreach (var table in tables)
            foreach (var index in TableNotes.Each(table["indexes"]))
                if (OfIndex(table, index, nodes) is { } finding) yield return finding;
    }

    private static Finding? OfIndex(JsonNode table, JsonNode index, int nodes)
    {
        var name = $"the index {index["name"]} of {table["name"]}";
        return ((string?)index["kind"], (double?)index["hot_key_share"]) switch
        {
            ("colocated", null) when nodes >= PartitionedFromNodes =>
                Finding.Warn("index", $"Every query of {name} goes to all {nodes} nodes.", Convert("partitioned")),
            ("partitioned" or "converting", { } share) => Finding.Warn(
                "index", $"One key has {100 * share:0}% of the entries of {name}, which are all on three nodes.",
                Convert("colocated")),
            _ => null,
        };

        string Convert(string kind) => $"Convert it with 'aws dynamodb tag-resource --resource-arn {table["arn"]} "
            + $"--tags Key=dynamo:index:{index["name"]},Value={kind}'.";
    }
}
