// A trigger's handler that keeps a copy of a table in memory. See docs/guide/stream-triggers.md.
using System.Collections.Concurrent;
using System.Numerics;
using System.Text.Json.Nodes;

var items = new ConcurrentDictionary<string, (BigInteger Sequence, JsonNode? Image)>();
var app = WebApplication.Create(args);

// Status 200 acknowledges the batch. An exception becomes status 500, and the batch is retried.
app.MapPost("/orders", (JsonObject batch) =>
{
    foreach (var record in batch["Records"]!.AsArray())
    {
        var change = record!["dynamodb"]!;
        var next = (Sequence: BigInteger.Parse((string)change["SequenceNumber"]!), Image: change["NewImage"]);

        // A duplicate can arrive after newer records, so a deleted item keeps its sequence number too.
        items.AddOrUpdate(change["Keys"]!.ToJsonString(), next, (_, old) => old.Sequence > next.Sequence ? old : next);
    }
});

app.MapGet("/orders", () => items.Values.Select(item => item.Image).OfType<JsonNode>());
app.Run();
