using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Dynamo.Cli.Tests;

/// <summary>A trigger's handler on loopback.</summary>
internal sealed class MockHandler(WebApplication app) : IAsyncDisposable
{
    private int _calls;

    public int Calls => _calls;

    public string Url => app.Urls.First();

    public ConcurrentQueue<JsonElement> Records { get; } = [];

    public RequestDelegate Respond { get; set; } = static _ => Task.CompletedTask;

    public static async Task<MockHandler> Start(string? certificate = null)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen =>
        {
            if (certificate is not null) listen.UseHttps(certificate);
        }));
        var app = builder.Build();
        var handler = new MockHandler(app);
        app.Run(handler.Serve);
        await app.StartAsync();
        return handler;
    }

    public static List<JsonElement> BatchOf(HttpContext http) => (List<JsonElement>)http.Items[nameof(Records)]!;

    public ValueTask DisposeAsync() => app.DisposeAsync();

    private async Task Serve(HttpContext http)
    {
        var batch = await http.Request.ReadFromJsonAsync<JsonElement>();
        http.Items[nameof(Records)] = batch.GetProperty(nameof(Records)).EnumerateArray().ToList();
        BatchOf(http).ForEach(Records.Enqueue);
        Interlocked.Increment(ref _calls);
        await Respond(http);
    }
}
