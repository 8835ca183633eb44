using System.Collections.Concurrent;
using System.Text;
using Dynamo.Core;
using Dynamo.Storage;

namespace Dynamo.Embedded.Tests;

/// <summary>
/// A node is backed up during writes, deletes and reaping, loses its disk and is restored. No write is lost and no
/// deleted value is resurrected.
/// </summary>
[Trait("Speed", "Slow")]
public class BackupTests
{
    private const int Keys = 400;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    private static readonly NodeSettings Settings = NodeSettings.Standard with
    {
        ReapEvery = TimeSpan.FromMilliseconds(200), ReapAfter = TimeSpan.FromMilliseconds(500), FenceEvery = TimeSpan.FromMilliseconds(50),
    };

    // The last acknowledged value of each key, or null for a delete.
    private readonly ConcurrentDictionary<string, string?> _last = new();

    // Values that no later write has superseded. While a node is down a read may miss the latest write, so the next
    // write becomes its sibling. Superseded values must never reappear. Each key has one client, so its set needs no
    // lock.
    private readonly ConcurrentDictionary<string, HashSet<string>> _unseen = new();
    private long _writes, _deletes, _settled;

    [Fact]
    public async Task Backup_under_load_wipe_restore_and_join()
    {
        using var cancel = new CancellationTokenSource(Limit);
        using var folder = new TempFolder();
        var (data, backup) = (Path.Combine(folder.Path, "data"), Path.Combine(folder.Path, "backup"));
        await using var cluster = EmbeddedCluster.Start(new EmbeddedOptions { Nodes = 4, Partitions = 16, DataFolder = data, Settings = Settings });
        await cluster.WhenConnected(cancel.Token);
        using var stopLoad = new CancellationTokenSource();
        var load = Enumerable.Range(0, 6).Select(client => Load(cluster, client, stopLoad.Token)).ToArray();
        await Eventually(() => Interlocked.Read(ref _writes) > 1500);

        // Throttled so that it is still running when the second backup is requested.
        Assert.Equal("", await cluster["node2"].Port.Backup(backup, 200_000));
        Assert.StartsWith("A backup to", await cluster["node2"].Port.Backup(backup + "2", null), StringComparison.Ordinal);
        await Eventually(() => cluster["node2"].Port.LastBackup is { IsRunning: false });
        Assert.Equal("", cluster["node2"].Port.LastBackup!.Error);
        var (atBackup, deletedBefore) = (Interlocked.Read(ref _writes), Interlocked.Read(ref _deletes));
        await Eventually(() => _writes > atBackup + 1500 && _deletes > deletedBefore + 100 && Reaped(cluster) > 100);

        cluster.Kill("node2");
        Directory.Delete(Path.Combine(data, "node2"), recursive: true);
        var manifest = RestoredFolder.Write(backup, Path.Combine(data, "node2"), wholeCluster: false);
        Assert.True(manifest is { Node: "node2", Records: > 50 });
        cluster.Restart("node2");
        await cluster.WhenConnected(cancel.Token);
        await Eventually("node2 is restored", async () => await cluster["node2"].Port.Restore() is { IsOver: true });
        var progress = (await cluster["node2"].Port.Restore())!;
        Assert.True(progress.Partitions > 8);
        await stopLoad.CancelAsync();
        await Task.WhenAll(load);
        await cluster.Repair(cancel.Token);

        await Eventually(() => !Directory.Exists(Path.Combine(data, "node2", "restored")));
        await Compare(cluster);
        Assert.True(_last.Values.Count(static value => value is null) > 20 && _last.Values.Count(static value => value is not null) > 20);
    }

    [Fact]
    public async Task A_whole_cluster_is_restored_from_its_backups()
    {
        using var cancel = new CancellationTokenSource(Limit);
        using var folder = new TempFolder();
        var (data, saved) = (Path.Combine(folder.Path, "data"), Path.Combine(folder.Path, "saved"));
        var options = new EmbeddedOptions { Nodes = 3, Partitions = 16, DataFolder = data };
        await using (var cluster = EmbeddedCluster.Start(options))
        {
            await cluster.WhenConnected(cancel.Token);
            for (var i = 0; i < 100; i++) Assert.IsType<Stored>(await cluster["node1"].Put("b", $"k{i}", $"v{i}"));
            foreach (var node in cluster.Nodes)
            {
                Assert.Equal("", await node.Port.Backup(Path.Combine(saved, node.Name.Name), null));
                await Eventually(() => node.Port.LastBackup is { IsRunning: false, Error: "" });
            }
        }

        Directory.Delete(data, recursive: true);
        foreach (var name in (string[])["node1", "node2", "node3"])
            RestoredFolder.Write(Path.Combine(saved, name), Path.Combine(data, name), wholeCluster: true);
        await using var restored = EmbeddedCluster.Start(options);
        await restored.WhenConnected(cancel.Token);
        for (var i = 0; i < 100; i++)
            Assert.Equal($"v{i}", Text(await restored["node3"].Get("b", $"k{i}", new GetOptions { R = QuorumSize.All })));
        Assert.IsType<Stored>(await restored["node2"].Put("b", "k0", "after"));
    }

