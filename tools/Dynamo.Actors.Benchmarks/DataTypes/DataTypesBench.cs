using System.Diagnostics;
using System.Text.Json;

namespace Dynamo.Actors.Benchmarks.DataTypes;

/// <summary>
/// Measures the latency of updates and full reads of a large set and a large map, with one sequential client.
/// </summary>
internal static class DataTypesBench
{
    public const string Usage =
        "data-types [--contacts HOST:PORT,...] [--elements 10000] [--fields 1000] [--seconds 5]: "
        + "Dynamo where contacts are given, else Akka.DistributedData";

    private static readonly TimeSpan LeastTime = TimeSpan.FromSeconds(1);

    public static async Task<int> Run(Arguments arguments)
    {
        var (elements, fields) = ((int)arguments.Number("--elements", 10_000), (int)arguments.Number("--fields", 1_000));
        var length = TimeSpan.FromSeconds(arguments.Number("--seconds", 5));
        await using IDataTypes types = arguments.Has("--contacts")
            ? DynamoDataTypes.Start(arguments.List("--contacts")) : await ReplicatedDataTypes.Start();
        var figures = new SortedDictionary<string, double>(StringComparer.Ordinal);
        await types.AddAll([.. Enumerable.Range(0, elements).Select(static i => $"element{i:d6}")]);
        var more = 0;
        await Measure("set_add_ms", length, () => types.Add($"more{more++:d6}"));
        await Measure("set_read_ms", length, async () => Expect(elements + more, await types.Read()));
        await types.SetAll([.. Enumerable.Range(0, fields).Select(static i => $"field{i:d6}")]);
        var turn = 0;
        await Measure("map_set_ms", length, () => types.Set($"field{turn++ % fields:d6}", $"value{turn:d6}"));
        await Measure("map_read_ms", length, async () => Expect(fields, await types.ReadMap()));
        figures["things"] = elements + more + fields;
        if (types.BytesPerElement is { } bytes) figures["bytes_per_element"] = bytes;
        Console.WriteLine(JsonSerializer.Serialize(figures));
        return 0;

        // Reports the median, which is robust against machine noise. The first part is a warm-up.
        async Task Measure(string name, TimeSpan length, Func<Task> operation)
        {
            var took = new List<double>();
            var start = Stopwatch.GetTimestamp();
            while (Stopwatch.GetElapsedTime(start) < length + LeastTime || took.Count == 0)
            {
                var began = Stopwatch.GetTimestamp();
                await operation();
                if (Stopwatch.GetElapsedTime(start) >= LeastTime)
                    took.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
            }

            took.Sort();
            figures[name] = Math.Round(took[took.Count / 2], 3);
        }

        static void Expect(int expected, int found)
        {
            if (expected != found)
                throw new InvalidOperationException($"Read {found} entries, expected {expected}.");
        }
    }
}

/// <summary>A set and a map in a system under test, with majority reads and writes.</summary>
internal interface IDataTypes : IAsyncDisposable
{
    /// <summary>The size of a set element in bytes, or null if it is measured elsewhere.</summary>
    double? BytesPerElement { get; }

    Task AddAll(IReadOnlyList<string> elements);

    Task Add(string element);

    Task<int> Read();

    Task SetAll(IReadOnlyList<string> fields);

    Task Set(string field, string value);

    Task<int> ReadMap();
}
