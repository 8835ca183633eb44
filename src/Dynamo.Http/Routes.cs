using Dynamo.Core;
using Microsoft.AspNetCore.Http;

namespace Dynamo.Http;

/// <summary>All paths, Riak's and ours.</summary>
/// <remarks>Segments are matched as they came, still percent-encoded.</remarks>
internal sealed class Routes(MinuteWindow window)
{
    private static readonly Methods Open = new((Right.None, "GET, HEAD"));
    private static readonly Methods Read = new((Right.Read, "GET, HEAD"));
    private static readonly Methods AnyObject = new((Right.Read, "HEAD, GET"), (Right.Write, "POST, PUT, DELETE"));
    private static readonly Methods ReadOrPost = new((Right.Read, "GET, HEAD"), (Right.Write, "POST"));
    private static readonly Methods Administer = new((Right.Administer, "POST"));
    private static readonly Methods ReadOrAdminister = new((Right.Read, "GET, HEAD"), (Right.Administer, "POST"));
    private static readonly Methods ReadOrSet = new((Right.Read, "GET, HEAD"), (Right.Administer, "PUT"));

    private readonly Route _root = new(Read, 0, 0, RootPage.Get);
    private readonly Route _console = new(Open, 0, 0, ConsoleFiles.Get);
    private readonly Route _ping = new(Open, 0, 0, static x => Answer.Bytes(x.Http, 200, "text/html", "OK"u8.ToArray()));
    private readonly Route _stats = new(Read, 0, 0, x => StatsEndpoint.Get(x, window));
    private readonly Route _metrics = new(Read, 0, 0, MetricsEndpoint.Get);

    private readonly Route _buckets = new(Read, 0, 0, ListEndpoints.Buckets);
    private readonly Route _keys = new(ReadOrPost, 1, 0, static x =>
        x.IsMethod("POST") ? WriteEndpoints.Create(x) : ListEndpoints.Keys(x));

    private readonly Route _object = new(AnyObject, 1, 3, ObjectOf) { IsAboutKey = true };
    private readonly Route _counter = new(ReadOrPost, 1, 3, static x =>
        x.IsMethod("POST") ? CounterEndpoint.Add(x) : CounterEndpoint.Get(x))
    { IsAboutKey = true };

    private readonly Route _dataType = new(new((Right.Read, "GET, HEAD"), (Right.Write, "POST, DELETE")), 1, 3, static x => x.Request.Method switch
    {
        "POST" => DataTypeEndpoint.Update(x),
        "DELETE" => DataTypeEndpoint.Delete(x),
        _ => DataTypeEndpoint.Get(x),
    })
    { IsAboutKey = true };

    private readonly Route _index = new(Read, 1, 0, IndexEndpoint.Get) { IsAboutKey = true };

    private readonly Route _owners = new(Read, 1, 3, Preflist.Get);

    private readonly Route _newDataType = new(new((Right.Write, "POST")), 1, 0, DataTypeEndpoint.Create) { IsAboutKey = true };

    private readonly Route _props = new(new((Right.Read, "GET, HEAD"), (Right.Administer, "PUT, DELETE")), 1, 0, static x => x.Request.Method switch
    {
        "PUT" => PropertiesEndpoint.Put(x),
        "DELETE" => PropertiesEndpoint.Reset(x),
        _ => PropertiesEndpoint.Get(x),
    });

    private readonly Route _typeProps = new(ReadOrSet, 0, 0, TypeEndpoints.Properties);

    private readonly Route _oldBucket = new(new((Right.Read, "GET, HEAD"), (Right.Administer, "PUT"), (Right.Write, "POST")), 1, 0, static x => x.Request.Method switch
    {
        "PUT" => PropertiesEndpoint.Put(x),
        "POST" => WriteEndpoints.Create(x),
        _ => ListEndpoints.OldBucket(x),
    });

    private readonly Route _oldObject = new(AnyObject, 1, 2, ObjectOf) { IsAboutKey = true };

