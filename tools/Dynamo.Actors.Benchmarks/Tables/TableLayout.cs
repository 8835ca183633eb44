namespace Dynamo.Actors.Benchmarks.Tables;

/// <summary>The schema and the numbered items of a benchmark table, as DynamoDB JSON.</summary>
/// <param name="Name">The table's name. "indexed" has two global indexes and a local one, "streamed" a stream.</param>
/// <param name="Items">The number of items.</param>
/// <param name="PerPartition">The number of items of each partition key.</param>
/// <param name="ValueBytes">The length of each item's payload.</param>
internal sealed record TableLayout(string Name, long Items, int PerPartition, int ValueBytes)
{
    private const string Indexes = """
        "GlobalSecondaryIndexes":[
          { "IndexName":"email", "Projection":{"ProjectionType":"ALL"},
            "KeySchema":[{"AttributeName":"email","KeyType":"HASH"}] },
          { "IndexName":"team", "Projection":{"ProjectionType":"ALL"},
            "KeySchema":[{"AttributeName":"team","KeyType":"HASH"}] }],
        "LocalSecondaryIndexes":[
          { "IndexName":"score", "Projection":{"ProjectionType":"ALL"},
            "KeySchema":[{"AttributeName":"pk","KeyType":"HASH"},{"AttributeName":"score","KeyType":"RANGE"}] }],
        """;

    private const string IndexAttributes = """
        {"AttributeName":"email","AttributeType":"S"},{"AttributeName":"team","AttributeType":"S"},
        {"AttributeName":"score","AttributeType":"N"},
        """;

    private const string Stream =
        """ "StreamSpecification":{"StreamEnabled":true,"StreamViewType":"NEW_AND_OLD_IMAGES"}, """;

    // Values are slices of this string, so that they differ without being generated for each request.
    private static readonly string Letters = Random.Shared.GetString("abcdefghijklmnopqrstuvwxyz", 1 << 20);

    /// <summary>The TableName member of a request.</summary>
    public string Table => $"\"TableName\":\"{Name}\"";

    /// <summary>The CreateTable request.</summary>
    public string Definition => $$"""
        { {{Table}}, "BillingMode":"PAY_PER_REQUEST", {{(IsIndexed ? Indexes : "")}}
          {{(Name == "streamed" ? Stream : "")}}
          "KeySchema":[{"AttributeName":"pk","KeyType":"HASH"},{"AttributeName":"sk","KeyType":"RANGE"}],
          "AttributeDefinitions":[{{(IsIndexed ? IndexAttributes : "")}}
            {"AttributeName":"pk","AttributeType":"S"},{"AttributeName":"sk","AttributeType":"N"}] }
        """;

    private bool IsIndexed => Name == "indexed";

    private long Partitions => Items / PerPartition;

    public long Choose() => Random.Shared.NextInt64(Items);

    public long ChoosePartition() => Random.Shared.NextInt64(Partitions);

    public string KeyOf(long number) =>
        $"\"pk\":{{\"S\":\"p{number / PerPartition}\"}},\"sk\":{{\"N\":\"{number % PerPartition}\"}}";

    public string ItemOf(long number)
    {
        var payload = Letters.AsSpan(Random.Shared.Next(Letters.Length - ValueBytes), ValueBytes);
        return $"{{{KeyOf(number)},{(IsIndexed ? IndexKeysOf(number) : "")}\"payload\":{{\"S\":\"{payload}\"}}}}";
    }

    // An email is unique. A team has as many items as a partition key, but they have different partition keys.
    private string IndexKeysOf(long number) =>
        $"\"email\":{{\"S\":\"p{number}\"}},\"team\":{{\"S\":\"p{number % Partitions}\"}},"
        + $"\"score\":{{\"N\":\"{Items - number}\"}},";
}
