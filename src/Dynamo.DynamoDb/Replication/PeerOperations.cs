using System.Text;
using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>Serves the calls of other regions. Each needs the administer permission for its table.</summary>
internal static class PeerOperations
{
    public static IReadOnlyList<ApiOperation> All { get; } =
    [
        Of<ProbeRequest, object>("Probe", Probe),
        Of<JoinRequest, ReplicaReport>("Join", Join),
        Of<SyncRequest, ReplicaReport>("Sync", Sync),
        Of<PullRequest, ChangeBatch>("Pull", Pull),
        Of<ForwardRequest, string>("Forward", Forward),
        Of<AnnounceRequest, bool>("Announce", Announce),
    ];

    /// <summary>Returns the operation that serves a request.</summary>
    public static ApiOperation For(PeerRequest request) => All[request switch
    {
        ProbeRequest => 0,
        JoinRequest => 1,
        SyncRequest => 2,
        PullRequest => 3,
        ForwardRequest => 4,
        _ => 5,
    }];

    private static ApiOperation Of<TRequest, TResult>(string name, Func<ApiCall, string, TRequest, Task<TResult>> serve)
        where TRequest : PeerRequest => ApiOperation.OfReplication(name, Right.Administer, async call =>
    {
        var table = call.Request.TableName();
        var json = call.Request.RequiredMap("Request");
        call.Request.ThrowIfInvalid();
        var request = Region.Parse<TRequest>(json);
        if (request.To != call.Service.Region.Name)
            throw ApiException.Validation(
                $"The endpoint belongs to the region {call.Service.Region.Name}, not {request.To}. "
                + "Correct dynamo.dynamodb.region there, or the peer's name and endpoints here.");
        call.Response.WriteResult(await serve(call, table, request));
    });

    private static async Task<object> Probe(ApiCall call, string name, ProbeRequest request)
    {
        if (request.IsTarget && await call.Catalog.Read(name) is { } existing)
            throw NameTaken(existing);
        if (request is { Onward: [], Origin: { } origin }) await OriginCheck.RequireOwn(call.Service, origin);
        foreach (var region in request.Onward.Take(ReplicaSet.MaxReplicas))
            await call.Service.Region.Call<bool>(name, new ProbeRequest(region, [], false) { Origin = request.Origin });
        return request.WantsLevel ? call.Node.View()?.FormatLevel ?? FormatLevel.Floor : true;
    }

    // The new replica announces itself to the others, so no list names a replica that was never created.
    private static async Task<ReplicaReport> Join(ApiCall call, string name, JoinRequest request)
    {
        var (remote, settings) = request.Caller;
        await TableOperations.CreateType(call);
        var self = new Replica(TableRuntime.NextUInt64(), request.To, ReplicaState.Joining);
        var table = settings.NewTable(name) with
        {
            CreatedAt = call.Time.GetUtcNow(),
            Replicas = (remote.With([self]) with { Self = self.Id, IsStamped = true })
                .AtLevel(call.Node.View()?.FormatLevel ?? FormatLevel.Floor),
        };
        table = await call.Service.Histories.Begin(table, settings.ViewType);
        await call.Catalog.Create(table);
        call.Jobs.Wake();
        return ReplicaReport.Of(table);
    }

    private static async Task<ReplicaReport> Sync(ApiCall call, string name, SyncRequest request)
    {
        var local = Open(call, name, await call.Catalog.Read(name), request);
        var caller = request.Ids!.Caller;
        if (!request.IsIdle) local.Signal(ReplicaSignal.Needed);
        await local.Merge(request.Caller);
        var ends = request.Drains ? await local.Drain() : [];
        var cursor = await local.ReadCursor(caller);
        var table = await local.Read();
        var status = await ReplicaStatus.Read(local.Store, table.Replicas!);
        var lag = status?.Of(caller)?.LagSeconds();
        var report = ReplicaReport.Of(table) with { Ends = ends, Cursor = cursor, LagSeconds = lag };
        return request.Caller.Replicas.Local().Level < ReplicaSet.MergeLevel ? report
            : report with { Error = status?.Of(caller)?.Error, MaxValueBytes = call.Service.MaxValueBytes };
    }

    private static async Task<ChangeBatch> Pull(ApiCall call, string name, PullRequest request)
    {
        var local = Open(call, name, await call.Catalog.TryGet(name), request);
        return await new ChangeSource(local, request).Read();
    }

    private static async Task<bool> Announce(ApiCall call, string name, AnnounceRequest request)
    {
        Open(call, name, await call.Catalog.TryGet(name), request).Signal(ReplicaSignal.Announced, request.Ids!.Caller);
        return true;
    }

    private static async Task<string> Forward(ApiCall call, string name, ForwardRequest request)
    {
        var local = Open(call, name, await call.Catalog.Read(name), request);
        RequireCaller(await local.Read());
        if (request.Operation == "DeleteTable")
        {
            // Without its caller, the replica could be the last one, which is deleted without a hand-over.
            await call.Catalog.Delete(name, RequireCaller);
            return "{}";
        }

        var operation = call.Service.Operations.FirstOrDefault(known => known.Name == request.Operation)
            ?? throw ApiOperation.Unknown(request.Operation);
        using var json = RequestJson.Parse(Encoding.UTF8.GetBytes(request.Json));
        using var response = new ResponseBody();
        var forwarded = new RequestReader(json.RootElement) { Authorization = call.Request.Authorization };
        await call.Service.Run(operation, forwarded, response.Json);
        return Encoding.UTF8.GetString(response.Complete().Span);

        void RequireCaller(TableDefinition table)
        {
            if (table.Replicas?.Follows(request.Ids!.Caller) != true)
                throw ApiException.Validation("The calling replica has been removed from the global table.");
        }
    }

    private static LocalReplica Open(ApiCall call, string name, TableDefinition? table, PeerRequest request) =>
        table?.Replicas is { } set && request.Ids is { } ids && (set.Id, set.Self) == (ids.Table, ids.Target)
            ? new LocalReplica(call.Service, table)
            : throw LocalReplica.Gone(name, request.To);

    // Terraform retries the first error, and would take "already exists" in the second for its own replica.
    private static ApiException NameTaken(TableDefinition table) => table.Status != "ACTIVE"
        ? ApiException.ResourceInUse($"The table {table.Name} is being created or deleted.")
        : ApiException.Validation(
            $"Another table has the name {table.Name}. A new replica starts empty, so check that you need none of "
            + "that table's items, and delete it first.");

    /// <summary>Writes the only member of the response to an operation on replicas.</summary>
    public static void WriteResult<T>(this Utf8JsonWriter json, T result)
    {
        json.WritePropertyName("Result");
        json.WriteRawValue(TableCodec.Serialize(result), skipInputValidation: true);
    }
}
