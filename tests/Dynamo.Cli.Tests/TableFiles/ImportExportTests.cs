using System.Text;
using System.Text.Json;
using Amazon.DynamoDBv2.Model;
using Dynamo.Cli.Copy;
using Dynamo.Cli.Copy.Tables;
using Dynamo.Cli.Http;
using Dynamo.Cli.TableFiles;
using Dynamo.Cli.Tests.Copy;
using Dynamo.DynamoDb;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests.TableFiles;

/// <summary><c>dynamo import</c> and <c>dynamo export</c>.</summary>
[Trait("Speed", "Slow")]
public sealed class ImportExportTests : TableCopyFixture
{
    [Fact]
    public async Task An_export_and_an_import_reproduce_a_table_with_every_attribute_type()
    {
        var (source, target) = (await StartWithTables("old", onDisk: true), await StartWithTables("new"));
        await CreateFilled(source);
        var (item, directory, file) = (await FirstItem(source), PathOf("export"), PathOf("orders.jsonl.gz"));
        var backups = await Backup(source);

        // An interrupted export is not imported, and is replaced by the next.
        Directory.CreateDirectory(Path.Combine(directory, "data"));
        await File.WriteAllTextAsync(Path.Combine(directory, DynamoDb.ExportManifest.UnfinishedName), "");
        await File.WriteAllTextAsync(Path.Combine(directory, "data", "part-00002.json.gz"), "stale");
        Assert.Contains("unfinished", Exits(1, await Run(target, "import", "--from", directory)).Error);
        Assert.Contains("3 items exported", Exits(0, await Export(source, directory)).Text);
        Assert.Single(Directory.GetFiles(Path.Combine(directory, "data")));
        Assert.Contains("is not empty", Exits(1, await Export(source, directory)).Error);

        Assert.Contains("3 items\n", Exits(0, await Run(target, "import", "--from", directory, "--dry-run")).Text);
        Assert.Empty((await Sdk(target).ListTablesAsync()).TableNames);
        Assert.Contains("3 items, 3 imported", Exits(0, await Run(target, "import", "--from", directory)).Text);
        await AssertFilled(target, item);
        Exits(0, await Copy(source["node1"].Url, target, "--verify"));

        await Put(source, 4, "later");
        Exits(0, await Export(source, file, "--from", backups));
        Assert.Contains("exists", Exits(1, await Export(source, file)).Error);
        await Sdk(target).DeleteItemAsync(Orders, KeyOf(1));
        Assert.Contains("3 items, 1 imported, 2 unchanged", Exits(0, await ImportFiles(target, file)).Text);
        await AssertFilled(target, item);
        Assert.Contains("no table", Exits(1, await Run(source, "export", "--table", "none", "--to", file)).Error);
    }

    [Fact]
    public async Task Bad_lines_and_conflicts_are_named_and_a_second_run_completes_the_import()
    {
        var cluster = await StartWithTables("shop");
        await CreateFilled(cluster);
        var file = PathOf("items.json");
        string[] lines = [.. Enumerable.Range(3, 300).Select(static number => Line(number, "new")), Line(302, "last")];
        await File.WriteAllLinesAsync(file, [.. lines[..100], """{"sk":{"N":"1"}}""", .. lines[101..]]);

        var first = Exits(1, await ImportFiles(cluster, file));

        Assert.Contains("301 items, 298 imported, 0 unchanged; 3 not imported", first.Text);
        Assert.Contains($"{file}:1: The table has a different item", first.Error);
        Assert.Contains($"{file}:101: One or more parameter values were invalid: Missing the key pk", first.Error);
        Assert.Contains($"{file}:301: The table has a different item", first.Error);
        Assert.Contains("3=open", (await States(cluster)).Split(' '));

        await File.WriteAllLinesAsync(file, lines);
        var skipped = Exits(0, await ImportFiles(cluster, file, "--if-absent"));
        Assert.Contains("1 imported, 298 unchanged; 2 superseded", skipped.Text);
        Assert.Contains("2 imported, 299 unchanged", Exits(0, await ImportFiles(cluster, file, "--overwrite")).Text);
        var states = (await States(cluster, "by-state")).Split(' ');
        Assert.Equal(302, states.Length);
        Assert.Superset(new HashSet<string> { "2=open", "3=new", "103=new", "302=last" }, states.ToHashSet());

        await File.WriteAllTextAsync(file, "\n");
        Assert.Contains("contain no items", Exits(1, await ImportFiles(cluster, file)).Error);
        await File.WriteAllLinesAsync(file, Enumerable.Repeat("{}", 1000));
        Assert.EndsWith(
            "20 items are invalid. Nothing was imported.\n", Exits(1, await ImportFiles(cluster, file)).Error);
        await File.WriteAllTextAsync(file, """{"Items":[{"pk":{"B":"AQ=="},"sk":{"N":"1"}}],"NextToken":"x"}""");
        Assert.Contains("stops before the end", Exits(0, await ImportFiles(cluster, file)).Error);
    }

