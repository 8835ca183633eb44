using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Dynamo.Platform;

namespace Dynamo.Http;

/// <summary>The JSON endpoints under <c>/admin</c> that the CLI and the console use.</summary>
internal static class AdminEndpoints
{
    public static async Task Cluster(HttpRequestContext ctx)
    {
        var status = await ctx.Node.Status().ConfigureAwait(false);
        var membership = (await ctx.Node.Membership().ConfigureAwait(false)).Value;
        var (node, ring) = (ctx.Node, ctx.Node.Ring);
        await HttpResponses.JsonObject(ctx, json =>
        {
            json.WriteString("name", node.Founding.ClusterName);
            json.WriteString("id", node.Founding.ClusterId);
            json.WriteString("self", node.Self.Name);
            json.WriteNumber("partitions", ring.PartitionCount);
            json.WriteNumber("target_n_val", node.Founding.TargetNVal);
            json.WriteObjects("members", ring.Members, member =>
            {
                var reachability = status.Nodes.FirstOrDefault(n => n.Node == member.Node);
                json.WriteString("name", member.Node.Name);
                json.WriteNumber("weight", member.Weight);
                json.WriteString("zone", member.Zone);
                json.WriteNumber("share", ring.Share(member.Node));
                json.WriteBoolean("reachable", IsReachable(ctx, status, member.Node));
                MembershipJson.WriteRoundTrip(json, reachability);
                json.WriteString("url", reachability?.Url ?? "");
            });
            json.WritePropertyName("membership");
            if (membership is null) json.WriteNullValue();
            else MembershipJson.Write(json, membership, node.Self, status);
        }).ConfigureAwait(false);
    }

    /// <summary>Returns the owner of each partition and any pending ownership changes.</summary>
    public static async Task Ring(HttpRequestContext ctx)
    {
        var membership = (await ctx.Node.Membership().ConfigureAwait(false)).Value;
        var ring = ctx.Node.Ring;
        await HttpResponses.Json(ctx, json => RingJson.Write(json, ring, ctx.Node.Founding.TargetNVal, membership)).ConfigureAwait(false);
    }

    public static async Task Node(HttpRequestContext ctx)
    {
        var document = await Describe(ctx.Node).ConfigureAwait(false);
        await HealthJson.Respond(ctx, document, NodeHealth.Of(ctx.Node, document)).ConfigureAwait(false);
    }

