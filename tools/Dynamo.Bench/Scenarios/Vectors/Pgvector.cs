using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios.Vectors;

/// <summary>Measures pgvector on one server, with enough memory for the table and for building its index.</summary>
internal static class Pgvector
{
    public const string Load = "pgvector load and build", Exact = "pgvector exact", Hnsw = "pgvector hnsw";

    public static async IAsyncEnumerable<Sample> Measure(
        BenchEnvironment env, VectorSet set, int[][] expected, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var server = await PostgresCluster.Start(
            env, ["shared_buffers=2GB", "maintenance_work_mem=1GB", "max_wal_size=4GB"], cancel);
        var rows = Path.Combine(env.Data, "items.tsv");
        await File.WriteAllLinesAsync(
            rows,
            set.Items.AsParallel()
                .Select(static (item, i) => $"{i}\t{i % VectorSet.Tags}\t[{VectorSet.Join(",", item)}]"),
            cancel);
        await Run("CREATE EXTENSION vector;");
        await Run($"CREATE TABLE t (id int PRIMARY KEY, tag int, e vector({set.Dimensions}));");
        var copy = await Run($"\\copy t FROM '{rows}'");
        await Run("VACUUM ANALYZE t; CHECKPOINT;");
        yield return await Search(Exact, "", passes: 1);

        var build = await Run("CREATE INDEX ON t USING hnsw (e vector_cosine_ops);");
        yield return new Sample(Load, ("seconds", copy + build), ("copy_seconds", copy));
        yield return await Search(Hnsw, "", passes: 2);
        yield return await Search($"{Hnsw}, ef_search 200", "SET hnsw.ef_search = 200;", passes: 2);

        async Task<double> Run(string script)
        {
            var clock = Stopwatch.StartNew();
            await server.RunScript([script], cancel);
            return clock.Elapsed.TotalSeconds;
        }

        // For each query, psql prints the ids and then "Time: 1.234 ms".
        async Task<Sample> Search(string name, string setting, int passes)
        {
            var queries = Enumerable.Repeat(set.Queries, passes).SelectMany(static all => all).Select(static query =>
                $"SELECT id FROM t ORDER BY e <=> '[{VectorSet.Join(",", query)}]' LIMIT {VectorSet.TopK};");
            var output = await server.RunScript([setting, "\\timing on", .. queries], cancel);
            var results = output.Split('\n').Chunk(VectorSet.TopK + 1).Select(static lines => new SearchResult(
                [.. lines[..^1].Select(static id => int.Parse(id, CultureInfo.InvariantCulture))],
                double.Parse(lines[^1].Split(' ')[1].Replace(',', '.'), CultureInfo.InvariantCulture)));
            return SearchResult.Summarize(name, [.. results.TakeLast(set.Queries.Length)], expected);
        }
    }
}
