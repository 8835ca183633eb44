using System.Text.Json;
using Dynamo.Client;

namespace ShoppingCart;

/// <summary>Streams a cart to a browser as Server-Sent Events, whichever instance of the shop changes it.</summary>
public static partial class LiveCart
{
    // A weaker read could miss the change that the watch has just reported.
    private static readonly ReadOptions Majority = new() { PR = QuorumLevel.Majority };

    /// <summary>Allows the carts to be watched. If that fails, the shop works without live updates.</summary>
    public static async Task Enable(IDynamoClient dynamo, ILogger log)
    {
        try
        {
            await dynamo.Admin.SetBucketPropertiesAsync("carts", properties => properties with { Watch = true });
        }
        catch (DynamoException failure)
        {
            LogNotEnabled(log, failure.Message);
        }
    }

    /// <summary>Sends the cart now and after every change, until the browser disconnects or the shop stops.</summary>
    public static async Task Stream(HttpContext context, IDynamoClient dynamo, string shopper)
    {
        var stopping = context.RequestServices.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stopping);
        context.Response.ContentType = "text/event-stream";
        try
        {
            await foreach (var change in dynamo.WatchAsync("carts", prefix: shopper, cancellationToken: end.Token))
            {
                // The prefix also matches longer names. After Started and Reset, the cart must be sent in any case.
                if (change.Kind == WatchEventKind.Changed && change.Key != shopper) continue;
                var items = await new Cart(dynamo, shopper).Items(Majority);
                var json = JsonSerializer.Serialize(items, JsonSerializerOptions.Web);
                await context.Response.WriteAsync($"event: cart\ndata: {json}\n\n", end.Token);
            }
        }
        catch (DynamoException failure) when (!failure.IsTransient)
        {
            var json = JsonSerializer.Serialize(failure.Message);
            await context.Response.WriteAsync($"event: rejected\ndata: {json}\n\n", CancellationToken.None);
        }
        catch (Exception error) when (error is DynamoException or OperationCanceledException)
        {
            // The browser reconnects, and its new stream starts with the current cart.
        }
    }

    [LoggerMessage(LogLevel.Warning, "Live cart updates could not be enabled. {Reason}")]
    private static partial void LogNotEnabled(ILogger log, string reason);
}
