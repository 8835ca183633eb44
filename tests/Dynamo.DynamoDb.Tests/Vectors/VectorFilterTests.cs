using System.Globalization;
using static Dynamo.DynamoDb.Tests.VectorTables;
using Sdk = Amazon.DynamoDBv2.Model;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The conditions of vector searches, on a table with the filters <c>brand</c> and <c>price</c>.</summary>
public sealed class VectorFilterTests : SharedClusterTest
{
    private const int Items = 120, Searches = 30, TopK = 8;

    [Theory]
    [InlineData(1, "EUCLIDEAN", 3)]
    [InlineData(2, "EUCLIDEAN", 70)]
    [InlineData(3, "COSINE", 100)]
    [InlineData(4, "DOT_PRODUCT", 65)]
    public async Task Random_conditions_on_random_clusters_give_the_results_of_brute_force(
        int seed, string function, int dimensions)
    {
        var random = new Random(seed);
        var table = await CreateTable(function, dimensions);
        var clusters = Enumerable.Range(0, 1 + random.Next(4))
            .Select(_ => (Center: Uniform(random.Next(100)), Spread: Math.Pow(10, random.Next(-1, 2)))).ToArray();
        var items = Enumerable.Range(0, Items).Select(i => new Product(
            $"k{i}", AnyVector(), random.Next(4) is > 0 and var brand ? $"b{brand}" : null,
            random.Next(5) > 0 ? random.Next(-4, 5) / 2.0 : null)).ToList();
        await Task.WhenAll(items.Select(item => Put(table, item.Key, item.Vector, item.Brand, Text(item.Price))));

        var sizes = new HashSet<int>();
        for (var i = 0; i < Searches; i++)
        {
            var (query, condition) = (AnyVector(), new RandomCondition(random));
            var request = Near(table, query, function, TopK);
            request.SearchConditionExpression = condition.Text;
            request.ExpressionAttributeValues = condition.Values.Count == 0 ? null : condition.Values;
            var found = (await Db.SearchVectorsAsync(request)).SearchResults.Select(static it => it.Item["pk"].S);
            var expected = items.Where(condition.Matches).OrderBy(item => Distance(function, query, item.Vector))
                .Take(TopK).Select(static item => item.Key).ToList();
            Assert.True(expected.SequenceEqual(found), $"Search {i} with {condition.Text} found other items.");
            sizes.Add(expected.Count);
        }

        Assert.Contains(TopK, sizes);

        float[] Uniform(double scale) =>
            [.. Enumerable.Range(0, dimensions).Select(_ => (float)((random.NextDouble() - 0.5) * scale))];

        float[] AnyVector()
        {
            var (center, spread) = clusters[random.Next(clusters.Length)];
            return [.. center.Zip(Uniform(spread), static (x, y) => x + y)];
        }
    }

    [Theory]
    [InlineData("price = :p", "20", "19.999999999999999 20 20.000000000000001")]
    [InlineData("price > :p", "9007199254740992", "9007199254740994 9.9999999999999999999999E+125")]
    [InlineData("price < :p", "1E-130", "-9.9999999999999999999999E+125 -1E-130 0")]
    [InlineData(":p > price", "0", "-9.9999999999999999999999E+125 -1E-130")]
    public async Task Numbers_are_compared_as_doubles(string condition, string value, string expected)
    {
        string[] prices =
        [
            "-9.9999999999999999999999E+125", "-1E-130", "0", "1E-130", "19.999999999999999", "20",
            "20.000000000000001", "9007199254740993", "9007199254740994", "9.9999999999999999999999E+125",
        ];
        var table = await CreateTable(Euclidean, 2);
        await Task.WhenAll(prices.Select((price, i) => Put(table, price, [i, 0], null, price)));
        var request = Near(table, [0, 0], count: prices.Length);
        request.SearchConditionExpression = condition;
        request.ExpressionAttributeValues = new() { [":p"] = new() { N = value } };
        var found = (await Db.SearchVectorsAsync(request)).SearchResults.Select(static it => it.Item["pk"].S);
        Assert.Equal(expected, string.Join(' ', found));
    }

    private static string? Text(double? number) => number?.ToString(CultureInfo.InvariantCulture);

