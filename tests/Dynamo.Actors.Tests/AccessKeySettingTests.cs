namespace Dynamo.Actors.Tests;

/// <summary>The settings of the DynamoDB API.</summary>
public sealed class AccessKeySettingTests
{
    private const string Port = "dynamo.dynamodb.port=8000", Keys = "dynamo.dynamodb.access-keys=";

    [Fact]
    public void The_API_is_off_until_a_port_is_set()
    {
        Assert.Null(Load().DynamoDbPort);
        Assert.Equal(8000, Load(Port).DynamoDbPort);
    }

    [Theory]
    [InlineData("dynamo.http.token=s3cret")]
    [InlineData("dynamo.http.tokens=[{ name = shop, token = s3cret, may = read }]")]
    public void A_node_that_requires_a_token_needs_an_access_key(string token)
    {
        var fault = Assert.Throws<ConfigException>(() => Load(Port, token));
        Assert.Contains("dynamo.dynamodb.access-keys is empty", Assert.Single(fault.Errors));

        var config = Load(Port, token, Keys + "[{ id = shop, secret = s3cret, may = Write }]");
        Assert.Equal(new AccessKeySetting("shop", "write", "s3cret", ""), Assert.Single(config.DynamoDbAccessKeys));
        Assert.DoesNotContain("s3cret", $"{config.DynamoDbAccessKeys[0]}");
    }

    [Theory]
    [InlineData("[orders.v2, \"shop-*\"]")]
    [InlineData("\"orders.v2, shop-*\"")]
    public void An_access_key_can_be_limited_to_tables(string tables)
    {
        var config = Load(Port, $"{Keys}[{{ id = shop, secret = s3cret, may = read, tables = {tables} }}]");

        Assert.Equal(["orders.v2", "shop-*"], Assert.Single(config.DynamoDbAccessKeys).Tables);
    }

    [Theory]
    [InlineData("{ id = shop, secret = s3cret, may = read, tables = [] }", "'tables' must be a list")]
    [InlineData("{ id = shop, secret = s3cret, may = read, tables = null }", "'tables' must be a list")]
    [InlineData("{ id = shop, secret = s3cret, may = read, tables { orders = read } }", "'tables' must be a list")]
    [InlineData("{ id = shop, secret = s3cret, may = read, tables = [\"*-log\"] }", "a prefix followed by '*'")]
    [InlineData("{ id = shop, secret = s3cret, may = read, table = orders }", "which is not a setting")]
    [InlineData("s3cret", "such as { id = shop, secret = ${SHOP_SECRET}, may = write }")]
    [InlineData("{ secret = s3cret, may = read }", "without an id")]
    [InlineData("{ id = \"a/b\", secret = s3cret, may = read }", "its id must have 1 to 128 letters")]
    [InlineData("{ id = shop, may = read }", "either a secret or a secret-file")]
    [InlineData("{ id = shop, secret = s3cret }", "must be read, write or administer")]
    [InlineData("{ id = shop, secret-file = \"/no/such/file\", may = read }", "cannot be read")]
    public void An_invalid_access_key_is_reported_without_its_secret(string entry, string message)
    {
        var error = Assert.Single(Assert.Throws<ConfigException>(() => Load(Port, $"{Keys}[{entry}]")).Errors);

        Assert.Contains(message, error);
        Assert.DoesNotContain("s3cret", error);
    }

    private static NodeConfig Load(params string[] more) =>
        NodeConfig.Load(null, ["dynamo.node.name=node1", "dynamo.cluster.members=[\"node1@127.0.0.1:9001\"]", .. more]);
}
