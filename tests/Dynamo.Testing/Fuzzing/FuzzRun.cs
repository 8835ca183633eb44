using System.Diagnostics;
using Dynamo.Core;

namespace Dynamo.Testing;

/// <summary>Feeds generated inputs to one target, counts the results and stops at the first failure.</summary>
/// <param name="target">The target.</param>
/// <param name="seed">The seed that determines every input.</param>
public sealed class FuzzRun(FuzzTarget target, ulong seed)
{
    private static readonly TimeSpan HangTimeout = TimeSpan.FromSeconds(20);
    private readonly SortedDictionary<string, long> _seen = new(StringComparer.Ordinal);
    private volatile byte[] _input = [];
    private long _number;

    /// <summary>The number of inputs by class and result.</summary>
    public IReadOnlyDictionary<string, long> Seen => _seen;

    /// <summary>A description of the failure, including the input, or "" if there was none.</summary>
    public string Failure { get; private set; } = "";

    /// <summary>Runs the given number of inputs.</summary>
    public void Run(long count)
    {
        // Use a separate thread so that a hang can be reported and abandoned.
        var worker = new Thread(() => Feed(count)) { IsBackground = true, Name = target.Name };
        worker.Start();
        var (last, since) = (-1L, Stopwatch.StartNew());
        while (!worker.Join(TimeSpan.FromMilliseconds(200)))
        {
            var now = Interlocked.Read(ref _number);
            if (now != last) (last, since) = (now, Stopwatch.StartNew());
            else if (since.Elapsed > HangTimeout)
            {
                Failure = Describe(_input, $"The target did not return within {HangTimeout.TotalSeconds:0} s.");
                return;
            }
        }

        if (Failure.Length > 0 || count < 10_000) return;
        var missing = target.Expected.Where(e => !_seen.Keys.Any(k => k.Contains(e, StringComparison.Ordinal))).ToList();
        if (missing.Count > 0) Failure = $"{target.Name}: no input was of the class {string.Join(", ", missing)}.";
    }

    /// <summary>Runs one input and returns its result or failure.</summary>
    public string Replay(byte[] input) => Once(input, out var result) ? result : Failure;

    private void Feed(long count)
    {
        var random = new Prng(seed);
        for (var i = 0L; i < count && Failure.Length == 0; i++)
        {
            var input = target.Make(random, out var kind);
            _input = input;
            Interlocked.Increment(ref _number);
            if (!Once(input, out var result)) return;
            var seen = $"{kind}: {result}";
            _seen[seen] = _seen.GetValueOrDefault(seen) + 1;
        }
    }

    private bool Once(byte[] input, out string result)
    {
        result = "";
        try
        {
            var (last, max) = ("", target.MaxAllocatedBytes(input.Length) ?? long.MaxValue);
            var allocated = Allocations.Measure(max, () => last = target.Try(input));
            result = last;
            if (allocated <= max) return true;
            Failure = Describe(input, $"{input.Length} bytes made it allocate {allocated}.");
        }
        catch (Exception fault)
        {
            Failure = Describe(input, fault.ToString());
        }

        return false;
    }

    private string Describe(byte[] input, string result) =>
        $"{target.Name}, seed {seed}, input {_number}: {result}\n--target {target.Name} --input {Convert.ToHexString(input)}";
}
