namespace Dynamo.Cli.Bench;

/// <summary>A distribution that chooses one of K keys for each operation. Not thread-safe.</summary>
internal abstract class BenchKeyDistribution
{
    /// <summary>The names on the command line.</summary>
    public static readonly IReadOnlyList<string> Names = ["uniform", "zipfian", "latest"];

    /// <summary>Creates a distribution by name.</summary>
    /// <param name="name">One of <see cref="Names"/>.</param>
    /// <param name="keys">K, at least 1.</param>
    public static BenchKeyDistribution Of(string name, long keys) => name switch
    {
        "zipfian" => new Zipfian(keys, isLatest: false),
        "latest" => new Zipfian(keys, isLatest: true),
        _ => new Uniform(keys),
    };

    /// <summary>Returns the next key, 0..K-1.</summary>
    public abstract long Next(Random random);

    private sealed class Uniform(long keys) : BenchKeyDistribution
    {
        public override long Next(Random random) => random.NextInt64(keys);
    }

    /// <summary>
    /// Chooses the k-th most popular key with probability proportional to 1 / k^0.99. Popular keys are scattered over
    /// the key space or, for "latest", are the highest-numbered ones.
    /// </summary>
    /// <remarks>See Gray et al., Quickly Generating Billion-Record Synthetic Databases (SIGMOD 1994).</remarks>
    private sealed class Zipfian : BenchKeyDistribution
    {
        private const double Theta = 0.99;
        private readonly long _keys;
        private readonly bool _isLatest;
        private readonly double _zeta, _eta;

        public Zipfian(long keys, bool isLatest)
        {
            (_keys, _isLatest) = (keys, isLatest);
            for (var k = 1L; k <= keys; k++) _zeta += Math.Pow(k, -Theta);
            var zeta2 = 1 + Math.Pow(2, -Theta);
            _eta = (1 - Math.Pow(2.0 / keys, 1 - Theta)) / (1 - (zeta2 / _zeta));
        }

        public override long Next(Random random)
        {
            var rank = Math.Min(_keys - 1, Rank(random.NextDouble()));
            if (_isLatest) return _keys - 1 - rank;
            // Multiplying by a prime larger than any key count scatters the ranks without collisions.
            return (rank + 1) * 2_654_435_761 % _keys;
        }

        private long Rank(double u)
        {
            var uz = u * _zeta;
            if (uz < 1) return 0;
            if (uz < 1 + Math.Pow(0.5, Theta)) return 1;
            return (long)(_keys * Math.Pow((_eta * u) - _eta + 1, 1 / (1 - Theta)));
        }
    }
}
