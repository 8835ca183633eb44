using System.Globalization;
using Amazon.DynamoDBv2;
using Sdk = Amazon.DynamoDBv2.Model;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Calls of the SDK on tables with the key <c>pk</c> and the vector <c>e</c>.</summary>
internal static class VectorTables
{
    public const string Euclidean = "EUCLIDEAN";

    /// <summary>The JSON of <see cref="IndexOf"/> with its defaults, in single quotes.</summary>
    public const string IndexJson = "{'IndexName':'EUCLIDEAN','DistanceFunction':'EUCLIDEAN','Dimensions':2,"
        + "'VectorAttribute':{'AttributeName':'e'},'Projection':{'ProjectionType':'ALL'}}";

    public const string AddIndex = $"'VectorIndexUpdates':[{{'Create':{IndexJson}}}]";

    /// <summary>Returns an index that is named after its distance function.</summary>
    public static Sdk.VectorIndex IndexOf(string function = Euclidean, int dimensions = 2) => new()
    {
        IndexName = function,
        DistanceFunction = function,
        Dimensions = dimensions,
        VectorAttribute = new() { AttributeName = "e" },
        Projection = new() { ProjectionType = "ALL" },
    };

    public static Task<string> CreateVectorTable(this TestCluster cluster, params Sdk.VectorIndex[] indexes) =>
        cluster.CreateTable(configure: request =>
        {
            request.VectorIndexes = [.. indexes];
            foreach (var element in indexes.SelectMany(static index => index.SearchSchema ?? []))
                request.AttributeDefinitions.Add(new(element.AttributeName, "S"));
        });

    public static Task<Sdk.PutItemResponse> PutVector(
        this IAmazonDynamoDB db, string table, string key, float[] vector, params (string Name, string Text)[] others)
    {
        var item = others.ToDictionary(static other => other.Name, static other => new Sdk.AttributeValue(other.Text));
        item["pk"] = new(key);
        item["e"] = new() { L = ListOf(vector) };
        return db.PutItemAsync(new Sdk.PutItemRequest(table, item) { ReturnConsumedCapacity = "INDEXES" });
    }

    public static Sdk.SearchVectorsRequest Near(
        string table, float[] vector, string index = Euclidean, int count = 3) =>
        new() { TableName = table, IndexName = index, SearchVector = ListOf(vector), TopK = count };

    /// <summary>Returns the results as <c>key=score</c>.</summary>
    public static async Task<string> Search(this IAmazonDynamoDB db, Sdk.SearchVectorsRequest request) => string.Join(
        ' ',
        (await db.SearchVectorsAsync(request)).SearchResults
            .Select(static found => FormattableString.Invariant($"{found.Item["pk"].S}={found.Score:G4}")));

    public static Task UntilSearchable(this IAmazonDynamoDB db, string table) => Eventually(async () =>
        (await db.DescribeTableAsync(table)).Table.VectorIndexes is [{ IndexStatus.Value: "ACTIVE" }]);

    public static List<Sdk.AttributeValue> ListOf(float[] vector) =>
        [.. vector.Select(static x => new Sdk.AttributeValue { N = x.ToString(CultureInfo.InvariantCulture) })];
}
