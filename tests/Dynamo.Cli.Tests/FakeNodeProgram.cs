using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;

namespace Dynamo.Cli.Tests;

/// <summary>This assembly's entry point, which stands in for the node program.</summary>
/// <remarks>
/// It serves /ping and /admin/cluster, and exits with code 0 on SIGTERM. Files in its data directory control it:
/// <c>refuse</c> makes it print the file to standard error and exit with code 6, and <c>stubborn</c> makes it ignore
/// SIGTERM. <c>POST /die</c> makes it exit with code 7.
/// </remarks>
internal static class FakeNodeProgram
{
    // Stands in for the load generator of 'dynamo bench --target client'.
    private static int PrintFakeReport(string[] args)
    {
        Console.WriteLine("measuring");
        Console.WriteLine($$$"""
            {"arguments":"{{{string.Join(' ', args)}}}","measured":{"seconds":1,"ops_per_second":7,"all":{},"puts":{"p50_ms":1,"p99_ms":2,"p999_ms":3,"max_ms":4},"errors":{}},"client_cpu_seconds":0.5}
            """);
        return 0;
    }

    public static async Task<int> Main(string[] args)
    {
        if (args[0] == "client-bench") return PrintFakeReport(args);
        string Setting(string name) =>
            args.Single(a => a.StartsWith(name + "=", StringComparison.Ordinal))[(name.Length + 1)..];
        var folder = Setting("dynamo.storage.folder");
        if (File.Exists(Path.Combine(folder, "refuse")))
        {
            await Console.Error.WriteLineAsync(await File.ReadAllTextAsync(Path.Combine(folder, "refuse")));
            return 6;
        }

        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(
            options => options.Listen(IPAddress.Loopback, int.Parse(Setting("dynamo.http.port"))));
        await using var app = builder.Build();
        app.Run(http => Serve(http, JsonSerializer.Deserialize<string[]>(Setting("dynamo.cluster.members"))!));
        await app.StartAsync();
        Console.WriteLine($"{Setting("dynamo.node.name")} is up");
        Console.WriteLine("2026-11-20T10:00:00.000Z ERROR dynamo.node: something to know");
        Console.WriteLine("2026-11-20T10:00:00.000Z INFO  dynamo.node: nobody needs this");
        using var stop = new SigtermListener(ignore: File.Exists(Path.Combine(folder, "stubborn")));
        await stop.Requested;
        await app.StopAsync();
        Console.WriteLine("stopped cleanly");
        return 0;
    }

    private static Task Serve(HttpContext http, string[] members)
    {
        if (http.Request.Path == "/die") Environment.Exit(7);
        if (http.Request.Path != "/admin/cluster") return http.Response.WriteAsync("OK");
        var rows = members.Select(member =>
            $$"""{"name":"{{member.Split('@')[0]}}","weight":1,"zone":"","share":1,"reachable":true,"url":""}""");
        return http.Response.WriteAsync($$"""{"name":"fake","id":"1","members":[{{string.Join(',', rows)}}]}""");
    }

    private sealed class SigtermListener : IDisposable
    {
        private readonly System.Runtime.InteropServices.PosixSignalRegistration _registration;
        private readonly TaskCompletionSource _requested = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public SigtermListener(bool ignore) => _registration = System.Runtime.InteropServices.PosixSignalRegistration.Create(
            System.Runtime.InteropServices.PosixSignal.SIGTERM,
            context =>
            {
                context.Cancel = true;
                if (!ignore) _requested.TrySetResult();
            });

        public Task Requested => _requested.Task;

        public void Dispose() => _registration.Dispose();
    }
}
