using System.Text.Json;
using System.Text.Json.Nodes;
using YamlDotNet.RepresentationModel;
using static Dynamo.DynamoDb.FileMessages;

namespace Dynamo.DynamoDb;

/// <summary>A file with tables but no items: CreateTable requests, or a CloudFormation, SAM or CDK template.</summary>
internal sealed class DefinitionFile(YamlDocument file)
{
    private const string Table = "AWS::DynamoDB::Table", GlobalTable = "AWS::DynamoDB::GlobalTable";
    private const string SimpleTable = "AWS::Serverless::SimpleTable";

    // Only these must have a known value, because they change what calls return.
    private static readonly string[] Required =
    [
        "TableName", "KeySchema", "AttributeDefinitions", "PrimaryKey", "GlobalSecondaryIndexes",
        "LocalSecondaryIndexes", "VectorIndexes", "StreamSpecification", "TimeToLiveSpecification",
    ];

    private static readonly string[] Ignored =
    [
        "ContributorInsightsSpecification", "DeletionProtectionEnabled", "KinesisStreamSpecification",
        "OnDemandThroughput", "PointInTimeRecoverySpecification", "ReadOnDemandThroughputSettings",
        "ReadProvisionedThroughputSettings", "Replicas", "ResourcePolicy", "SSESpecification", "TableClass", "Tags",
        "WarmThroughput", "WriteOnDemandThroughputSettings", "WriteProvisionedThroughputSettings",
    ];

    private readonly List<ImportSource> _tables = [];
    private readonly List<string> _remarks = [];

    /// <summary>Returns a source without files for each table.</summary>
    /// <exception cref="SourceException">The file is invalid, or has no table.</exception>
    public static List<ImportSource> Read(string path, Stream utf8)
    {
        var file = new YamlDocument(path, utf8);
        var reader = new DefinitionFile(file);
        foreach (var root in file.Roots.SelectMany(static it => (it as YamlSequenceNode)?.Children ?? [it]))
        {
            if (file.Member(root, "Resources") is { } resources) reader.AddTemplate(root, resources);
            else if (file.Member(root, "AWSTemplateFormatVersion") is null) reader.AddRequest(root);
        }

        if (reader._tables is not [var first, .. var others])
        {
            string[] reasons = [$"The template has no {Table} or {SimpleTable}.", .. reader._remarks];
            throw SourceException.Invalid(path, string.Join(' ', reasons));
        }

        return [first with { Remarks = reader._remarks }, .. others];
    }

    private static JsonObject SchemaOfSimpleTable(JsonObject properties)
    {
        var key = properties["PrimaryKey"] as JsonObject ?? new() { ["Name"] = "id", ["Type"] = "String" };
        var (name, type) = ($"{key["Name"]}", $"{key["Type"]}");
        properties["KeySchema"] = new JsonArray(new JsonObject { ["AttributeName"] = name, ["KeyType"] = "HASH" });
        properties["AttributeDefinitions"] = new JsonArray(new JsonObject
        {
            ["AttributeName"] = name,
            ["AttributeType"] = type is "String" or "Number" or "Binary" ? type[..1] : type,
        });
        return properties;
    }

    private void AddRequest(YamlNode root)
    {
        var request = file.Member(root, "Table") ?? file.Member(root, "TableDescription") ?? root;
        if (file.Member(request, "KeySchema") is null || file.Member(request, "TableName") is null)
            throw file.Error(root, "This is not a request for create-table, which has a TableName and a KeySchema.");
        if (file.Members(root).Concat(file.Members(request)).Any(static it => FileKinds.ItemLists.Contains(it.Name)))
            throw file.Error(root, FileKinds.MixedDefinitionError);
        var functions = new TemplateFunctions(file, parameters: null);
        Add(request, (JsonObject)file.ToJson("The request", request, functions.Resolve)!);
    }

    private void AddTemplate(YamlNode template, YamlNode resources)
    {
        var functions = new TemplateFunctions(file, file.Member(template, "Parameters"));
        foreach (var (id, resource) in file.Members(resources))
        {
            var type = YamlDocument.TextOf(file.Member(resource, "Type"));
            if (type is null or "AWS::CloudFormation::Stack" or "AWS::Serverless::Application")
                Remark(resource, $"{Quote(id)} is not expanded, so any tables in it are not created.");
            if (type is not (Table or GlobalTable or SimpleTable)) continue;
            if (file.Member(resource, "Condition") is not null)
                Remark(resource, $"{Quote(id)} is created regardless of its Condition.");

            var properties = Properties(file.Member(resource, "Properties"), functions);
            properties["TableName"] ??= id;

            // A template enables a stream by its presence.
            if (properties["StreamSpecification"] is JsonObject stream) stream["StreamEnabled"] ??= true;
            Add(resource, type == SimpleTable ? SchemaOfSimpleTable(properties) : properties);
        }
    }

    private JsonObject Properties(YamlNode? properties, TemplateFunctions functions)
    {
        var json = new JsonObject();
        if (properties is null) return json;
        foreach (var (name, value) in file.Members(functions.Resolve("Properties", properties)))
        {
            if (Required.Contains(name) || IsCapacity(name)) json[name] = file.ToJson(name, value, Resolve);
            else if (!Ignored.Contains(name)) Remark(value, $"The property {Quote(name)} is ignored.");
        }

        return json;

        static bool IsCapacity(string name) => name is "BillingMode" or "ProvisionedThroughput";

        // Capacity is not enforced, so a table can do without it.
        YamlNode? Resolve(string name, YamlNode node)
        {
            if (Ignored.Contains(name)) return null;
            try
            {
                if (IsCapacity(name)) _ = file.ToJson(name, node, functions.Resolve);
                return functions.Resolve(name, node);
            }
            catch (SourceException) when (IsCapacity(name))
            {
                return null;
            }
        }
    }

    private void Add(YamlNode at, JsonObject request)
    {
        var (name, place) = ($"{request["TableName"]}", file.PlaceOf(at));
        if (_tables.Exists(table => table.Table == name))
            throw file.Error(at, $"The table {Quote(name)} is defined twice. Remove or rename one.");
        var schema = JsonElement.Parse(request.ToJsonString(), new JsonDocumentOptions { MaxDepth = 128 });

        // An invalid table is reported before any is created.
        var definition = FileSchema.Read(place, schema, name);
        _tables.Add(
            new ImportSource(name, []) { Define = other => definition with { Name = other }, DefinedAt = place });
    }

    private void Remark(YamlNode at, string text) => _remarks.Add($"{file.PlaceOf(at)}: {text}");
}