    private readonly Route _cluster = new(Read, 0, 0, AdminEndpoints.Cluster);
    private readonly Route _ring = new(Read, 0, 0, AdminEndpoints.Ring);
    private readonly Route _node = new(Read, 0, 0, AdminEndpoints.Node);
    private readonly Route _repair = new(ReadOrAdminister, 0, 0, static x => AdminEndpoints.Repair(x));
    private readonly Route _backup = new(ReadOrAdminister, 0, 0, BackupEndpoint.Run);
    private readonly Route _image = new(Administer, 0, 0, ImageEndpoint.Read);
    private readonly Route _readVersions = new(new((Right.Read, "POST")), 0, 0, VersionsEndpoint.Read) { IsAboutKey = true };
    private readonly Route _mergeVersions = new(Administer, 0, 0, VersionsEndpoint.Merge) { IsAboutKey = true };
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
        ["riak", _] => _oldBucket,
        ["riak", _, ""] => _oldBucketWithSlash,
        ["riak", _, _] => _oldObject,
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
        _ => NotHere.Find(segments),
    };

    // GET /buckets/b/keys/ lists and POST makes a key, as in Riak; whoever puts or deletes there has lost its key and is told so.
    private readonly Route _keysWithSlash = new(AnyObject, 1, 0, static x => x.Request.Method switch
    {
        "GET" or "HEAD" => ListEndpoints.Keys(x),
        "POST" => WriteEndpoints.Create(x),
        _ => KeyIsEmpty(x),
    });

    private readonly Route _oldBucketWithSlash = new(AnyObject, 1, 0, static x => x.Request.Method switch
    {
        "GET" or "HEAD" => ListEndpoints.OldBucket(x),
        "POST" => WriteEndpoints.Create(x),
        _ => KeyIsEmpty(x),
    });

    private static Task KeyIsEmpty(Exchange x) => Answer.Text(x, 400, "The key is empty; a key has 1 to 4096 bytes.");

    private static Task ObjectOf(Exchange x) => x.Request.Method switch
    {
        "PUT" or "POST" => WriteEndpoints.Put(x),
        "DELETE" => WriteEndpoints.Delete(x),
        _ => ReadEndpoint.Get(x),
    };
}

/// <summary>What a path leads to.</summary>
/// <param name="Methods">The methods it takes, and who may use them.</param>
/// <param name="BucketAt">Which segment is the bucket; 0 for none.</param>
/// <param name="KeyAt">Which segment is the key; 0 for none.</param>
/// <param name="Run">Answers the exchange.</param>
internal sealed record Route(Methods Methods, int BucketAt, int KeyAt, Func<Exchange, Task> Run)
{
    /// <summary>Whether it reads or writes keys, which a node with too much to do refuses; administration is never refused.</summary>
    public bool IsAboutKey { get; init; }
}

/// <summary>The methods that a path takes, each with the right that it needs.</summary>
/// <param name="groups">Methods with one right in common, as the Allow header lists them.</param>
internal sealed class Methods(params (Right Needs, string Names)[] groups)
{
    private readonly (string Name, Right Needs)[] _all =
        [.. groups.SelectMany(static group => group.Names.Split(", ").Select(name => (name, group.Needs)))];

    /// <summary>All of them, for the Allow header.</summary>
    public string Allow { get; } = string.Join(", ", groups.Select(static group => group.Names));

    /// <summary>What a method needs; null when it is not taken.</summary>
    public Right? Needs(string method)
    {
        foreach (var (name, needs) in _all)
            if (name == method) return needs;
        return null;
    }
}

/// <summary>One request on its way to an answer, with what it names already decoded and checked.</summary>
internal sealed class Exchange(HttpContext http, INodePort node, HttpOptions options, RequestTarget target)
{
    public HttpContext Http { get; } = http;

    public HttpRequest Request => Http.Request;

    public HttpResponse Response => Http.Response;

    public INodePort Node { get; } = node;

    public HttpOptions Options { get; } = options;

    public RequestTarget Target { get; } = target;

    /// <summary>The type of the bucket that the path names.</summary>
    public string Type { get; set; } = TypedBucket.Default;

    /// <summary>The bucket that the path names, as <see cref="TypedBucket"/> does; empty when it names none.</summary>
    public string Bucket { get; set; } = "";

