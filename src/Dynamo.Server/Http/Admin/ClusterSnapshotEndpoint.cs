using System.Globalization;
using Dynamo.Core.Restoring;
using Dynamo.Storage;

namespace Dynamo.Http;

/// <summary><c>POST /admin/backup/snapshot</c>: one node's steps in taking a snapshot of all consistent keys.</summary>
/// <remarks>
/// <code>
///   step      parameters           result
///   check                          "ok": the engine can take part; "needed": the cluster has a consistent type
///   flush                          flushes a part of the redo log; "rows": what is left; "ok": that is little
///   open      id, force            opens the image
///   extend    id                   adds the latest commits to it, so that the next hold has little to read
///   hold      id, hold, limit_ms   holds consensus, then extends the image; "ok": no other hold was in force
///   release   id, hold             "ok": the hold has lasted until now
///   seal      id                   fixes the image, which /admin/backup/image?snapshot=ID then returns
///   renew     id                   restarts the image's idle timeout, as every step does
///   close     id
/// </code>
/// </remarks>
internal static class ClusterSnapshotEndpoint
{
    /// <summary>The error message for an image that is not open.</summary>
    public const string NotOpen = "The node has no image for this snapshot. It has restarted, or the backup was "
        + "stalled for too long. Run the backup again.";

    private const string Usage = "Invalid step, id, hold or limit_ms. See 'dynamo backup --help'.";

    public static async Task Run(HttpRequestContext ctx)
    {
        // Prevents CSRF: a browser cannot send this content type cross-origin without a preflight.
        var isJson = ctx.Request.ContentType?.StartsWith("application/json", StringComparison.OrdinalIgnoreCase);
        if (await ctx.RejectIf(isJson != true, 415, "Content-Type must be application/json.").ConfigureAwait(false))
            return;
        try
        {
            await Dispatch(ctx, ctx.Node as IBackupPort).ConfigureAwait(false);
        }
        catch (StoreFailedException fault)
        {
            await HttpResponses.Text(ctx, 409, fault.Message).ConfigureAwait(false);
        }
    }

    private static Task Dispatch(HttpRequestContext ctx, IBackupPort? port)
    {
        var (step, view) = (ctx.Target.Query("step"), ctx.Node.View());
        if (port is not null && view is null) return HttpResponses.Text(ctx, 409, $"{ctx.Node.Self} is down.");
        if (step == "check")
        {
            return HttpResponses.JsonObject(ctx, json =>
            {
                json.WriteBoolean("ok", port is { SupportsSnapshots: true });
                json.WriteBoolean("needed", view is { ConsistentTypes.IsEmpty: false });
            });
        }

        if (step == "flush") return Flush(ctx, port);
        if (ctx.Target.Query("id") is not { Length: > 0 and <= 64 } id) return HttpResponses.Text(ctx, 400, Usage);
        if (port is not { SupportsSnapshots: true })
            return HttpResponses.Text(ctx, 409, "The node's storage engine cannot take part in a snapshot.");
        if (step == "open") return Open(ctx, port, id);
        if (port.FindSnapshot(id) is not { } image) return HttpResponses.Text(ctx, 409, NotOpen);

        var (hold, limit) = (Number(ctx, "hold"), Number(ctx, "limit_ms"));
        return step switch
        {
            "extend" => Apply(ctx, image.Extend),
            "hold" when hold > 0 && limit > 0 && limit <= ConsensusHold.MaxLimit.TotalMilliseconds =>
                Hold(ctx, port, image, hold, TimeSpan.FromMilliseconds(limit)),
            "release" when hold > 0 => Release(ctx, port, hold),
            "seal" => Apply(ctx, image.Seal),
            "renew" => Respond(ctx, isOk: true),
            "close" => Apply(ctx, image.Dispose),
            _ => HttpResponses.Text(ctx, 400, Usage),
        };
    }

    private static async Task Flush(HttpRequestContext ctx, IBackupPort? port)
    {
        var rows = port is null ? 0 : await port.FlushForBackup().ConfigureAwait(false);
        await HttpResponses.JsonObject(ctx, json =>
        {
            json.WriteBoolean("ok", rows <= BackupFlush.FewRows);
            json.WriteNumber("rows", rows);
        }).ConfigureAwait(false);
    }

    private static async Task Open(HttpRequestContext ctx, IBackupPort port, string id)
    {
        if (!await RefillGuard.Admit(ctx).ConfigureAwait(false)) return;
        await port.OpenSnapshot(id).ConfigureAwait(false);
        await Respond(ctx, isOk: true).ConfigureAwait(false);
    }

    private static async Task Hold(
        HttpRequestContext ctx, IBackupPort port, ISnapshotImage image, long id, TimeSpan limit)
    {
        var isHeld = await port.ChangeHold((hold, now) => hold.TryHold(id, limit, now)).ConfigureAwait(false);
        if (isHeld) image.Extend();
        await Respond(ctx, isHeld).ConfigureAwait(false);
    }

    private static async Task Release(HttpRequestContext ctx, IBackupPort port, long id)
    {
        var hasLasted = await port.ChangeHold((hold, _) => hold.Release(id)).ConfigureAwait(false);
        await Respond(ctx, hasLasted).ConfigureAwait(false);
    }

    private static Task Apply(HttpRequestContext ctx, Action step)
    {
        step();
        return Respond(ctx, isOk: true);
    }

    private static Task Respond(HttpRequestContext ctx, bool isOk) =>
        HttpResponses.JsonObject(ctx, json => json.WriteBoolean("ok", isOk));

    private static long Number(HttpRequestContext ctx, string name) =>
        long.TryParse(ctx.Target.Query(name), NumberStyles.None, CultureInfo.InvariantCulture, out var n) ? n : 0;
}
