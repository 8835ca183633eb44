using System.Text.Json;

namespace Dynamo.Http;

/// <summary>The effect on the DynamoDB tables of the groups without a majority, and the nodes that end it.</summary>
/// <remarks>Every table hashes its items and the pages of its log over all partitions, so all have one share.</remarks>
internal sealed class TableOutage
{
    private readonly List<GroupOutage> _groups;
    private readonly int _partitions;
    private readonly bool _hasCatalog;

    private TableOutage(List<GroupOutage> groups, Ring ring)
    {
        _groups = groups;
        _partitions = ring.PartitionCount;
        _hasCatalog = groups.TrueForAll(group => group.Partition != GroupOwners.CatalogPartition(ring));
    }

    /// <summary>Returns the outage, or null if all groups of the tables have a majority.</summary>
    public static TableOutage? Of(IEnumerable<GroupOutage> groups, Ring ring) =>
        groups.Where(static group => group.Type == TableType.Name).ToList() is { Count: > 0 } ofTables
            ? new TableOutage(ofTables, ring)
            : null;

    public void Write(Utf8JsonWriter json)
    {
        var share = _hasCatalog ? (double)_groups.Count / _partitions : 1;
        var choices = Choices();
        json.WriteStartObject();
        json.WriteNumber("unavailable_share", share);
        json.WriteNumber("partitions", _groups.Count);
        json.WriteBoolean("catalog_available", _hasCatalog);
        json.WriteObjects("start", choices, nodes => json.WriteStrings("nodes", nodes.Select(static n => n.Name)));
        json.WriteString("message", _hasCatalog
            ? $"About {Math.Max(0.1, 100 * share):0.#}% of each table is unavailable ({_groups.Count} of {_partitions} "
                + "partitions), and streams and restore points are delayed."
            : "All tables and streams are unavailable, because the table catalog has no majority.");
        json.WriteString("remedy", Remedy(choices));
        json.WriteEndObject();
    }

    private static bool IsEndedBy(GroupOutage group, IEnumerable<NodeId> started) =>
        group.Down.Count(started.Contains) >= group.Missing;

    private string Remedy(List<List<NodeId>> choices)
    {
        if (choices.Count == 0) return "Starting nodes is not enough, because replicas lack their data.";
        var start = $"Start {string.Join(" or ", choices.Select(static nodes => string.Join(" and ", nodes)))}";
        return _groups.Count(group => !IsEndedBy(group, choices[0])) is > 0 and var left
            ? $"{start} to end this in all but {left} of the partitions, whose replicas lack their data."
            : $"{start} to end this.";
    }

    // Returns every node that suffices alone, or else one set from which no node can be left out.
    private List<List<NodeId>> Choices()
    {
        var groups = _groups.FindAll(static group => IsEndedBy(group, group.Down));
        var down = groups.SelectMany(static group => group.Down).CountBy(static node => node)
            .OrderBy(static node => node.Value).ThenBy(static node => node.Key)
            .Select(static node => node.Key).ToList();
        var alone = down.FindAll(node => Suffice([node]));
        if (alone.Count > 0 || down.Count == 0) return alone.ConvertAll(static List<NodeId> (node) => [node]);

        var needed = new SortedSet<NodeId>(down);
        foreach (var node in down)
        {
            needed.Remove(node);
            if (!Suffice(needed)) needed.Add(node);
        }

        return [[.. needed]];

        bool Suffice(IEnumerable<NodeId> nodes) => groups.TrueForAll(group => IsEndedBy(group, nodes));
    }
}
