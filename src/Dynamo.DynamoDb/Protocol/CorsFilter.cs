using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Abstractions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Connection = Dynamo.DynamoDb.ApiDispatcher.Connection;

namespace Dynamo.DynamoDb;

/// <summary>Grants cross-origin access (CORS) to the configured origins, and passes on all other requests.</summary>
internal sealed class CorsFilter(ApiDispatcher next, HttpOptions options) : IHttpApplication<Connection>
{
    // Only 'dynamo local' can have the wildcard, because the setting rejects it.
    public static bool Allows(HttpRequest request, HttpOptions options) => request.Headers.Origin is [{ } origin]
        && (options.CorsOrigins.Contains(origin)
            || (options.CorsOrigins.Contains("*") && origin.All(static c => c is > ' ' and <= '~')));

    public Connection CreateContext(IFeatureCollection contextFeatures)
    {
        var container = (IHostContextContainer<Connection>)contextFeatures;
        if (container.HostContext?.Http is DefaultHttpContext used) used.Initialize(contextFeatures);
        return container.HostContext ??= next.Connect(new DefaultHttpContext(contextFeatures));
    }

    public void DisposeContext(Connection connection, Exception? exception)
    {
    }

    public Task ProcessRequestAsync(Connection connection)
    {
        var context = connection.Http;
        if (!Allows(context.Request, options)) return next.Process(connection);
        var headers = context.Response.Headers;
        headers.AccessControlAllowOrigin = context.Request.Headers.Origin;
        headers.Vary = "Origin";
        // SDKs read Date to correct clock skew.
        headers.AccessControlExposeHeaders = "x-amzn-RequestId, x-amz-crc32, Date";
        if (context.Request.Method != "OPTIONS") return next.Process(connection);

        headers.AccessControlAllowMethods = "POST";
        // The wildcard covers every header except Authorization.
        headers.AccessControlAllowHeaders = "*, Authorization";
        headers.AccessControlMaxAge = "600";
        context.Response.StatusCode = 204;
        return Task.CompletedTask;
    }
}
