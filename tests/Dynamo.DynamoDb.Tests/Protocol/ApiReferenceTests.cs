using System.Text.RegularExpressions;
using Amazon.DynamoDBv2;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The API reference lists every operation of the AWS SDK, as supported or as not supported.</summary>
public sealed partial class ApiReferenceTests
{
    private static IEnumerable<string> Served => ApiOperations.All.Select(static operation => operation.Name);

    [Fact]
    public void The_supported_operations_are_those_that_a_node_serves() => AssertLists("| Operations |", Served);

    [Fact]
    public void Every_other_operation_of_the_SDK_is_listed_as_not_supported()
    {
        var operations = typeof(AmazonDynamoDBRequest).Assembly.GetExportedTypes()
            .Where(static type => type.IsSubclassOf(typeof(AmazonDynamoDBRequest)))
            .Select(static type => type.Name[..^"Request".Length]);

        AssertLists("| Not supported |", operations.Except(Served));
    }

    // Compares the first column of the table with a header.
    private static void AssertLists(string header, IEnumerable<string> operations)
    {
        var listed = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "dynamodb-api.md"))
            .SkipWhile(line => !line.StartsWith(header, StringComparison.Ordinal))
            .TakeWhile(static line => line.Length > 0)
            .SelectMany(static row => Name().Matches(row.Split('|')[1])).Select(static name => name.Groups[1].Value);

        Assert.Equal(operations.Order(StringComparer.Ordinal), listed.Order(StringComparer.Ordinal));
    }

    [GeneratedRegex(@"`(\w+)`")]
    private static partial Regex Name();
}
