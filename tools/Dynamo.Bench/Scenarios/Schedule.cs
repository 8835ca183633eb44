namespace Dynamo.Bench.Scenarios;

/// <summary>The default repetitions and durations of a run. Command-line options override each of them.</summary>
/// <param name="Rounds">The number of rounds, each in fresh processes.</param>
/// <param name="Turns">The number of measurements of each subject in a round.</param>
/// <param name="Seconds">The measurement time of each load.</param>
/// <param name="WarmUp">The warm-up time in seconds.</param>
internal sealed record Schedule(int Rounds, int Turns, int Seconds, int WarmUp)
{
    public static readonly Schedule Standard = new(Rounds: 5, Turns: 6, Seconds: 8, WarmUp: 60);
    public static readonly Schedule Quick = new(Rounds: 1, Turns: 1, Seconds: 3, WarmUp: 1);

    /// <summary>The schedule of scenarios that spend minutes on starting and filling their clusters.</summary>
    public static readonly Schedule SingleRound = new(Rounds: 1, Turns: 3, Seconds: 3, WarmUp: 25);

    /// <summary>Returns the schedule that all scenarios share, or the standard one if they differ.</summary>
    public static Schedule For(IEnumerable<Scenario> scenarios) =>
        scenarios.Select(static s => s.Schedule).Distinct().ToList() is [var shared] ? shared : Standard;
}
