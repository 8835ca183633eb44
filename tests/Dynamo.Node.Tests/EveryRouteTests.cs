using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Http;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Runs every HTTP route in a node process, because the native build could lack code for any one.</summary>
[Trait("Speed", "Slow")]
public sealed class EveryRouteTests(ITestOutputHelper output) : IAsyncLifetime
{
    // The window is used only when a route runs.
    private static readonly Routes Table = new(null!);

    private readonly NodeApi _node = new(new(output, nodes: 1, more: 1) { Config = Path.GetTempFileName() }, output);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync()
    {
        File.Delete(_node.Nodes.Config);
        return _node.DisposeAsync().AsTask();
    }

    [Fact]
    public async Task Every_method_of_every_route_succeeds()
    {
        await File.WriteAllTextAsync(_node.Nodes.Config, "dynamo.log.akka = warning");
        await _node.Start("dynamo.node.require-contacts=off");
        await UseBuckets();
        await UseConsistentTypes();
        await CopyAndBackUp();
        await UseConsole();
        await Link();
        foreach (var (method, template) in Unused().Where(static route => !IsMembershipChange(route)))
            await SendDefault(method, template);
        await ChangeMembers();

        Assert.Empty(Unused());
    }

    private static bool IsMembershipChange((string Method, string Template) route) =>
        Regex.IsMatch(route.Template, "^/admin/(cluster/(?!healing)|safe-to-stop)");

    private List<(string Method, string Template)> Unused()
    {
        var all =
            from template in Table.Templates
            from method in template.Route.Methods.Allow.Split(", ")
            let isEmptyKey = template.Text is "/buckets/{bucket}/keys/" or "/riak/{bucket}/"
            where method != "HEAD" && !(isEmptyKey && (method is "PUT" or "DELETE"))
            select (method, template.Text);
        var used =
            from request in _node.Served
            let path = Regex.Replace(request.Path, "^/types/[^/]+(?=/(?!props))", "")
            select (request.Method, Table.Match(path == "/" ? [] : path[1..].Split('/'))!.Text);
        return [.. all.Except(used)];
    }

    // Most routes need no particular state or parameters, so a new one is usually covered here.
    private async Task SendDefault(string method, string template)
    {
        var path = template.Replace("{index}", "$bucket").Replace("{file}", "app.js").Replace("{", "").Replace("}", "");
        if (template.Contains("{key}")) await _node.Send("PUT", "/buckets/bucket/keys/key", "1");
        await _node.Send(
            method, $"{path}?keys=true&buckets=true&seconds=60",
            path.Contains("datatypes") ? "{'add':'a'}" : method == "PUT" ? "{'props':{'r':1}}" : "{}");
    }

    private async Task UseBuckets()
    {
        await _node.Post("/admin/types/update", "{'type':'default','props':{'n_val':1}}");
        await _node.Send("PUT", "/buckets/bucket/props", "{'props':{'allow_mult':false,'watch':true}}");
        await _node.Send("PUT", "/buckets/bucket/keys/key", "1");
        await _node.Get("/buckets/bucket/index/$key/a/z?stream=true", until: "'key'");
        await _node.Get("/buckets/bucket/keys?keys=stream", until: "'key'");
        await _node.Post("/admin/edit/bucket/edited", "{'value':'MQ==','metadata':{'a':'b'},'index':{'a_bin':['x']}}");
        await _node.Get("/buckets/bucket/index/a_bin/a/z?term_regex=^x&return_terms=true", until: "edited");
        await _node.Send("DELETE", "/buckets/other/props");
        await _node.Send("DELETE", "/buckets/other/props/");
        await _node.Post("/buckets/data/counters/visits", "5");
        await _node.Get("/buckets/data/counters/visits", until: "5");
        await _node.Post("/buckets/data/datatypes", "{'type':'hll','add':'a'}");
        await _node.Post("/buckets/data/datatypes/", "{'type':'gset','add':'a'}");
        await _node.Post("/buckets/data/datatypes/map", """
            {'update':{'a_counter':1,'b_register':'Ann','c_flag':'enable','d_map':{'update':{'e_set':{'add':'a'}}}}}
            """);
        await _node.Get("/buckets/data/datatypes/map", until: "Ann");
        await _node.Get("/admin/inspect/data/map");
        await _node.Send("DELETE", "/buckets/data/datatypes/map");
        await _node.Send("PUT", "/admin/settings", "{'plus_in_keys':'blank'}");
        var level = JsonNode.Parse(await _node.Get("/admin/upgrade"))!["protocol_level"];
        await _node.Post($"/admin/upgrade?level={level}");
    }

    private async Task UseConsistentTypes()
    {
        const string Key = "'bucket':'ledger','sorted':true,'key':'ann/1'";
        await _node.Post("/admin/types/create", "{'type':'type','props':{'consistent':true}}");
        await _node.Post("/admin/types/activate", "{'type':'type'}");
        await _node.Post(
            "/types/type/transaction", $"{{'token':'t','actions':[{{'action':'put',{Key},'value':'x'}}]}}");
        await _node.Send("POST", "/types/type/snapshot", $"{{'keys':[{{{Key}}}]}}", until: "'x'");
        await _node.Get("/types/type:sorted/buckets/ledger/range/ann", until: "'x'");
        await _node.Get("/admin/versions/limit?type=type");
        await _node.Post("/admin/versions/limit?type=type&above=100");
        await _node.Post("/admin/types/accept-loss", "{'type':'type'}");
        await _node.Post("/admin/types/await-merge", "{'type':'type'}");
    }