    [Fact]
    public async Task A_corrupt_backup_and_the_backup_of_another_node_are_rejected_with_a_message()
    {
        using var cancel = new CancellationTokenSource(Limit);
        using var folder = new TempFolder();
        var (data, backup) = (Path.Combine(folder.Path, "data"), Path.Combine(folder.Path, "backup"));
        await using (var cluster = EmbeddedCluster.Start(new EmbeddedOptions { Nodes = 2, DataFolder = data }))
        {
            Assert.Equal("", await cluster["node1"].Port.Backup(backup, 1 << 20));
            await Eventually(() => cluster["node1"].Port.LastBackup is { IsRunning: false, Error: "" });
            Assert.EndsWith("is not empty.", await cluster["node1"].Port.Backup(backup, null), StringComparison.Ordinal);
        }

        var used = Assert.Throws<StorageOpenException>(() => RestoredFolder.Write(backup, Path.Combine(data, "node1"), false));
        Assert.Contains("holds a store already", used.Message, StringComparison.Ordinal);
        SqliteEngine.Delete(Path.Combine(data, "node2"));
        var other = Assert.Throws<StorageOpenException>(() => RestoredFolder.Write(backup, Path.Combine(data, "node2"), false));
        Assert.Contains("belongs to another node", other.Message, StringComparison.Ordinal);
        var file = Path.Combine(backup, SqliteEngine.FileName);
        var bytes = await File.ReadAllBytesAsync(file, cancel.Token);
        bytes[^1] ^= 1;
        await File.WriteAllBytesAsync(file, bytes, cancel.Token);
        var damaged = Assert.Throws<StorageOpenException>(() => RestoredFolder.Write(backup, Path.Combine(folder.Path, "new"), false));
        Assert.Contains("checksum", damaged.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Path.Combine(folder.Path, "new", "restored")));
    }

    // Each client has its own keys, so the last acknowledged write is the expected value.
    private async Task Load(EmbeddedCluster cluster, int client, CancellationToken stopLoad)
    {
        var random = new Random(client);
        while (!stopLoad.IsCancellationRequested)
        {
            var key = $"c{client}-{random.Next(Keys)}";
            var node = cluster[$"node{random.Next(4) + 1}"];
            var read = await node.Get("b", key);
            if (!read.IsSuccess && read is not NotFound) continue;
            var context = read switch { Found found => found.Context, NotFound missing => missing.Context, _ => default };
            var value = random.Next(3) == 0 ? null : $"{client}-{random.NextInt64()}";
            var written = value is null ? await node.Delete("b", key, context) : await node.Put("b", key, value, context);
            RecordWrite(key, read, value, written);
            _last[key] = written is Stored ? value : await Settle(cluster, key);
            Interlocked.Increment(ref _writes);
            if (value is null) Interlocked.Increment(ref _deletes);
        }
    }

    // Rewrites a key whose last write has an unknown result, with a new value each time, until a write is acknowledged.
    private async Task<string> Settle(EmbeddedCluster cluster, string key)
    {
        while (true)
        {
            var read = await cluster["node1"].Get("b", key);
            if (!read.IsSuccess && read is not NotFound) continue;
            var context = read switch { Found found => found.Context, NotFound missing => missing.Context, _ => default };
            var value = $"settled-{Interlocked.Increment(ref _settled)}";
            var written = await cluster["node1"].Put("b", key, value, context);
            RecordWrite(key, read, value, written);
            if (written is Stored) return value;
        }
    }

    // An acknowledged write supersedes the values that its client read. A write with an unknown result may not.
    private void RecordWrite(string key, Outcome read, string? value, Outcome written)
    {
        var unseen = _unseen.GetOrAdd(key, static _ => []);
        if (written is Stored) unseen.ExceptWith(Values(read));
        if (value is not null) unseen.Add(value);
    }

    private async Task Compare(EmbeddedCluster cluster)
    {
        var errors = new List<string>();
        foreach (var (key, value) in _last)
        {
            var read = await cluster["node2"].Get("b", key, new GetOptions { R = QuorumSize.All });
            var stored = Values(read);
            if (value is not null && !stored.Contains(value)) errors.Add($"{key}: {value} is lost");
            errors.AddRange(stored.Where(s => !_unseen[key].Contains(s)).Select(s => $"{key}: {s} was resurrected"));
        }

        // Reads rarely miss a write, so nearly every key has exactly one valid result.
        Assert.True(_last.Count(last => _unseen[last.Key].Count == (last.Value is null ? 0 : 1)) > _last.Count * 0.9);
        Assert.Empty(errors);
    }

    private static long Reaped(EmbeddedCluster cluster) => cluster.Nodes.Where(static node => node.IsUp)
        .Sum(static node => node.Port.Status().GetAwaiter().GetResult().Counters.GetValueOrDefault(CounterNames.Reaped));

    private static string[] Values(Outcome read) =>
        read is Found found ? [.. found.Siblings.Where(static s => s.Value is not null).Select(static s => Encoding.UTF8.GetString(s.Value!.Body.Span))] : [];

    private static string Text(Outcome outcome) =>
        Encoding.UTF8.GetString(Assert.Single(Assert.IsType<Found>(outcome).Siblings).Value!.Body.Span);
}