    /// <summary>The key that the path names; null when it names none.</summary>
    public Key? NamedKey { get; set; }

    /// <summary>The key, where the route has one.</summary>
    public Key Key => NamedKey!;

    /// <summary>Whether the client has gone.</summary>
    public CancellationToken Aborted => Http.RequestAborted;

    /// <summary>Whether the path is of the old form, /riak/bucket/key.</summary>
    public bool IsOldForm => Target.Segments is ["riak", ..];

    public bool IsMethod(string method) => string.Equals(Request.Method, method, StringComparison.Ordinal);

    /// <summary>The path of a bucket in the form that the request has, without its type, as Riak writes it.</summary>
    public string BucketPath(string bucket) => (IsOldForm ? "/riak/" : "/buckets/") + Encode(TypedBucket.BucketOf(bucket));

    /// <summary>The path of a key in the form that the request has.</summary>
    /// <param name="key">The key.</param>
    /// <param name="place">What it lies under in its bucket's path.</param>
    public string KeyPath(Key key, string place = "keys") =>
        (Target.Type is null && Type == TypedBucket.Default ? "" : "/types/" + Encode(Type))
        + BucketPath(key.Bucket) + (IsOldForm ? "/" : $"/{place}/") + Percent.Encode(key.Name);

    private static string Encode(string text) => Percent.Encode(System.Text.Encoding.UTF8.GetBytes(text));
}

/// <summary>Parts of Riak's interface that are not there: whoever asks for one is told so by its name.</summary>
internal static class NotHere
{
    private static readonly Methods Any = new((Right.Read, "HEAD, GET, POST, PUT, DELETE"));

    private static readonly Route MapReduce = NotOffered("There is no MapReduce here; read the keys, or list them, and compute in the client.");
    private static readonly Route Search = NotOffered("There is no search here.");
    private static readonly Route LinkWalks = NotOffered("Links are kept with the value and given back, and not followed here: read what they name.");

    private static readonly Route SlashInKey = new(Any, 0, 0, static x => Answer.Text(
        x, 404, "There is nothing at this path. A slash in a bucket, a key or a term is written %2F."));

    /// <summary>What says so at a path; null when Riak has nothing there either.</summary>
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

    // bucket,tag,keep
    private static bool IsStep(string segment) => segment.Count(static c => c == ',') == 2;

    private static Route NotOffered(string sentence) =>
        new(Any, 0, 0, x => Answer.Text(x, StatusCodes.Status501NotImplemented, sentence));
}

/// <summary>Which node a request is meant for, where it says so: whichever other one gets it refuses, before anything is done.</summary>
/// <remarks>An address may lead elsewhere than to the node that is said to be there: a loopback address of another machine, a proxy, a name that has moved.</remarks>
internal static class MeantFor
{
    /// <summary>The header with the node's name; an answer that refuses bears it with the name of who answers.</summary>
    public const string Node = "X-Dynamo-Node";

    /// <summary>The header with the cluster's id, which <c>/admin/cluster</c> tells.</summary>
    public const string Cluster = "X-Dynamo-Cluster";

    /// <summary>Why this node does not carry the request out, one sentence; "" when it may.</summary>
    public static string Refuse(IHeaderDictionary headers, INodePort here)
    {
        if (headers.TryGetValue(Node, out var node) && node.ToString().Trim() is { Length: > 0 } name && name != here.Self.Name)
            return $"This is {here.Self}, and the request is meant for {Shown(name)}. Nothing was done.";
        return headers.TryGetValue(Cluster, out var cluster) && cluster.ToString().Trim() is { Length: > 0 } id && id != here.Founding.ClusterId
            ? $"This is {here.Self} of another cluster than the request is meant for. Nothing was done." : "";
    }

    /// <summary>Refuses with 421, Misdirected Request.</summary>
    public static Task Respond(HttpContext http, INodePort here, string sentence)
    {
        http.Response.Headers[Node] = here.Self.Name;
        return Answer.Text(http, 421, sentence);
    }

    private static string Shown(string name) => name.Length <= 64 ? name : "another node";
}
