namespace Dynamo.Simulation.Linearizability;

/// <summary>The writes on one key that have begun, whose outcome is unknown, and whose value no client read.</summary>
/// <remarks>
/// Each may take effect once, at any later time, and so explain a missing key or a failed condition. Writes with the
/// same condition and effect form a class and are interchangeable, so the search counts how many of each class it has
/// used instead of trying every subset.
/// </remarks>
internal sealed class UnknownWrites
{
    private const int MaxAlternatives = 4;

    private static readonly (RegisterCondition Condition, RegisterContent Effect)[] Classes =
    [
        (RegisterCondition.Exists, RegisterContent.Absent),
        (RegisterCondition.None, RegisterContent.Unseen),
        (RegisterCondition.Absent, RegisterContent.Unseen),
        (RegisterCondition.Exists, RegisterContent.Unseen),
        (RegisterCondition.None, RegisterContent.UnseenWithTtl),
        (RegisterCondition.Absent, RegisterContent.UnseenWithTtl),
        (RegisterCondition.Exists, RegisterContent.UnseenWithTtl),
    ];

    private readonly int[] _begun = new int[Classes.Length];

    // Compare-and-set writes need no count: the value that they expect never returns once it has been replaced.
    private readonly HashSet<(long Expected, RegisterContent Effect)> _compareAndSets = [];

    /// <summary>The counts of a search that has used no write. Arrays of counts are never modified.</summary>
    public static int[] NoneUsed { get; } = new int[Classes.Length];

    public void Add(RegisterOperation write)
    {
        var effect = write.Action == RegisterAction.Delete ? RegisterContent.Absent
            : write.Ttl > 0 ? RegisterContent.UnseenWithTtl
            : RegisterContent.Unseen;
        if (write.Condition == RegisterCondition.Unchanged) _compareAndSets.Add((write.Expected, effect));
        else if (write.Action == RegisterAction.Put) _begun[Array.IndexOf(Classes, (write.Condition, effect))]++;
        // A delete changes only a key that exists.
        else if (write.Condition != RegisterCondition.Absent) _begun[0]++;
    }

    /// <summary>Returns each content that one more write can produce, with the counts that result.</summary>
    /// <param name="value">The register's value; 0 if it is absent.</param>
    /// <param name="used">The number of writes of each class that have already taken effect.</param>
    public IEnumerable<(RegisterContent Content, int[] Used)> Effects(long value, int[] used)
    {
        foreach (var effect in Enum.GetValues<RegisterContent>())
            if (_compareAndSets.Contains((value, effect))) yield return (effect, used);
        var ruledOut = value == 0 ? RegisterCondition.Exists : RegisterCondition.Absent;
        for (var i = 0; i < Classes.Length; i++)
        {
            if (used[i] == _begun[i] || Classes[i].Condition == ruledOut) continue;
            int[] more = [.. used];
            more[i]++;
            yield return (Classes[i].Effect, more);
        }
    }

    /// <summary>Adds counts to the alternatives, unless one of those uses no more writes of any class.</summary>
    /// <remarks>
    /// Beyond <see cref="MaxAlternatives"/>, the two closest are replaced by their minimum. That bounds the search. It
    /// can let an unknown write explain more than one response, but never rejects a linearizable history.
    /// </remarks>
    /// <returns>The counts that were added, or null.</returns>
    public static int[]? AddAlternative(List<int[]> alternatives, int[] used)
    {
        if (alternatives.Exists(other => IsAtMost(other, used))) return null;
        alternatives.RemoveAll(other => IsAtMost(used, other));
        if (alternatives.Count < MaxAlternatives)
        {
            alternatives.Add(used);
            return used;
        }

        var closest = alternatives.MinBy(other => other.Zip(used, static (x, y) => Math.Abs(x - y)).Sum())!;
        return AddAlternative(alternatives, [.. closest.Zip(used, Math.Min)]);
    }

    private static bool IsAtMost(int[] left, int[] right)
    {
        for (var i = 0; i < left.Length; i++)
            if (left[i] > right[i]) return false;
        return true;
    }
}
