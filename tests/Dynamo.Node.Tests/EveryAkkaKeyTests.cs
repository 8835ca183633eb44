using Akka.Actor;
using Dynamo.Actors;
using Dynamo.Storage;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>The check fails for exactly those wrong values with which a node fails to start.</summary>
/// <remarks>The keys come from the running actor systems. Those that do no harm are tried together.</remarks>
[Trait("Speed", "Slow")]
public sealed class EveryAkkaKeyTests(ITestOutputHelper output) : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("dynamo-keys-").FullName;
    private readonly List<string> _mismatches = [];
    private int _starts, _rejected;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Every_key_of_the_nodes_actor_system()
    {
        List<string> keys;
        await using (var node = await HostedNode.StartAsync(Load("memory", []), static _ => { }))
            keys = KeysOf("akka", node.Actors.ActorSystem.Settings.Config);
        Assert.Contains("akka.cluster.client.receptionist.name", keys);
        await CompareAll("memory", keys);
    }

    [Fact]
    public Task Every_key_of_Akka_Persistence() =>
        CompareAll("akka-persistence", KeysOf("akka.persistence", PersistencePlugin.WithDefaults("")));

    // Keys with other characters are type names, and paths of deployments.
    private static List<string> KeysOf(string section, Akka.Configuration.Config config) =>
    [
        .. HoconTree.Leaves(section, config.GetValue(section)).Select(static leaf => leaf.Path)
            .Where(static key => key.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_')),
    ];

    private async Task CompareAll(string engine, List<string> keys)
    {
        foreach (var section in keys.GroupBy(static key => key[..key.LastIndexOf('.')]))
            await Compare(engine, [.. section.Select(static key => $"{key}=nonsense")]);
        output.WriteLine($"{keys.Count} keys, {_starts} starts, {_rejected} keys rejected");
        Assert.True(_mismatches.Count == 0, string.Join('\n', _mismatches));
        Assert.InRange(_rejected, 10, keys.Count - 10);
    }

    private async Task Compare(string engine, string[] settings)
    {
        var checkError = await ErrorOf(() => HostedNode.Check(Load(engine, settings)));
        if (checkError is not null && settings.Length > 1)
        {
            foreach (var part in settings.Chunk((settings.Length + 3) / 4)) await Compare(engine, part);
            return;
        }

        var nodeError = await ErrorOf(async () =>
        {
            await using var node = await HostedNode.StartAsync(Load(engine, settings));
            if (node.Ended.IsCompleted) throw new InvalidOperationException("The node has ended.");

            // Leaving the Akka cluster would take a second.
            ((ExtendedActorSystem)node.Actors.ActorSystem).Abort();
        });
        _starts++;
        if (checkError is not null) _rejected++;
        if ((checkError, nodeError) is not ((null, null) or (ConfigException, ConfigException or StorageOpenException)))
            _mismatches.Add(
                $"{string.Join(' ', settings)}\n  check: {checkError?.Message}\n  node: {nodeError?.Message}");
    }

    private static Task<Exception?> ErrorOf(Func<Task> run) =>
        Record.ExceptionAsync(() => Task.Run(run).WaitAsync(DefaultLimit))!;

    private NodeConfig Load(string engine, string[] settings) => NodeConfig.Load(null,
    [
        "dynamo.node.name=node1", $"dynamo.cluster.members=node1@127.0.0.1:{FreePorts.Next(1)[0]}",
        "dynamo.http.port=0",
        $"dynamo.storage.engine={engine}", $"dynamo.storage.folder={Path.Combine(_folder, $"{Guid.NewGuid()}")}",
        .. NodeApi.QuickStart, .. settings,
    ]);
}
