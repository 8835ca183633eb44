using Dynamo.Core;
using Microsoft.AspNetCore.Http;

namespace Dynamo.Http;

/// <summary>The route table for the Riak-compatible API and the Dynamo extensions.</summary>
/// <remarks>Segments are matched while still percent-encoded.</remarks>
internal sealed class Routes(MinuteWindow window)
{
    private static readonly RouteMethods Open = new((Right.None, "GET, HEAD"));
    private static readonly RouteMethods Read = new((Right.Read, "GET, HEAD"));
    private static readonly RouteMethods AnyObject = new((Right.Read, "HEAD, GET"), (Right.Write, "POST, PUT, DELETE"));
    private static readonly RouteMethods ReadOrPost = new((Right.Read, "GET, HEAD"), (Right.Write, "POST"));
    private static readonly RouteMethods Administer = new((Right.Administer, "POST"));
    private static readonly RouteMethods ReadOrAdminister = new((Right.Read, "GET, HEAD"), (Right.Administer, "POST"));
    private static readonly RouteMethods ReadOrSet = new((Right.Read, "GET, HEAD"), (Right.Administer, "PUT"));

    private readonly Route _root = new(Read, 0, 0, RootPage.Get);
    private readonly Route _console = new(Open, 0, 0, ConsoleFiles.Get);
    private readonly Route _ping = new(Open, 0, 0, static ctx => HttpResponses.Bytes(ctx.Http, 200, "text/html", "OK"u8.ToArray()));
    private readonly Route _stats = new(Read, 0, 0, ctx => StatsEndpoint.Get(ctx, window));
    private readonly Route _metrics = new(Read, 0, 0, MetricsEndpoint.Get);

    private readonly Route _buckets = new(Read, 0, 0, ListEndpoints.Buckets);
    private readonly Route _keys = new(ReadOrPost, 1, 0, static ctx =>
        ctx.IsMethod("POST") ? WriteEndpoints.Create(ctx) : ListEndpoints.Keys(ctx));

    private readonly Route _object = new(AnyObject, 1, 3, ObjectOf) { AccessesKeys = true };
    private readonly Route _counter = new(ReadOrPost, 1, 3, static ctx =>
        ctx.IsMethod("POST") ? CounterEndpoint.Add(ctx) : CounterEndpoint.Get(ctx))
    { AccessesKeys = true };

    private readonly Route _dataType = new(new((Right.Read, "GET, HEAD"), (Right.Write, "POST, DELETE")), 1, 3, static ctx => ctx.Request.Method switch
    {
        "POST" => DataTypeEndpoint.Update(ctx),
        "DELETE" => DataTypeEndpoint.Delete(ctx),
        _ => DataTypeEndpoint.Get(ctx),
    })
    { AccessesKeys = true };

    private readonly Route _index = new(Read, 1, 0, IndexEndpoint.Get) { AccessesKeys = true };

    private readonly Route _owners = new(Read, 1, 3, Preflist.Get);

    private readonly Route _newDataType = new(new((Right.Write, "POST")), 1, 0, DataTypeEndpoint.Create) { AccessesKeys = true };

    private readonly Route _props = new(new((Right.Read, "GET, HEAD"), (Right.Administer, "PUT, DELETE")), 1, 0, static ctx => ctx.Request.Method switch
    {
        "PUT" => PropertiesEndpoint.Put(ctx),
        "DELETE" => PropertiesEndpoint.Reset(ctx),
        _ => PropertiesEndpoint.Get(ctx),
    });

    private readonly Route _typeProps = new(ReadOrSet, 0, 0, TypeEndpoints.Properties);

    private readonly Route _legacyBucket = new(new((Right.Read, "GET, HEAD"), (Right.Administer, "PUT"), (Right.Write, "POST")), 1, 0, static ctx => ctx.Request.Method switch
    {
        "PUT" => PropertiesEndpoint.Put(ctx),
        "POST" => WriteEndpoints.Create(ctx),
        _ => ListEndpoints.LegacyBucket(ctx),
    });

    private readonly Route _legacyObject = new(AnyObject, 1, 2, ObjectOf) { AccessesKeys = true };