    private static double Distance(string function, float[] x, float[] y) => function switch
    {
        "COSINE" => -Dot(x, y) / Math.Sqrt(Dot(y, y)),
        "DOT_PRODUCT" => -Dot(x, y),
        _ => x.Zip(y, static (a, b) => Math.Pow((double)a - b, 2)).Sum(),
    };

    private static double Dot(float[] x, float[] y) => x.Zip(y, static (a, b) => (double)a * b).Sum();

    private Task<string> CreateTable(string function, int dimensions) => Cluster.CreateTable(configure: request =>
    {
        var index = IndexOf(function, dimensions);
        index.SearchSchema =
        [
            new() { AttributeName = "brand", SearchSchemaElementType = "INLINE_FILTER" },
            new() { AttributeName = "price", SearchSchemaElementType = "INLINE_FILTER" },
        ];
        request.VectorIndexes = [index];
        request.AttributeDefinitions.AddRange([new("brand", "S"), new("price", "N")]);
    });

    private Task<Sdk.PutItemResponse> Put(string table, string key, float[] vector, string? brand, string? price)
    {
        Dictionary<string, Sdk.AttributeValue> item = new() { ["pk"] = new(key), ["e"] = new() { L = ListOf(vector) } };
        if (brand is not null) item["brand"] = new(brand);
        if (price is not null) item["price"] = new() { N = price };
        return Db.PutItemAsync(table, item);
    }

    private sealed record Product(string Key, float[] Vector, string? Brand, double? Price);

    /// <summary>An expression with its meaning. C# treats null as DynamoDB treats a missing attribute.</summary>
    private sealed class RandomCondition
    {
        private readonly Random _random;

        public RandomCondition(Random random)
        {
            _random = random;
            (Text, Matches) = Any(depth: random.Next(4));
        }

        public string Text { get; }

        public Func<Product, bool> Matches { get; }

        public Dictionary<string, Sdk.AttributeValue> Values { get; } = [];

        private (string Text, Func<Product, bool> Matches) Any(int depth)
        {
            if (depth == 0) return Comparison();
            var (kind, left) = (_random.Next(3), Any(depth - 1));
            if (kind == 0) return ($"NOT ({left.Text})", item => !left.Matches(item));
            var right = Any(depth - 1);
            return kind == 1
                ? ($"({left.Text}) AND ({right.Text})", item => left.Matches(item) && right.Matches(item))
                : ($"({left.Text}) OR ({right.Text})", item => left.Matches(item) || right.Matches(item));
        }

        private (string, Func<Product, bool>) Comparison()
        {
            var (x, brand) = (_random.Next(-4, 5) / 2.0, $"b{_random.Next(4)}");
            return _random.Next(13) switch
            {
                0 => ($"price = {N(x)}", item => item.Price == x),
                1 => ($"price <> {N(x)}", item => item.Price != x),
                2 => ($"price < {N(x)}", item => item.Price < x),
                3 => ($"price <= {N(x)}", item => item.Price <= x),
                4 => ($"price > {N(x)}", item => item.Price > x),
                5 => ($"price >= {N(x)}", item => item.Price >= x),
                6 => ($"price BETWEEN {N(x)} AND {N(x + 1)}", item => item.Price >= x && item.Price <= x + 1),
                7 => ($"price IN ({N(x)}, {N(0)})", item => item.Price == x || item.Price == 0),
                8 => ($"brand = {Add(new(brand))}", item => item.Brand == brand),
                9 => ($"brand <> {Add(new(brand))}", item => item.Brand != brand),
                10 => ($"brand IN ({Add(new(brand))}, {Add(new("b1"))})", item => item.Brand == brand || item.Brand == "b1"),
                11 => ("attribute_exists(price)", static item => item.Price is not null),
                _ => ("attribute_not_exists(brand)", static item => item.Brand is null),
            };
        }

        private string N(double number) => Add(new() { N = VectorFilterTests.Text(number) });

        private string Add(Sdk.AttributeValue value)
        {
            var placeholder = $":v{Values.Count}";
            Values.Add(placeholder, value);
            return placeholder;
        }
    }
}
