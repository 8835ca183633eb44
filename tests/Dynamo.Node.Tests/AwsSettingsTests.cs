using System.Text.Json.Nodes;
using Dynamo.Actors;
using Dynamo.Testing;

namespace Dynamo.Node.Tests;

/// <summary>Requests that name AWS's accounts, regions or encryption get no false response.</summary>
public sealed class AwsSettingsTests : IDisposable
{
    private const string Sse = """{ "Enabled": true, "SSEType": "KMS", "KMSMasterKeyId": "alias/missing" }""";
    private const string Own = "arn:aws:dynamodb:us-east-1:123456789012:table/cards";
    private const string OtherAccount = "arn:aws:dynamodb:us-east-1:111122223333:table/cards";
    private const string OtherRegion = "arn:aws:dynamodb:eu-west-1:123456789012:table/cards";
    private const string Schema = """
        "TableName": "copy", "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
        "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }]
        """;

    private readonly string _keys = Path.GetTempFileName();

    public void Dispose() => File.Delete(_keys);

    [Fact]
    public async Task A_plaintext_cluster_rejects_encryption_and_the_ARNs_of_others()
    {
        await using var node = await TableNode.Start();
        await node.CreateTable("cards", """ "SSESpecification": { "Enabled": false }, """);
        await Call(
            node, "UpdateContinuousBackups",
            "'TableName': 'cards', 'PointInTimeRecoverySpecification': { 'PointInTimeRecoveryEnabled': true }");

        foreach (var (operation, members) in new Dictionary<string, string>
        {
            ["CreateTable"] = $"{Schema}, 'SSESpecification': {Sse}",
            ["UpdateTable"] = $"'TableName': 'cards', 'SSESpecification': {Sse}",
            ["RestoreTableToPointInTime"] = "'SourceTableName': 'cards', 'TargetTableName': 'copy', "
                + $"'UseLatestRestorableTime': true, 'SSESpecificationOverride': {Sse}",
            ["ImportTable"] = "'S3BucketSource': { 'S3Bucket': 'data' }, 'InputFormat': 'DYNAMODB_JSON', "
                + $"'TableCreationParameters': {{ {Schema}, 'SSESpecification': {Sse} }}",
        })
            Assert.Matches("ValidationException.*not encrypted on node1", await Call(node, operation, members));

        foreach (var (arn, error) in new[] { (OtherAccount, "AccessDenied"), (OtherRegion, "Validation") })
        {
            foreach (var (operation, members) in new Dictionary<string, string>
            {
                ["DeleteTable"] = $"'TableName': '{arn}'",
                ["BatchGetItem"] = $"'RequestItems': {{ '{arn}': {{ 'Keys': [{{ 'pk': {{ 'S': 'a' }} }}] }} }}",
                ["ExecuteStatement"] = $"'Statement': 'SELECT * FROM \\'{arn}\\''",
                ["ListTagsOfResource"] = $"'ResourceArn': '{arn}'",
                ["DescribeExport"] = $"'ExportArn': '{arn}/export/01-ab'",
                ["DeleteBackup"] = $"'BackupArn': '{arn}/backup/01-ab'",
            })
                Assert.Matches($"#{error}Exception.*{arn}", await Call(node, operation, members));
        }

        Assert.Contains("ACTIVE", await Call(node, "DescribeTable", $"'TableName': '{Own}'"));
        Assert.Equal("""{"TableNames":["cards"]}""", await Call(node, "ListTables", ""));
    }

    [Fact]
    public async Task An_encrypted_cluster_reports_encryption_without_a_KMS_key()
    {
        await using var node = await TableNode.Start(Encryption());

        await node.CreateTable("cards", $"\"SSESpecification\": {Sse},");

        var table = JsonNode.Parse(await Call(node, "DescribeTable", "'TableName': 'cards'"))!["Table"]!;
        Assert.Equal("""{"Status":"ENABLED"}""", table["SSEDescription"]!.ToJsonString());
    }