    private async Task CopyAndBackUp()
    {
        var key = Key.Of("bucket", "key");
        var query = VersionsWireFormat.EncodeReadRequest([(key, 0)]);
        await Versions("read", query);
        using var body = new ByteArrayContent(query);
        body.Headers.ContentType = new(VersionsWireFormat.ContentType);
        using var read = await TableNode.Http.PostAsync(new Uri($"{_node.Nodes.Url(0)}/admin/versions/read"), body);
        var record = VersionsWireFormat.DecodeResponse(await read.Content.ReadAsByteArrayAsync(), out _)![0].Record;
        await Versions("merge", VersionsWireFormat.EncodeMergeRequest([(key, record)]));
        var copy = Key.Of(BucketName.Of("type", "copies"), "key");
        await Versions("replace?version=0", VersionsWireFormat.EncodeMergeRequest([(copy, record)]));

        var folder = new JsonObject { ["folder"] = $"{_node.Nodes.Folder(0)}-backup" };
        await _node.Post("/admin/backup?force=true", folder.ToJsonString());
        await _node.Get("/admin/backup", until: "'running':false.*'error':null");
        foreach (var step in (string[])["check", "flush", "open", "hold", "release", "seal"])
            await _node.Post($"/admin/backup/snapshot?step={step}&id=1&hold=1&limit_ms=100&force=true");
        var chunkSize = BitConverter.GetBytes(ImageWireFormat.MinChunkBytes);
        await _node.Send("POST", "/admin/backup/image?snapshot=1", chunkSize, ImageWireFormat.ContentType, "SQLite");
        await _node.Post("/admin/backup/snapshot?step=close&id=1");

        Task Versions(string path, byte[] request) =>
            _node.Send("POST", $"/admin/versions/{path}", request, VersionsWireFormat.ContentType);
    }

    private async Task UseConsole()
    {
        const string Item = "{'pk':{'S':'a'}}", Expected = $"'TableName':'orders','ExpectedItem':{Item}";
        await _node.CallSamples("CreateTable", "orders");
        await _node.CallSamples("PutItem", "orders");
        await _node.Call("Console.PutItem", $"{Expected},'Item':{Item}");
        await _node.Call("Console.DeleteItem", $"{Expected},'Key':{Item}");
    }

    private async Task Link()
    {
        await using var remote = new NodeApi(new(output, 1), output);
        await remote.Start("dynamo.cluster.name=remote");
        await remote.Post("/admin/types/update", "{'type':'default','props':{'n_val':1}}");
        await remote.Send("PUT", "/buckets/bucket/props", "{'props':{'allow_mult':false}}");
        foreach (var (from, to) in new[] { (_node, remote), (remote, _node) })
        {
            var id = JsonNode.Parse(await to.Get("/admin/link"))!["id"];
            var link = $$"""
                {'name':'far','cluster':'{{id}}','address':'127.0.0.1:{{to.Nodes.RemotePort(0)}}',
                 'id':'0123456789abcdef'}
                """;
            await from.Post("/admin/link/check", link);
            await from.Post("/admin/link/add", link);
        }

        await remote.Send("PUT", "/buckets/linked/keys/key", "inbound");
        await _node.Get("/buckets/linked/keys/key", until: "inbound");
        await remote.Get("/buckets/data/counters/visits", until: "5");
        await _node.Send("POST", "/admin/link/barrier", "{}", until: "running|complete");
        await _node.Get("/admin/link/barrier", until: "complete");
        await _node.Get("/admin/link", until: "behind_keys");
        foreach (var change in (string[])["pause", "resume", "remove"])
            await _node.Post($"/admin/link/{change}", "{'name':'far'}");
    }

    private async Task ChangeMembers()
    {
        _node.Nodes.Start(1, NodeApi.QuickStart);
        await Preview("replace", "{'old':'node1','new':'node2'}");
        await _node.Post("/admin/cluster/join", "{'node':'node2'}");
        await _node.Post("/admin/cluster/plan");
        await _node.Post("/admin/cluster/commit");
        await _node.Nodes.WhenTheRingIs(0, 1);

        // These reports include what the other node sends.
        await _node.Get("/admin/overview", until: "'node2','state':'ok'");
        await _node.Get("/admin/top", until: "orders");
        await _node.Get("/admin/safety", until: "node2");
        await _node.Get("/admin/health", until: "ordinary_buckets");
        await _node.Get("/admin/safe-to-stop?allow_downtime=true");
        await Preview("weight", "{'node':'node2','weight':2}");
        await Preview("leave", "{'node':'node2'}");
        await _node.Nodes.Kill(1);
        await Preview("remove", "{'node':'node2','force':true}");

        async Task Preview(string change, string body)
        {
            await _node.Send("POST", $"/admin/cluster/{change}", body, until: ".");
            await _node.Get("/admin/cluster/plan");
            await _node.Post("/admin/cluster/clear");
        }
    }
}