    [Fact]
    public async Task A_download_from_S3_is_imported_only_if_it_is_a_complete_export_in_JSON()
    {
        var cluster = await StartWithTables("shop");
        const string Prefix = "nightly/AWSDynamoDB/01693685827463-2d8752fd";
        var (root, export) = (PathOf("bucket"), PathOf($"bucket/{Prefix}"));
        var data = ItemFileTests.Compress(Encoding.UTF8.GetBytes($"{Line(4, "new")}\n{Line(5, "new")}\n"));
        Directory.CreateDirectory($"{export}/data");
        Assert.Contains("no manifest-summary.json", await Error());

        WriteManifests();
        Assert.Contains("a.json.gz: The file is missing", await Error());
        await File.WriteAllBytesAsync($"{export}/data/a.json.gz", data[..^1]);
        await File.WriteAllBytesAsync($"{export}/data/empty.json.gz", []);
        Assert.Contains("a.json.gz: The file does not match its md5Checksum", await Error());
        await File.WriteAllBytesAsync($"{export}/data/a.json.gz", data);
        Assert.Contains("The table orders does not exist", await Error());

        await CreateFilled(cluster);
        WriteManifests(format: "ION");
        Assert.Contains("Amazon Ion is not supported", await Error());
        WriteManifests(type: "INCREMENTAL_EXPORT");
        Assert.Contains("needs an exportFromTime", await Error());
        WriteManifests(total: 3);
        Assert.Contains("adds up to 2", await Error());
        Assert.Equal("1=open 2=open 3=open", await States(cluster));

        WriteManifests();
        Assert.Contains("checksums of 2 data files", Exits(0, await Run(cluster, "import", "--from", root)).Text);
        Assert.Equal("1=open 2=open 3=open 4=new 5=new", await States(cluster));
        WriteManifests(total: 3, inFile: 3);
        Assert.Contains("It has 2 items, but its manifest lists 3", await Error());

        async Task<string> Error() => Exits(1, await Run(cluster, "import", "--from", root)).Error;

        void WriteManifests(string format = "DYNAMODB_JSON", string type = "FULL_EXPORT", int total = 2, int inFile = 2)
        {
            File.WriteAllText($"{export}/manifest-summary.json", $$"""
                {"version":"2020-06-30","tableArn":"arn:aws:dynamodb:eu-west-1:111122223333:table/orders",
                 "s3SseKmsKeyId":null,"manifestFilesS3Key":"{{Prefix}}/manifest-files.json","itemCount":{{total}},
                 "outputFormat":"{{format}}","exportType":"{{type}}"}
                """, Encoding.UTF8);
            var checksum = ExportManifest.ChecksumOf(new MemoryStream(data));
            File.WriteAllText($"{export}/manifest-files.json", $$"""
                {"itemCount":{{inFile}},"md5Checksum":"{{checksum}}","dataFileS3Key":"{{Prefix}}/data/a.json.gz"}
                {"itemCount":0,"md5Checksum":"1B2M2Y8AsgTpgAmY7PhCfg==","dataFileS3Key":"{{Prefix}}/data/empty.json.gz"}
                """);
        }
    }

    [Fact]
    public async Task Writes_follow_a_definition_that_changes_during_an_import()
    {
        var cluster = await StartWithTables("shop");
        await CreateFilled(cluster);
        using var target = await CopyTarget.Open(
            new NodeClient(new Uri(cluster["node1"].Url)), new(), new(TimeSpan.FromMinutes(1)), default);
        var table = (await new StoredTables(target.Reader).Describe(Orders, default))!;
        var writer = new TableWriter(target, table, new KeyRateLimit(null));
        Assert.Null(await Write(4));

        var index = new CreateGlobalSecondaryIndexAction
        {
            IndexName = "new",
            KeySchema = [new("sk", "HASH")],
            Projection = new() { ProjectionType = "ALL" },
        };
        await Sdk(cluster).UpdateTableAsync(new UpdateTableRequest
        {
            TableName = Orders,
            AttributeDefinitions = [new("sk", "N")],
            GlobalSecondaryIndexUpdates = [new() { Create = index }],
        });
        await Eventually("the index is backfilled", async () =>
            (await Sdk(cluster).DescribeTableAsync(Orders)).Table.GlobalSecondaryIndexes
                .TrueForAll(static global => global.IndexStatus == "ACTIVE"));
        Assert.Null(await Write(5));

        Assert.Equal("1=open 2=open 3=open 4=new 5=new", await States(cluster, "new"));
        Assert.Contains("was not overwritten", await Write(5));
        await Sdk(cluster).DeleteTableAsync(Orders);
        Assert.Contains("deleted", (await Assert.ThrowsAsync<CommandFailure>(() => Write(6))).Message);

        async Task<string?> Write(int number)
        {
            var item = Item.Read(JsonElement.Parse(Line(number, "new")).GetProperty("Item"));
            return Assert.Single(await writer.Write([new TableWrite(table.KeyOfItem(item), item, 0)], default));
        }
    }

    private static string Line(int number, string state) =>
        $"{{\"Item\":{SdkItems.ToJson(KeyOf(number).Append(new("state", new(state))))}}}";

    private static Task<ToolRun> Run(EmbeddedCluster cluster, params string[] line) =>
        ToolRun.Of([.. line, "--url", cluster["node1"].Url]);

    private static Task<ToolRun> Export(EmbeddedCluster cluster, string to, params string[] options) =>
        Run(cluster, ["export", "--table", Orders, "--to", to, .. options]);

    private static Task<ToolRun> ImportFiles(EmbeddedCluster cluster, string file, params string[] options) =>
        Run(cluster, ["import", "--table", Orders, "--from", file, .. options]);
}