    private readonly Route _cluster = new(Read, 0, 0, AdminEndpoints.Cluster);
    private readonly Route _ring = new(Read, 0, 0, AdminEndpoints.Ring);
    private readonly Route _node = new(Read, 0, 0, AdminEndpoints.Node);
    private readonly Route _repair = new(ReadOrAdminister, 0, 0, static ctx => AdminEndpoints.Repair(ctx));
    private readonly Route _backup = new(ReadOrAdminister, 0, 0, BackupEndpoint.Run);
    private readonly Route _image = new(Administer, 0, 0, ImageEndpoint.Read);
    private readonly Route _readVersions = new(new((Right.Read, "POST")), 0, 0, VersionsEndpoint.Read) { AccessesKeys = true };
    private readonly Route _mergeVersions = new(Administer, 0, 0, VersionsEndpoint.Merge) { AccessesKeys = true };
    private readonly Route _settings = new(ReadOrSet, 0, 0, SettingsEndpoint.Run);
    private readonly Route _types = new(Read, 0, 0, TypeEndpoints.List);
    private readonly Route _typeChange = new(Administer, 0, 0, TypeEndpoints.Change);
    private readonly Route _live = new(Open, 0, 0, HealthEndpoints.Live);
    private readonly Route _ready = new(Open, 0, 0, HealthEndpoints.Ready);
    private readonly Route _change = new(Administer, 0, 0, MembershipEndpoints.Stage);
    private readonly Route _clear = new(Administer, 0, 0, MembershipEndpoints.Clear);
    private readonly Route _plan = new(ReadOrAdminister, 0, 0, MembershipEndpoints.Plan);
    private readonly Route _commit = new(Administer, 0, 0, MembershipEndpoints.Commit);
    private readonly Route _link = new(Read, 0, 0, LinkEndpoints.Get);
    private readonly Route _linkBarrier = new(ReadOrAdminister, 0, 0, LinkEndpoints.Barrier);
    private readonly Route _linkChange = new(Administer, 0, 0, LinkEndpoints.Change);
    private readonly Route _preflist = new(Read, 2, 3, AdminEndpoints.PreferenceList);
    private readonly Route _local = new(Read, 2, 3, AdminEndpoints.Local);
    private readonly Route _inspect = new(Read, 2, 3, InspectEndpoint.Get);

    /// <summary>The route of a path; null when nothing is there.</summary>
    public Route? Find(string[] segments) => segments switch
    {
        [] => _root,
        ["console", _] => _console,
        ["ping"] => _ping,
        ["stats"] => _stats,
        ["metrics"] => _metrics,
        ["buckets" or "riak"] or ["buckets" or "riak", ""] => _buckets,
        ["buckets", _, "keys"] => _keys,
        ["buckets", _, "keys", ""] => _keysWithSlash,
        ["buckets", _, "keys", _] => _object,
        ["buckets", _, "keys", _, "preflist"] => _owners,
        ["buckets", _, "counters", _] => _counter,
        ["buckets", _, "datatypes"] or ["buckets", _, "datatypes", ""] => _newDataType,
        ["buckets", _, "datatypes", _] => _dataType,
        ["buckets", _, "index", _] or ["buckets", _, "index", _, _] or ["buckets", _, "index", _, _, _] => _index,
        ["buckets", _, "props"] => _props,
        ["types", _, "props"] => _typeProps,
        ["riak", _] => _legacyBucket,
        ["riak", _, ""] => _legacyBucketWithSlash,
        ["riak", _, _] => _legacyObject,
        ["admin", "cluster"] => _cluster,
        ["admin", "cluster", "join" or "leave" or "remove" or "replace" or "weight"] => _change,
        ["admin", "cluster", "clear"] => _clear,
        ["admin", "cluster", "plan"] => _plan,
        ["admin", "cluster", "commit"] => _commit,
        ["admin", "link"] => _link,
        ["admin", "link", "barrier"] => _linkBarrier,
        ["admin", "link", "check" or "add" or "pause" or "resume" or "remove"] => _linkChange,
        ["admin", "ring"] => _ring,
        ["admin", "node"] => _node,
        ["admin", "repair"] => _repair,
        ["admin", "backup"] => _backup,
        ["admin", "backup", "image"] => _image,
        ["admin", "settings"] => _settings,
        ["admin", "versions", "read"] => _readVersions,
        ["admin", "versions", "merge"] => _mergeVersions,
        ["admin", "types"] => _types,
        ["admin", "types", "create" or "update" or "activate"] => _typeChange,
        ["health", "live"] => _live,
        ["health", "ready"] => _ready,
        ["admin", "preflist", _, _] => _preflist,
        ["admin", "local", _, _] => _local,
        ["admin", "inspect", _, _] => _inspect,
        ["ping" or "stats" or "metrics", ""] or ["buckets", _, "props", ""] or ["types", _, "props", ""] => Find(segments[..^1]),
        _ => UnsupportedRoutes.Find(segments),
    };

