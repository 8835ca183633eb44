using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>A warm-up step that does nothing.</summary>
[Obsolete("This warm-up has no effect. Remove the call.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Rehearsal
{
    private Rehearsal()
    {
    }

    /// <summary>Does nothing.</summary>
    /// <param name="folder">Ignored.</param>
    public static RehearsalReport Run(string? folder) => new(0, 0, -1);
}

/// <summary>The constant result of <see cref="Rehearsal"/>.</summary>
/// <param name="Answers">0.</param>
/// <param name="HintsDelivered">0.</param>
/// <param name="Ring">-1.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RehearsalReport(int Answers, int HintsDelivered, int Ring);

/// <summary>A warm-up step that does nothing.</summary>
[Obsolete("This warm-up has no effect. Remove the call.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class JoinRehearsal
{
    /// <summary>Ignored.</summary>
    public const int Enough = 4_000;

    /// <summary>Ignored.</summary>
    public const int Few = 64;

    private JoinRehearsal()
    {
    }

    /// <summary>Returns an empty report, or null if <paramref name="isWanted"/> returns false.</summary>
    /// <param name="folder">Ignored.</param>
    /// <param name="requests">Ignored.</param>
    /// <param name="join">Never called.</param>
    /// <param name="isWanted">Called once.</param>
    public static Task<JoinRehearsalReport?> Run(string? folder, int requests, Func<DynamoSystem, NodeId, Task> join, Func<bool> isWanted)
    {
        ArgumentNullException.ThrowIfNull(isWanted);
        return Task.FromResult(isWanted() ? new JoinRehearsalReport(0, 0) : null);
    }
}

/// <summary>The constant result of <see cref="JoinRehearsal"/>.</summary>
/// <param name="Answers">0.</param>
/// <param name="Keys">0.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record JoinRehearsalReport(int Answers, long Keys);
