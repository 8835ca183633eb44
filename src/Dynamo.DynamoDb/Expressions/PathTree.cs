namespace Dynamo.DynamoDb;

/// <summary>A trie of disjoint document paths, with which an item is projected or updated in one pass.</summary>
internal sealed class PathTree
{
    private readonly Node _root = new(null, -1);
    private readonly List<DocumentPath> _paths = [];

    /// <summary>Gets the distinct top-level attributes of the paths.</summary>
    public IEnumerable<string> Attributes => _root.Children.Keys.Select(static step => step.ToString());

    /// <summary>Adds a path, unless it overlaps or conflicts with an earlier one.</summary>
    /// <returns>Null if the path was added.</returns>
    public PathClash? Add(DocumentPath path)
    {
        var node = _root;
        var depth = 0;
        while (depth < path.Steps.Length && node.Children.TryGetValue(path.Steps[depth], out var child))
        {
            node = child;
            depth++;
        }

        if (node != _root)
        {
            var earlier = _paths[node.FirstPath];
            if (node.IsLeaf || depth == path.Steps.Length) return new PathClash(earlier, IsOverlap: true);
            if (node.IsList != path.Steps[depth].IsIndex) return new PathClash(earlier, IsOverlap: false);
        }

        for (; depth < path.Steps.Length; depth++)
        {
            var next = depth + 1 < path.Steps.Length ? path.Steps[depth + 1] : (PathStep?)null;
            var child = new Node(next, _paths.Count);
            node.Children.Add(path.Steps[depth], child);
            node = child;
        }

        _paths.Add(path);
        return null;
    }

    /// <summary>Returns the parts of the item that the paths select. Selected list elements are closed up.</summary>
    public Item Project(Item item) => Project(_root, item.Map) is { } map ? new Item(map) : Item.Empty;

    /// <summary>Returns the item with a new value at each path.</summary>
    /// <param name="item">The old item, to which all list indexes refer.</param>
    /// <param name="values">One value per path, in the order in which they were added. Null removes the value.</param>
    /// <exception cref="ApiException">The parent of a path is missing, or has the wrong type.</exception>
    public Item Replace(Item item, AttributeValue?[] values) => new(ReplaceMembers(_root, item.Map, values));

    private static AttributeValue? Project(Node node, AttributeValue value)
    {
        if (node.IsLeaf) return value;
        if (value.Type != node.Type) return null;
        if (node.IsList)
        {
            var elements = new List<AttributeValue>();
            var index = 0;
            foreach (var element in value.Elements)
            {
                if (node.Children.TryGetValue(PathStep.Element(index++), out var child)
                    && Project(child, element) is { } part)
                {
                    elements.Add(part);
                }
            }

            return elements.Count == 0 ? null : AttributeValue.ListOf(elements);
        }

        var entries = new List<MapEntry>();
        foreach (var (name, member) in value.Entries)
        {
            if (node.Children.TryGetValue(PathStep.Member(name), out var child) && Project(child, member) is { } part)
                entries.Add(new MapEntry(name, part));
        }

        return entries.Count == 0 ? null : AttributeValue.MapOf(entries);
    }

    private static AttributeValue? Replace(Node node, AttributeValue? old, AttributeValue?[] values)
    {
        if (node.IsLeaf) return values[node.FirstPath];
        if (old is not { } parent || parent.Type != node.Type)
            throw ApiException.Validation("The document path provided in the update expression is invalid for update");
        return node.IsList ? ReplaceElements(node, parent, values) : ReplaceMembers(node, parent, values);
    }

    private static AttributeValue ReplaceMembers(Node node, AttributeValue map, AttributeValue?[] values)
    {
        // Both sequences are sorted by name, so they are merged.
        var entries = new List<MapEntry>();
        var old = map.Entries;
        var hasOld = old.MoveNext();
        foreach (var (step, child) in node.Children)
        {
            for (; hasOld && old.Current.Name.Span.SequenceCompareTo(step.Name.Span) < 0; hasOld = old.MoveNext())
                entries.Add(old.Current);
            var exists = hasOld && old.Current.Name.Span.SequenceEqual(step.Name.Span);
            if (Replace(child, exists ? old.Current.Value : null, values) is { } value)
                entries.Add(new MapEntry(step.Name, value));
            if (exists) hasOld = old.MoveNext();
        }

        for (; hasOld; hasOld = old.MoveNext()) entries.Add(old.Current);
        return AttributeValue.MapOf(entries);
    }

    private static AttributeValue ReplaceElements(Node node, AttributeValue list, AttributeValue?[] values)
    {
        var elements = new List<AttributeValue>();
        var count = 0;
        foreach (var element in list.Elements)
        {
            if (!node.Children.TryGetValue(PathStep.Element(count++), out var child)) elements.Add(element);
            else if (Replace(child, element, values) is { } value) elements.Add(value);
        }

        // Values for indexes beyond the end are appended in the order of their indexes.
        foreach (var (step, child) in node.Children)
        {
            if (step.Index >= count && Replace(child, null, values) is { } value) elements.Add(value);
        }

        return AttributeValue.ListOf(elements);
    }

    // The children of a node are all indexes or all names, so the step after it in its first path gives its type.
    private sealed class Node(PathStep? next, int firstPath)
    {
        public SortedDictionary<PathStep, Node> Children { get; } = new(PathStep.Order);

        // The position of the first path through this node. For a leaf, it is the only one.
        public int FirstPath => firstPath;

        public bool IsLeaf => next is null && firstPath >= 0;

        public bool IsList => next is { IsIndex: true };

        public AttributeType Type => IsList ? AttributeType.L : AttributeType.M;
    }
}

/// <summary>The reason why a path cannot be added to a <see cref="PathTree"/>.</summary>
/// <param name="Earlier">The path that is already in the tree.</param>
/// <param name="IsOverlap">
/// True if one path contains the other; false if one treats a value as a list and the other treats it as a map.
/// </param>
internal readonly record struct PathClash(DocumentPath Earlier, bool IsOverlap);