    // As in Riak, GET /buckets/b/keys/ lists keys and POST generates one. PUT and DELETE fail with an empty-key error.
    private readonly Route _keysWithSlash = new(AnyObject, 1, 0, static ctx => ctx.Request.Method switch
    {
        "GET" or "HEAD" => ListEndpoints.Keys(ctx),
        "POST" => WriteEndpoints.Create(ctx),
        _ => KeyIsEmpty(ctx),
    });

    private readonly Route _legacyBucketWithSlash = new(AnyObject, 1, 0, static ctx => ctx.Request.Method switch
    {
        "GET" or "HEAD" => ListEndpoints.LegacyBucket(ctx),
        "POST" => WriteEndpoints.Create(ctx),
        _ => KeyIsEmpty(ctx),
    });

    private static Task KeyIsEmpty(HttpRequestContext ctx) => HttpResponses.Text(ctx, 400, "The key is empty; a key has 1 to 4096 bytes.");

    private static Task ObjectOf(HttpRequestContext ctx) => ctx.Request.Method switch
    {
        "PUT" or "POST" => WriteEndpoints.Put(ctx),
        "DELETE" => WriteEndpoints.Delete(ctx),
        _ => ReadEndpoint.Get(ctx),
    };
}

/// <summary>A route: its methods, path parameters and handler.</summary>
/// <param name="Methods">The allowed methods and their required permissions.</param>
/// <param name="BucketSegment">The index of the bucket segment; 0 for none.</param>
/// <param name="KeySegment">The index of the key segment; 0 for none.</param>
/// <param name="Run">The request handler.</param>
internal sealed record Route(RouteMethods Methods, int BucketSegment, int KeySegment, Func<HttpRequestContext, Task> Run)
{
    /// <summary>Whether the route accesses keys and is subject to load shedding. Administration never is.</summary>
    public bool AccessesKeys { get; init; }
}

/// <summary>The HTTP methods that a route allows, each with its required permission.</summary>
/// <param name="groups">Comma-separated method names, grouped by permission.</param>
internal sealed class RouteMethods(params (Right Needs, string Names)[] groups)
{
    private readonly (string Name, Right Needs)[] _all =
        [.. groups.SelectMany(static group => group.Names.Split(", ").Select(name => (name, group.Needs)))];

    /// <summary>The value of the Allow header.</summary>
    public string Allow { get; } = string.Join(", ", groups.Select(static group => group.Names));

    /// <summary>Returns the permission that a method requires, or null if the method is not allowed.</summary>
    public Right? RequiredRight(string method)
    {
        foreach (var (name, needs) in _all)
            if (name == method) return needs;
        return null;
    }
}

/// <summary>The context of one HTTP request, with its bucket and key decoded and validated.</summary>
internal sealed class HttpRequestContext(HttpContext http, INodePort node, HttpOptions options, RequestTarget target)
{
    public HttpContext Http { get; } = http;

    public HttpRequest Request => Http.Request;

    public HttpResponse Response => Http.Response;

    public INodePort Node { get; } = node;

    public HttpOptions Options { get; } = options;

    public RequestTarget Target { get; } = target;

    /// <summary>The bucket type.</summary>
    public string Type { get; set; } = TypedBucket.Default;

    /// <summary>The bucket in <see cref="TypedBucket"/> form; empty if the path has none.</summary>
    public string Bucket { get; set; } = "";

    /// <summary>The key, or null if the path has none.</summary>
    public Key? NamedKey { get; set; }

    /// <summary>The key, for routes that always have one.</summary>
    public Key Key => NamedKey!;

    /// <summary>A token that is cancelled when the client disconnects.</summary>
    public CancellationToken Aborted => Http.RequestAborted;

    /// <summary>Whether the path uses the legacy form, /riak/bucket/key.</summary>
    public bool IsLegacyPath => Target.Segments is ["riak", ..];

