namespace Dynamo.Core;

/// <summary>The last ballot of this node that a majority accepted, for each recently written key.</summary>
/// <remarks>That majority has also promised the next ballot, which may be used once without a prepare.</remarks>
internal sealed class ChosenBallots
{
    private const int GenerationSize = 32_768;

    // Keys that are not written for two generations are forgotten.
    private Dictionary<Key, Ballot> _recent = [], _older = [];

    public void Add(Key key, Ballot ballot)
    {
        if (_recent.Count == GenerationSize)
        {
            _older = _recent;
            _recent = [];
        }

        _recent[key] = ballot;
    }

    /// <summary>Removes and returns a key's ballot, or returns null if there is none.</summary>
    public Ballot? Take(Key key) =>
        _recent.Remove(key, out var ballot) || _older.Remove(key, out ballot) ? ballot : null;
}