    /// <summary>Returns the document of <c>/admin/node</c>, without its findings.</summary>
    public static async Task<JsonObject> Describe(INodePort node)
    {
        var status = await node.Status().ConfigureAwait(false);
        return HealthJson.Document(json =>
        {
            json.WriteString("name", node.Self.Name);
            json.WriteNumber("pid", status.ProcessId);
            json.WriteBoolean("serving", status.Absence.Length == 0);
            json.WriteString("absence", status.Absence.Length == 0 ? null : status.Absence);
            json.WriteString("runtime", status.Runtime);
            json.WriteNumber("keys", status.Keys);
            json.WriteNumber("tombstones", status.Tombstones);
            json.WriteNumber("partitions", status.Partitions);
            json.WriteStartObject("hints");
            foreach (var (owner, count) in status.Hints) json.WriteNumber(owner, count);
            json.WriteEndObject();
            json.WriteNumber("exchanges", status.Counters.GetValueOrDefault(CounterNames.Exchanges));
            var reading = node.Reading();
            json.WriteStartObject("storage");
            json.WriteString("engine", status.Engine);
            json.WriteString("error", status.StorageError);
            if (status.DiskFree is { } free) json.WriteNumber("disk_free_bytes", free);
            if (reading.Store.DiskBytes > 0)
            {
                json.WriteNumber("disk_bytes", reading.Store.DiskBytes);
                json.WriteNumber("reusable_bytes", reading.Store.ReusableBytes);
            }

            if (status.IsDiskLow) json.WriteBoolean("reserve_reached", true);
            if (status.EncryptionKeyId is { } keyId) json.WriteString("encryption_key_id", keyId);
            if (status.EncryptionWarning is { } warning) json.WriteString("encryption_warning", warning);
            json.WriteEndObject();
            json.WriteNumber("requests_in_flight", status.RequestsInFlight);
            json.WriteString("version", typeof(AdminEndpoints).Assembly.GetName().Version?.ToString(3));
            if (node.Link?.Progress is { Problem.Length: > 0 } link)
                json.WriteString("link_problem", $"Replication to {link.Name} is delayed. {link.Problem}");
            if (node.Link is { Progress: not null } linked)
                json.WriteNumber("link_lag_seconds", linked.Behind.TotalSeconds);
            if (!reading.ClocksAhead.IsEmpty)
                json.WriteNumber("clock_offset_seconds", reading.ClocksAhead.Max(static peer => Math.Abs(peer.Value)));
            json.WriteString("asking", status.Asking.Length == 0 ? null : status.Asking);
            json.WriteString("clock", DateTime.UtcNow);
            json.WriteString("clock_doubt", status.ClockDoubt.Length == 0 ? null : status.ClockDoubt);
            if (status.Store.RolledBackAt is { } rolledBackAt)
                json.WriteString("rolled_back_at", DateTime.UnixEpoch.AddTicks(rolledBackAt.Microseconds * 10));
            json.WriteString("store_id", status.Store.Id);
            json.WriteBoolean("refilling", status.Store.IsRefilling);
            if (OpenFiles.Limit is { } files) json.WriteNumber("max_open_files", files);
            json.WriteString("build", RuntimeFeature.IsDynamicCodeCompiled ? "managed" : "native");
            json.WriteNumber("protocol_level", FormatLevel.Newest);
            json.WriteNumber("protocol_level_in_use", reading.ProtocolLevelInUse);
            if (reading.InvariantViolations > 0) json.WriteNumber("invariant_violations", reading.InvariantViolations);
            json.WriteStartObject("transactions");
            json.WriteNumber("open", reading.Transactions.Open);
            json.WriteNumber("stalled", reading.Transactions.Stalled);
            json.WriteNumber("locked_keys", reading.Transactions.LockedKeys);
            json.WriteNumber("committed", reading.Transactions.Committed);
            json.WriteNumber("conflicts", reading.Transactions.Conflicts);
            json.WriteEndObject();
            json.WriteStartObject("change_log");
            json.WriteNumber("pending_keys", reading.Unpublished.Keys);
            json.WriteNumber("lag_seconds", reading.Unpublished.Lag.TotalSeconds);
            json.WriteEndObject();
            json.WriteObjects("transfers", reading.Transfers, transfer =>
            {
                json.WriteString("kind", transfer.Name);
                json.WriteNumber("bytes", transfer.Bytes);
                json.WriteNumber("bytes_per_second", transfer.BytesPerSecond);
                if (transfer.TotalBytes is { } total) json.WriteNumber("total_bytes", total);
                if (transfer.SecondsLeft is { } seconds) json.WriteNumber("seconds_left", seconds);
            });
            json.WriteObjects("certificates", reading.Certificates, certificate =>
            {
                json.WriteString("listener", certificate.Listener);
                json.WriteString("subject", certificate.Subject);
                json.WriteString("not_after", certificate.NotAfter.UtcDateTime);
            });
            json.WriteObjects("refused", status.Refused, refused =>
            {
                json.WriteString("name", refused.Node.Name);
                json.WriteString("address", refused.Address);
                json.WriteString("why", refused.Why);
            });
            if (node.Telemetry() is not { } telemetry) return;
            json.WriteStartObject("shared_settings");
            foreach (var (setting, value) in telemetry.Health.SharedSettings) json.WriteString(setting, value);
            json.WriteEndObject();
        });
    }