    public bool IsMethod(string method) => string.Equals(Request.Method, method, StringComparison.Ordinal);

    /// <summary>Returns a bucket's path in the request's URL style. As in Riak, the type is omitted.</summary>
    public string BucketPath(string bucket) => (IsLegacyPath ? "/riak/" : "/buckets/") + Encode(TypedBucket.BucketOf(bucket));

    /// <summary>Returns a key's path in the request's URL style; the resource is "keys" or "datatypes".</summary>
    public string KeyPath(Key key, string resource = "keys") =>
        (Target.Type is null && Type == TypedBucket.Default ? "" : "/types/" + Encode(Type))
        + BucketPath(key.Bucket) + (IsLegacyPath ? "/" : $"/{resource}/") + PercentEncoding.Encode(key.Name);

    private static string Encode(string text) => PercentEncoding.Encode(System.Text.Encoding.UTF8.GetBytes(text));
}

/// <summary>Routes that return a specific error for unsupported Riak features and unescaped slashes.</summary>
internal static class UnsupportedRoutes
{
    private static readonly RouteMethods Any = new((Right.Read, "HEAD, GET, POST, PUT, DELETE"));

    private static readonly Route MapReduce = NotImplemented("MapReduce is not supported; read or list the keys and compute in the client.");
    private static readonly Route Search = NotImplemented("Search is not supported.");
    private static readonly Route LinkWalks = NotImplemented("Link walking is not supported; links are stored and returned, so follow them in the client.");

    private static readonly Route SlashInKey = new(Any, 0, 0, static ctx => HttpResponses.Text(
        ctx, 404, "There is nothing at this path. A slash in a bucket, a key or a term is written %2F."));

    /// <summary>Returns the error route for a path, or null if Riak has no such path either.</summary>
    public static Route? Find(string[] segments) => segments switch
    {
        ["mapred", ..] => MapReduce,
        ["solr" or "search", ..] => Search,
        ["buckets", _, "index", _, _, _, ..] => SlashInKey,
        ["buckets", _, "keys", _, _, ..] => IsStep(segments[4]) ? LinkWalks : SlashInKey,
        ["riak", _, _, _, ..] => IsStep(segments[3]) ? LinkWalks : SlashInKey,
        ["buckets", _, "datatypes" or "counters", _, _, ..] => SlashInKey,
        _ => null,
    };

    // A link-walking step has the form bucket,tag,keep.
    private static bool IsStep(string segment) => segment.Count(static c => c == ',') == 2;

    private static Route NotImplemented(string message) =>
        new(Any, 0, 0, ctx => HttpResponses.Text(ctx, StatusCodes.Status501NotImplemented, message));
}

/// <summary>Rejects requests whose headers name a different node or cluster, before they have any effect.</summary>
/// <remarks>
/// An address can lead to an unintended node: through another machine's loopback address, a proxy or a stale DNS name.
/// </remarks>
internal static class TargetNodeCheck
{
    /// <summary>The header that names the intended node, or in a rejection the responding node.</summary>
    public const string Node = "X-Dynamo-Node";

    /// <summary>The header with the intended cluster's id, as reported by <c>/admin/cluster</c>.</summary>
    public const string Cluster = "X-Dynamo-Cluster";

    /// <summary>Returns an error message if the request is misdirected, or "".</summary>
    public static string Check(IHeaderDictionary headers, INodePort localNode)
    {
        if (headers.TryGetValue(Node, out var node) && node.ToString().Trim() is { Length: > 0 } name && name != localNode.Self.Name)
            return $"This is {localNode.Self}, and the request is meant for {Printable(name)}. Nothing was done.";
        return headers.TryGetValue(Cluster, out var cluster) && cluster.ToString().Trim() is { Length: > 0 } id && id != localNode.Founding.ClusterId
            ? $"This is {localNode.Self} of a different cluster than the request is meant for. Nothing was done." : "";
    }

    /// <summary>Responds with 421 Misdirected Request.</summary>
    public static Task Respond(HttpContext http, INodePort localNode, string message)
    {
        http.Response.Headers[Node] = localNode.Self.Name;
        return HttpResponses.Text(http, 421, message);
    }

    private static string Printable(string name) => name.Length <= 64 ? name : "another node";
}
