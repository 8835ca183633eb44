// A trigger's handler that keeps a copy of a table in memory. See docs/guide/stream-triggers.md.
using System.Collections.Concurrent;
using System.Numerics;
using System.Text.Json.Nodes;

var items = new ConcurrentDictionary<string, ((string Stream, BigInteger Sequence) Version, JsonNode? Image)>();
var app = WebApplication.Create(args);

// Status 200 acknowledges the batch. An exception becomes status 500, and the batch is retried.
app.MapPost("/orders", (JsonObject batch) =>
{
    foreach (var record in batch["Records"]!.AsArray())
    {
        var change = record!["dynamodb"]!;

        // Sequence numbers start again in each stream. A stream's ARN ends with the time of its creation.
        var version = ((string)record["eventSourceARN"]!, BigInteger.Parse((string)change["SequenceNumber"]!));
        var (key, next) = (change["Keys"]!.ToJsonString(), (version, change["NewImage"]));

        // A duplicate can arrive after newer records, so a deleted item keeps its version too.
        items.AddOrUpdate(key, next, (_, old) => old.Version.CompareTo(version) > 0 ? old : next);
    }
});

app.MapGet("/orders", () => items.Values.Select(item => item.Image).OfType<JsonNode>());
app.Run();
