using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;
using Dynamo.Chaos.Tables;

namespace Dynamo.Bench.Scenarios.Vectors;

/// <summary>A table with a set's items and a vector index.</summary>
internal sealed class VectorTable(NodeFleet fleet, HttpCalls calls, VectorSet set)
{
    private const string Name = "'TableName':'vectors'";
    private const int BatchSize = 25, BatchesInFlight = 8;

    private readonly string[] _queries = Array.ConvertAll(set.Queries, ListOf);

    /// <summary>Creates and fills the table. The requests are prepared before the clock starts.</summary>
    public async Task<Sample> Load(string name)
    {
        await calls.Call("CreateTable", $$"""
            {{Name}},'BillingMode':'PAY_PER_REQUEST','KeySchema':[{'AttributeName':'pk','KeyType':'HASH'}],
            'VectorIndexes':[{'IndexName':'cosine','DistanceFunction':'COSINE','Dimensions':{{set.Dimensions}},
              'VectorAttribute':{'AttributeName':'e'},'Projection':{'ProjectionType':'ALL'},
              'SearchSchema':[{'AttributeName':'tag','SearchSchemaElementType':'INLINE_FILTER'}]}],
            'AttributeDefinitions':[{'AttributeName':'pk','AttributeType':'N'},
              {'AttributeName':'tag','AttributeType':'N'}]
            """);
        var batches = Enumerable.Range(0, set.Items.Length).Chunk(BatchSize).AsParallel().Select(BatchOf).ToArray();
        var (clock, cpu) = (Stopwatch.StartNew(), fleet.Processor);
        await calls.ForEach(batches.Length, BatchesInFlight, i =>
            calls.Insist(node => RawRequest.Call(node, "BatchWriteItem", batches[i])));
        return new Sample(
            name, ("seconds", clock.Elapsed.TotalSeconds), ("cpu_seconds", (fleet.Processor - cpu).TotalSeconds));
    }

    /// <summary>Runs each query once, one at a time.</summary>
    public async Task<List<SearchResult>> SearchAll()
    {
        List<SearchResult> results = [];
        for (var query = 0; query < _queries.Length; query++)
        {
            var clock = Stopwatch.StartNew();
            var body = await calls.Insist(node => Search(node, query));
            var items = JsonElement.Parse(body).GetProperty("SearchResults").EnumerateArray()
                .Select(static found => found.GetProperty("Item").GetProperty("pk").GetProperty("N").GetString()!);
            results.Add(new SearchResult(
                [.. items.Select(static id => int.Parse(id, CultureInfo.InvariantCulture))],
                clock.Elapsed.TotalMilliseconds));
        }

        return results;
    }

    public HttpRequestMessage Search(Uri node, int query) => RawRequest.Call(
        node, "SearchVectors",
        Body($"{Name},'IndexName':'cosine','TopK':{VectorSet.TopK},'SearchVector':{_queries[query]}"));

    private static byte[] Body(string members) => Encoding.UTF8.GetBytes($"{{{members}}}".Replace('\'', '"'));

    private static string ListOf(float[] vector) => $"[{{'N':'{VectorSet.Join("'},{'N':'", vector)}'}}]";

    private string ItemOf(int item) =>
        $"'Item':{{'pk':{{'N':'{item}'}},'tag':{{'N':'{item % VectorSet.Tags}'}},"
        + $"'e':{{'L':{ListOf(set.Items[item])}}}}}";

    private byte[] BatchOf(int[] items) => Body(
        $"'RequestItems':{{'vectors':[{string.Join(',', items.Select(i => $"{{'PutRequest':{{{ItemOf(i)}}}}}"))}]}}");
}

/// <summary>The items that a search has returned, and its latency.</summary>
internal sealed record SearchResult(int[] Items, double Milliseconds)
{

    /// <summary>Returns the latency and recall of the first queries.</summary>
    public static Sample Summarize(string name, List<SearchResult> results, int[][] expected)
    {
        var times = results.Select(static result => result.Milliseconds).Order().ToList();
        var recall = results.Zip(expected)
            .Average(static pair => pair.Second.Intersect(pair.First.Items).Count() / (double)pair.Second.Length);
        return new Sample(name, (Sample.P50, times[times.Count / 2]), ("max_ms", times[^1]), ("recall", recall));
    }
}
