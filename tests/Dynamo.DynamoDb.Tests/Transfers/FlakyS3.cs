using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using Dynamo.Platform;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Serves a directory as an S3 bucket, and fails the first request with each method and path.</summary>
internal sealed class FlakyS3(DirectoryStore bucket, int status, string code) : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, bool> _failed = [];
    private WebApplication? _server;

    public int Failures => _failed.Count;

    /// <summary>Takes the first read of an object instead of failing it.</summary>
    public RequestDelegate? FirstRead { get; init; }

#pragma warning disable CA5351 // S3 prescribes MD5.
    /// <summary>Gives an upload the response of S3, whose ETag is the MD5 of the content.</summary>
    public static async Task Acknowledge(HttpContext http, Stream content) =>
        http.Response.Headers.ETag = $"\"{Convert.ToHexStringLower(await MD5.HashDataAsync(content))}\"";
#pragma warning restore CA5351

    public async Task<S3Settings> Start()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _server = builder.Build();
        _server.Run(Respond);
        await _server.StartAsync();
        return new S3Settings(new Uri(_server.Urls.Single())) { KeyId = "id", Secret = static () => "secret" };
    }

    public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? default;

    private async Task Respond(HttpContext http)
    {
        var (request, response) = (http.Request, http.Response);
        var key = string.Join('/', request.Path.Value!.Split('/')[2..]);
        using var body = new MemoryStream();
        await request.Body.CopyToAsync(body);
        var isFirst = _failed.TryAdd($"{request.Method} {key}", true);
        if (isFirst && FirstRead is not null && key != "") await FirstRead(http);
        else if (isFirst && FirstRead is null)
        {
            response.StatusCode = status;
            await response.WriteAsync($"<Error><Code>{code}</Code></Error>");
        }
        else if (request.Method == "PUT")
        {
            await bucket.Put(key, body.ToArray(), default);
            body.Position = 0;
            await Acknowledge(http, body);
        }
        else if (request.Method == "DELETE") await bucket.Delete(key, default);
        else if (key == "") await response.WriteAsync(await List($"{request.Query["prefix"]}"));
        else await response.Body.WriteAsync(await bucket.Get(key, default));
    }

    private async Task<string> List(string prefix)
    {
        var entries = (await bucket.List(prefix, default).ToListAsync()).Select(static found =>
            $"<Contents><Key>{found.Key}</Key><Size>{found.Size}</Size><ETag>1</ETag></Contents>");
        return $"<ListBucketResult><Name>data</Name>{string.Concat(entries)}</ListBucketResult>";
    }
}
