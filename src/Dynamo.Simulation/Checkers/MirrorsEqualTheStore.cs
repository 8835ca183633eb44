namespace Dynamo.Simulation;

/// <summary>Checks that a copy of a bucket that only a watch maintains ends up equal to the bucket.</summary>
/// <remarks>A run without faults must achieve that without a reset. This is a black-box checker.</remarks>
internal sealed class MirrorsEqualTheStore : Checker
{
    public override string Name => "mirrors equal the store";

    public override void Check(RunHistory history, Verdict verdict)
    {
        foreach (var mirror in history.Mirrors)
        {
            if (history.IsCalm && mirror.Resets > 0)
                verdict.Add(this, $"{mirror.Name} was reset {mirror.Resets} times in a run without faults.");
            foreach (var key in mirror.Differences)
                verdict.Add(this, $"For {key}, {mirror.Name} has {Show(mirror.Mirrored, key)} "
                    + $"but the store has {Show(mirror.Stored, key)}.");
        }
    }

    private static string Show(IReadOnlyDictionary<string, string> values, string key) =>
        values.TryGetValue(key, out var puts) ? $"the values of puts {puts}" : "no value";
}

/// <summary>The final state of a <see cref="WatchMirror"/>.</summary>
/// <param name="Name">The client's name.</param>
/// <param name="Resets">The number of resets that it received.</param>
/// <param name="Mirrored">The values that it has for each key.</param>
/// <param name="Stored">The values that a read from all owners returns for each key with its prefix.</param>
internal sealed record MirrorSeen(
    string Name, int Resets, IReadOnlyDictionary<string, string> Mirrored, IReadOnlyDictionary<string, string> Stored)
{
    /// <summary>The keys whose values differ.</summary>
    public IEnumerable<string> Differences => Mirrored.Keys.Union(Stored.Keys)
        .Where(key => Mirrored.GetValueOrDefault(key) != Stored.GetValueOrDefault(key)).Order(StringComparer.Ordinal);
}
