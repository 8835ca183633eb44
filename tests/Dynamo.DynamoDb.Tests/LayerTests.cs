namespace Dynamo.DynamoDb.Tests;

public sealed class LayerTests() : LayerTest(
    "Dynamo.DynamoDb",
    ["Objects"],
    ["Runtime", "Values", "Expressions", "Files"],
    ["Definitions", "Requests"],
    ["Admission", "Store", "Catalog", "History"],
    ["Jobs"],
    ["Calls", "Items", "Indexes", "Queries", "Security"],
    ["Backups", "Offsite", "PartiQL", "Regions", "Replication", "Streams", "Sweep", "Tables", "Triggers", "Vectors"],
    ["Sources", "Transfers"],
    ["Local"],
    ["Protocol"]);
