using CsCheck;

namespace Dynamo.Core.Tests;

/// <summary>Entry point for property-based tests.</summary>
internal static class Property
{
    /// <summary>Starts a property that must hold for every generated value.</summary>
    public static Property<T> ForAll<T>(Gen<T> generator, int cases = 2_000) => new(generator, cases);
}

/// <summary>Checks a property on the same cases in every test run, and lets CsCheck shrink a failing case.</summary>
/// <remarks>
/// The <c>seed</c> parameter of CsCheck's <c>Sample</c> fixes only the first case; the others are seeded from the
/// clock. This class therefore generates the cases itself, and calls <c>Sample</c> with the seed of the first one that
/// fails. Set <c>CsCheck_Time</c> to also try new random cases for that many seconds per property, or
/// <c>CsCheck_Seed</c> to replay and further shrink a reported case.
/// </remarks>
internal sealed class Property<T>(Gen<T> generator, int cases)
{
    private const int ShrinkAttempts = 100_000;
    private readonly List<(string Name, double Percent, Func<T, bool> Applies)> _classes = [];

    /// <summary>Requires a minimum percentage of cases in a class, so that the property is not vacuous.</summary>
    public Property<T> Covering(string name, double percent, Func<T, bool> applies)
    {
        _classes.Add((name, percent, applies));
        return this;
    }

    /// <summary>Runs the assertion on every case.</summary>
    /// <exception cref="CsCheckException">A case fails. The message shows the smallest failing case found.</exception>
    public void Check(Action<T> assert)
    {
        if (CsCheck.Check.Seed is not null || CsCheck.Check.Time > 0)
            generator.Sample(assert, iter: ShrinkAttempts, threads: 1);

        var random = new PCG(stream: 1, seed: 1);
        var counts = new int[_classes.Count];
        for (var i = 0; i < cases; i++)
        {
            var state = random.State;
            var value = generator.Generate(random, null, out _);
            try
            {
                assert(value);
            }
            catch
            {
                generator.Sample(assert, seed: random.ToString(state), iter: ShrinkAttempts, threads: 1);
                // Reached only if the case passes when it is repeated.
                throw;
            }

            for (var c = 0; c < counts.Length; c++)
                if (_classes[c].Applies(value)) counts[c]++;
        }

        foreach (var ((name, percent, _), count) in _classes.Zip(counts))
            Assert.True(count * 100.0 / cases >= percent, $"Only {count} of {cases} cases cover \"{name}\".");
    }
}
