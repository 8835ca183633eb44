using Amazon.DynamoDBv2.Model;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests.Copy;

[Trait("Speed", "Slow")]
public sealed class VectorCopyTests : TableCopyFixture
{
    [Theory]
    [InlineData("cluster")]
    [InlineData("endpoint")]
    [InlineData("export")]
    public async Task A_copy_has_the_vector_index_of_its_source(string from)
    {
        var (source, target) = (await StartWithTables("old"), await StartWithTables("new"));
        var index = new VectorIndex
        {
            IndexName = "similar",
            VectorAttribute = new() { AttributeName = "e" },
            Dimensions = 1,
            DistanceFunction = "DOT_PRODUCT",
            Projection = new() { ProjectionType = "ALL" },
            SearchSchema = [new() { AttributeName = "id", SearchSchemaElementType = "INLINE_FILTER" }],
        };
        await Sdk(source).CreateTableAsync(new CreateTableRequest(Orders, [new("id", "HASH")])
        {
            AttributeDefinitions = [new("id", "S")],
            BillingMode = "PAY_PER_REQUEST",
            VectorIndexes = [index],
        });
        await Sdk(source).PutItemAsync(Orders, new() { ["id"] = new("a"), ["e"] = new() { L = [new() { N = "2" }] } });

        if (from == "export") Exits(0, await Run(source, "export", "--table", Orders, "--to", PathOf(from)));
        Exits(0, await (from switch
        {
            "cluster" => Copy(source["node1"].Url, target),
            "endpoint" => Import(source.DynamoDbUrl, target),
            _ => Run(target, "import", "--from", PathOf(from)),
        }));

        var found = await Sdk(target).SearchVectorsAsync(
            new() { TableName = Orders, IndexName = "similar", TopK = 1, SearchVector = [new() { N = "3" }] });
        Assert.Equal(6, Assert.Single(found.SearchResults).Score);
        await Eventually(async () => (await Run(target, "status")).Text.Contains("vector index similar"));
    }

    private static Task<ToolRun> Run(EmbeddedCluster cluster, params string[] line) =>
        ToolRun.Of([.. line, "--url", cluster["node1"].Url]);
}