    [Fact]
    public async Task One_member_in_plaintext_or_in_an_unknown_state_prevents_encryption()
    {
        var ports = FreePorts.Next(2);
        var members = $"dynamo.cluster.members=node1@127.0.0.1:{ports[0]},node2@127.0.0.1:{ports[1]}";
        await using var encrypted = await TableNode.Start(members, Encryption());
        await using (var plaintext = await TableNode.Start(members, "dynamo.node.name=node2"))
            await Eventually(async () => (await Create()).Contains("data is not encrypted on node2."));

        await Eventually(async () => (await Create()).Contains("No response: node2."));

        Task<string> Create() => Call(encrypted, "CreateTable", $"{Schema}, 'SSESpecification': {Sse}");
    }

    [Fact]
    public async Task The_ARN_of_a_replica_is_valid_only_in_a_call_that_is_forwarded_to_its_region()
    {
        var ports = FreePorts.Next(2);
        string[] peers =
        [
            $"dynamo.dynamodb.peers.us-east-1.endpoints=http://127.0.0.1:{ports[0]}",
            $"dynamo.dynamodb.peers.eu-west-1.endpoints=http://127.0.0.1:{ports[1]}",
        ];
        await using var east = await TableNode.Start([.. peers, $"dynamo.dynamodb.port={ports[0]}"]);
        await using var west = await TableNode.Start(
            [.. peers, $"dynamo.dynamodb.port={ports[1]}", "dynamo.dynamodb.region=eu-west-1"]);
        await east.CreateTable("cards");
        Assert.Contains("not in this cluster's region", await Signed("ListTagsOfResource", ""));

        const string update = "'TableName': 'cards', 'ReplicaUpdates': [{ 'Create': { 'RegionName': 'eu-west-1' } }]";
        const string tags = """, "Tags": [{ "Key": "k", "Value": "west" }]""";
        await Eventually(async () => (await Call(east, "UpdateTable", update)).Contains("TableDescription"));
        await Eventually(async () => await Signed("TagResource", tags) == "");

        Assert.Contains("west", await Call(west, "ListTagsOfResource", $"'ResourceArn': '{OtherRegion}'"));
        Assert.DoesNotContain("west", await Call(east, "ListTagsOfResource", $"'ResourceArn': '{Own}'"));

        // Terraform sends the calls for every region to one endpoint.
        async Task<string> Signed(string operation, string more)
        {
            using var request = TableNode.Request(
                east.Node.DynamoDbUrl, operation, $$"""{ "ResourceArn": "{{OtherRegion}}"{{more}} }""");
            request.Headers.TryAddWithoutValidation(
                "Authorization", "AWS4-HMAC-SHA256 Credential=any/20260101/eu-west-1/dynamodb/aws4_request");
            using var response = await TableNode.Http.SendAsync(request);
            var body = await response.Content.ReadAsStringAsync();
            return response.IsSuccessStatusCode ? "" : $"{JsonNode.Parse(body)!["message"]}.";
        }
    }

    [Fact]
    public async Task A_development_cluster_accepts_both_and_the_doctor_names_the_plaintext_table()
    {
        await using var node = await TableNode.Start(AsDevelopment);
        await node.CreateTable("cards", $"\"SSESpecification\": {Sse},");
        await node.CreateTable("plain-table");

        var described = await Call(node, "DescribeTable", $"'TableName': '{OtherAccount}'");
        var run = await ProgramRun.OfCli("doctor", "--json", "--url", node.Node.Url);

        Assert.Contains("ACTIVE", described);
        Assert.DoesNotContain("SSEDescription", described);
        var finding =
            Assert.Single(JsonNode.Parse(run.Output)!.AsArray(), static f => $"{f!["what"]}" == "encryption")!;
        Assert.Matches("^warn .*cards.*node1", $"{finding["level"]} {finding["sentence"]}");
        Assert.DoesNotContain("plain-table", finding.ToJsonString());

        static NodeConfig AsDevelopment(NodeConfig config) =>
            config with { Node = config.Node with { IsDevelopment = true } };
    }

    private string Encryption()
    {
        File.WriteAllText(_keys, string.Concat(Enumerable.Repeat("0123456789abcdef", 4)));
        return $"dynamo.storage.encryption.key-file={_keys}";
    }

    private static Task<string> Call(TableNode node, string operation, string members) =>
        node.Call(operation, $"{{ {members.Replace('\'', '"')} }}");
}
