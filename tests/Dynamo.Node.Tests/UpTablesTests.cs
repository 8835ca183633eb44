using System.Net;
using System.Net.Sockets;
using Dynamo.Testing;

namespace Dynamo.Node.Tests;

/// <summary><c>dynamo up</c> as the DynamoDB endpoint of an application's tests.</summary>
public sealed class UpTablesTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("dynamo-up-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_node_process_in_memory_serves_tables()
    {
        await using var up = await Up(
            "--node-program", NodeProcesses.ManagedProgram, "--http", "0", "--dynamodb", "0");
        await up.CreateTable("orders");
        await up.Call("PutItem", "{'TableName':'orders','Item':{'id':{'S':'a'}}}");
        Assert.Equal(1, await up.Count("orders"));
    }

    [Fact]
    public async Task Two_clusters_run_side_by_side_with_port_0()
    {
        await using var first = await Up("--embedded", "--http", "0");
        await using var second = await Up("--embedded", "--http", "0");
        await first.CreateTable("orders");
        Assert.Empty((await second.Call("ListTables"))["TableNames"]!.AsArray());
    }

    [Fact]
    public async Task A_specified_port_that_is_taken_stops_the_start()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;

        var failure = await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            await using var up = await Up("--embedded", "--http", $"{FreePorts.NextRow(1)}", "--dynamodb", $"{port}");
        });

        Assert.Contains($"has exited: Port {port} is in use", failure.Message);
    }

    private Task<ReadyProgram> Up(params string[] options) => ReadyProgram.Start(
        ProgramRun.Cli, _folder.FullName,
        ["up", "--nodes", "1", "--engine", "memory", "--partitions", "8", .. options]);
}
