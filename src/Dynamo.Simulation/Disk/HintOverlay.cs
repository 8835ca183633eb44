using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>An index of the queued changes to hints, so that reads need not scan every queued write.</summary>
/// <remarks>A hint storm leaves thousands of hints, and every step of a node counts them.</remarks>
internal sealed class HintOverlay
{
    private readonly SortedDictionary<NodeId, Layer> _layers = [];

    public bool IsEmpty => _layers.Count == 0;

    /// <summary>The owners that have queued changes, in order.</summary>
    public IEnumerable<NodeId> Owners => _layers.Keys;

    public void Clear() => _layers.Clear();

    /// <summary>Applies a change on top of those already queued.</summary>
    public void Add(StoreImage image, StoreChange change)
    {
        switch (change)
        {
            case StoreChange.PutHint put:
                Set(image, put.Hint.Owner, put.Hint.Key, put.Hint);
                break;
            case StoreChange.RemoveHint remove:
                var hint = Find(image, remove.Owner, remove.Key);
                Set(image, remove.Owner, remove.Key, hint?.Stamp == remove.Stamp ? null : hint);
                break;
        }
    }

    /// <summary>Returns a hint with the queued changes applied.</summary>
    public Hint? Find(StoreImage image, NodeId owner, Key key) =>
        _layers.TryGetValue(owner, out var layer) && layer.Hints.TryGetValue(key, out var hint) ? hint : image.Hint(owner, key);

    /// <summary>Returns an owner's hint count with the queued changes applied.</summary>
    public int Count(StoreImage image, NodeId owner) =>
        image.HintCount(owner) + (_layers.TryGetValue(owner, out var layer) ? layer.Added : 0);

    /// <summary>Returns the keys of an owner's hints that are queued but not yet on disk.</summary>
    public List<Key>? NewKeys(StoreImage image, NodeId owner)
    {
        if (!_layers.TryGetValue(owner, out var layer)) return null;
        List<Key>? added = null;
        foreach (var (key, hint) in layer.Hints)
            if (hint is not null && image.Hint(owner, key) is null) (added ??= []).Add(key);
        return added;
    }

    private void Set(StoreImage image, NodeId owner, Key key, Hint? hint)
    {
        if (!_layers.TryGetValue(owner, out var layer)) _layers.Add(owner, layer = new Layer());
        layer.Added += (hint is null ? 0 : 1) - (Find(image, owner, key) is null ? 0 : 1);
        layer.Hints[key] = hint;
    }

    private sealed class Layer
    {
        public Dictionary<Key, Hint?> Hints { get; } = [];

        public int Added { get; set; }
    }
}
