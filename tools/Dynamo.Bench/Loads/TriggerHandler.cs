using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Dynamo.Bench.Loads;

/// <summary>A trigger's handler on loopback for the items of a <see cref="TableWorkload"/>.</summary>
internal sealed class TriggerHandler(WebApplication app) : IAsyncDisposable
{
    public string Url => app.Urls.First();

    /// <summary>Whether every call gets status 503.</summary>
    public bool IsDown { get; set; }

    /// <summary>The milliseconds from the start of a write to its first record, by the item's key.</summary>
    public ConcurrentDictionary<string, double> Delays { get; } = [];

    public static async Task<TriggerHandler> Start()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        var app = builder.Build();
        var handler = new TriggerHandler(app);
        app.Run(handler.Serve);
        await app.StartAsync();
        return handler;
    }

    public ValueTask DisposeAsync() => app.DisposeAsync();

    private async Task Serve(HttpContext http)
    {
        http.Response.StatusCode = IsDown ? 503 : 200;
        if (http.Response.StatusCode != 200) return;
        using var batch = await JsonDocument.ParseAsync(http.Request.Body);
        foreach (var record in batch.RootElement.GetProperty("Records").EnumerateArray())
        {
            var item = record.GetProperty("dynamodb").GetProperty("NewImage");
            var sent = long.Parse(item.GetProperty(TableWorkload.Sent).GetProperty("N").GetString()!);
            Delays.TryAdd(item.GetProperty("pk").GetRawText(), Stopwatch.GetElapsedTime(sent).TotalMilliseconds);
        }
    }
}