    /// <summary>Starts a repair (POST) or returns the anti-entropy progress (GET).</summary>
    public static async Task Repair(HttpRequestContext ctx)
    {
        var isStart = ctx.IsMethod("POST");
        var progress = await (isStart ? ctx.Node.Repair() : ctx.Node.RepairProgress()).ConfigureAwait(false);
        if (progress is null)
        {
            await HttpResponses.Text(ctx, 503, $"{ctx.Node.Self} is down.").ConfigureAwait(false);
            return;
        }

        await HttpResponses.JsonObject(ctx, json =>
        {
            json.WriteString("name", ctx.Node.Self.Name);
            json.WriteNumber("pairs", progress.Pairs);
            json.WriteNumber("pairs_of_repair", progress.PairsOfRepair);
            json.WriteNumber("pairs_left", progress.PairsLeft);
            json.WriteNumber("exchanges", progress.Exchanges);
            json.WriteNumber("failed", progress.Failed);
            json.WriteNumber("keys_repaired", progress.KeysRepaired);
            if (progress.Scrub is not { } scrub) return;
            json.WriteStartObject("scrub");
            json.WriteNumber("partitions", scrub.Partitions);
            json.WriteNumber("partitions_left", scrub.PartitionsLeft);
            json.WriteNumber("rows", scrub.Rows);
            json.WriteNumber("corrupt", scrub.Corrupt);
            json.WriteNumber("corrupt_left", scrub.CorruptLeft);
            json.WriteNumber("failed", scrub.Failed);
            json.WriteString("error", scrub.Error);
            json.WriteEndObject();
        }, isStart ? 202 : 200).ConfigureAwait(false);
    }

    public static async Task PreferenceList(HttpRequestContext ctx)
    {
        var status = await ctx.Node.Status().ConfigureAwait(false);
        var ring = ctx.Node.Ring;
        var n = ctx.Node.Properties(ctx.Bucket).NVal;
        var partition = ring.PartitionOf(ctx.Key);
        var list = ring.PreferenceList(partition, ring.Nodes.Length);
        await HttpResponses.JsonObject(ctx, json =>
        {
            json.WriteString("bucket", BucketScope.NameOf(ctx.Bucket));
            json.WriteString("key", KeyText.Of(ctx.Key.Name));
            json.WriteNumber("n_val", n);
            json.WriteNumber("partition", partition.Index);
            json.WriteString("position", ctx.Key.Position.ToString());
            WriteNodes("primaries", list.Take(n));
            WriteNodes("fallbacks", list.Skip(n));

            void WriteNodes(string name, IEnumerable<NodeId> nodes) => json.WriteObjects(name, nodes, node =>
            {
                json.WriteString("node", node.Name);
                json.WriteBoolean("reachable", IsReachable(ctx, status, node));
            });
        }).ConfigureAwait(false);
    }

    /// <summary>Returns the key's record and hints from the local store, without querying other replicas.</summary>
    public static async Task Local(HttpRequestContext ctx)
    {
        if (await ctx.Node.Local(ctx.Key).ConfigureAwait(false) is not { } local)
        {
            await HttpResponses.NotFound(ctx).ConfigureAwait(false);
            return;
        }

        await HttpResponses.JsonObject(ctx, json =>
        {
            json.WriteString("node", ctx.Node.Self.Name);
            json.WriteString("bucket", BucketScope.NameOf(ctx.Bucket));
            json.WriteString("key", KeyText.Of(ctx.Key.Name));
            json.WriteNumber("partition", ctx.Node.Ring.PartitionOf(ctx.Key).Index);
            json.WriteString("status", local.Status.ToString().ToLowerInvariant());
            json.WritePropertyName("record");
            if (local.Record is null) json.WriteNullValue();
            else RecordJson.Write(json, local.Record);
            json.WriteObjects("hints", local.Hints, hint =>
            {
                json.WriteString("owner", hint.Owner.Name);
                json.WritePropertyName("record");
                RecordJson.Write(json, hint.Record);
            });
        }).ConfigureAwait(false);
    }

    private static bool IsReachable(HttpRequestContext ctx, NodeStatus status, NodeId node) =>
        node == ctx.Node.Self || status.Nodes.Any(n => n.Node == node && n.Reachable);
}
